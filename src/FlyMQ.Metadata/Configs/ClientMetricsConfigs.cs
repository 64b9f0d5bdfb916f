using FlyMQ.Base.Text;
using static FlyMQ.Metadata.Configs.ConfigRule;
using static FlyMQ.Metadata.Configs.ConfigType;

namespace FlyMQ.Metadata.Configs;

/// <summary>The keys of a client-metrics subscription (KIP-714).</summary>
public static class ClientMetricsConfigs
{
    public const string IntervalMs = "interval.ms", Match = "match", Metrics = "metrics";

    /// <summary>The most patterns that all subscriptions may have together. Each new client is matched with all of them.</summary>
    public const int MaxPatterns = 64;

    /// <summary>The most prefixes of metrics' names that all subscriptions may have together. Each client may be sent all of them.</summary>
    public const int MaxPrefixes = 1000;

    /// <summary>Kafka's longest metric names have about eighty characters.</summary>
    private const int LongestPrefix = 200;

    private static readonly string[] Selectors =
        ["client_instance_id", "client_id", "client_software_name", "client_software_version", "client_source_address", "client_source_port"];

    public static readonly ConfigTable Table = new(
        "client metrics",
        new ConfigKey(IntervalMs, Int, "300000", Between(100, 3_600_000), "How often clients push their metrics, in milliseconds."),
        new ConfigKey(
            Match, List, "",
            Form(
                $"[selector]=[pattern],... with a selector of {string.Join(", ", Selectors)} and a regular expression of at most {TextPattern.MaxLength} characters, "
                    + "without large counts, back references, lookbehinds, named groups or possessive quantifiers",
                v => PatternsOf(v) is not null),
            "The clients that the subscription is for: every pattern has to match the whole value. Without patterns: all clients."),
        new ConfigKey(
            Metrics, List, "", Form($"prefixes of at most {LongestPrefix} characters", v => ConfigValues.List(v).All(prefix => prefix.Length <= LongestPrefix)),
            "The metrics that clients push, by prefixes of their names; '*' for all."));

    /// <summary>The number of patterns in a subscription, without reading them.</summary>
    public static int PatternCount(IReadOnlyDictionary<string, string> subscription) => ConfigValues.List(subscription.GetValueOrDefault(Match, "")).Count;

    /// <summary>The number of prefixes of metrics' names in a subscription.</summary>
    public static int PrefixCount(IReadOnlyDictionary<string, string> subscription) => ConfigValues.List(subscription.GetValueOrDefault(Metrics, "")).Count;

    /// <summary>The patterns of a <c>match</c>, by selector; null when it is not of that form. If a selector has two, the last one holds, as in Kafka.</summary>
    public static IReadOnlyDictionary<string, TextPattern>? PatternsOf(string match)
    {
        var patterns = new Dictionary<string, TextPattern>(StringComparer.Ordinal);
        foreach (var pair in ConfigValues.List(match))
        {
            if (pair.Split('=', 2, StringSplitOptions.TrimEntries) is not [var selector, { Length: > 0 } pattern]
                || !Selectors.Contains(selector) || TextPattern.Of(pattern) is not { } read)
            {
                return null;
            }

            patterns[selector] = read;
        }

        return patterns;
    }
}
