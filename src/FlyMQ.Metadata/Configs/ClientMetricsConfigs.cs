using System.Globalization;
using System.Text.RegularExpressions;
using static FlyMQ.Metadata.Configs.ConfigRule;
using static FlyMQ.Metadata.Configs.ConfigType;

namespace FlyMQ.Metadata.Configs;

/// <summary>The keys of a client-metrics subscription (KIP-714).</summary>
public static partial class ClientMetricsConfigs
{
    public const string IntervalMs = "interval.ms", Match = "match", Metrics = "metrics";

    /// <summary>The most patterns that all subscriptions may have together. Each new client is matched with all of them.</summary>
    public const int MaxPatterns = 64;

    /// <summary>The most prefixes of metrics' names that all subscriptions may have together. Each client may be sent all of them.</summary>
    public const int MaxPrefixes = 1000;

    /// <summary>The most that a pattern's length times its counts may be. .NET looks at the clock only when a match fails, and a part that matches no character may be repeated for ever.</summary>
    private const int MostSteps = 20_000;

    /// <summary>The time after which a text does not match a pattern. A text of a client has at most 128 characters, for which microseconds are enough.</summary>
    private static readonly TimeSpan MatchTimeout = TimeSpan.FromMilliseconds(1);

    private static readonly string[] Selectors =
        ["client_instance_id", "client_id", "client_software_name", "client_software_version", "client_source_address", "client_source_port"];

    public static readonly ConfigTable Table = new(
        "client metrics",
        new ConfigKey(IntervalMs, Int, "300000", Between(100, 3_600_000), "How often clients push their metrics, in milliseconds."),
        new ConfigKey(
            Match, List, "", Form($"[selector]=[pattern],... with a selector of {string.Join(", ", Selectors)} and a regular expression without large counts", v => PatternsOf(v) is not null),
            "The clients that the subscription is for: every pattern has to match the whole value. Without patterns: all clients."),
        new ConfigKey(Metrics, List, "", Any, "The metrics that clients push, by prefixes of their names; '*' for all."));

    /// <summary>The number of patterns in a subscription, without reading them.</summary>
    public static int PatternCount(IReadOnlyDictionary<string, string> subscription) => ConfigValues.List(subscription.GetValueOrDefault(Match, "")).Count;

    /// <summary>The number of prefixes of metrics' names in a subscription.</summary>
    public static int PrefixCount(IReadOnlyDictionary<string, string> subscription) => ConfigValues.List(subscription.GetValueOrDefault(Metrics, "")).Count;

    /// <summary>The patterns of a <c>match</c>, by selector; null when it is not of that form. If a selector has two, the last one holds, as in Kafka.</summary>
    public static IReadOnlyDictionary<string, Regex>? PatternsOf(string match)
    {
        var patterns = new Dictionary<string, Regex>(StringComparer.Ordinal);
        foreach (var pair in ConfigValues.List(match))
        {
            if (pair.Split('=', 2, StringSplitOptions.TrimEntries) is not [var selector, { Length: > 0 } pattern]
                || !Selectors.Contains(selector) || WholeMatch(pattern) is not { } regex)
            {
                return null;
            }

            patterns[selector] = regex;
        }

        return patterns;
    }

    // Clients choose the texts that are matched, and some take a pattern for ever. .NET's linear engine would remember what it has met, which becomes gigabytes. So the time is bounded instead.
    private static Regex? WholeMatch(string pattern)
    {
        if (LeastCounts().Matches(pattern).Aggregate((double)pattern.Length, (steps, count) => steps * Math.Max(1, double.Parse(count.Groups[1].ValueSpan, CultureInfo.InvariantCulture))) > MostSteps)
        {
            return null;
        }

        try
        {
            // Alone first, so that a pattern like "a)(b" does not pass for what it is wrapped in.
            _ = new Regex(pattern, RegexOptions.CultureInvariant, MatchTimeout);
            return new Regex($@"\A(?:{pattern})\z", RegexOptions.CultureInvariant, MatchTimeout);
        }
        catch (ArgumentException)
        {
            return null;
        }
    }

    // A class, a dot, \d and \w take a character each time, so the text bounds their counts.
    [GeneratedRegex(@"(?<![\].dw])\{([0-9]+)")]
    private static partial Regex LeastCounts();
}
