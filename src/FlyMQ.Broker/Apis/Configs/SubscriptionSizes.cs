using FlyMQ.Metadata;
using FlyMQ.Metadata.Configs;

namespace FlyMQ.Broker.Apis.Configs;

/// <summary>The sizes of all client-metrics subscriptions together. Subscriptions from before there was a limit may exceed it. They stay, but do not grow.</summary>
/// <param name="Patterns">The patterns that select clients.</param>
/// <param name="Prefixes">The prefixes of metrics' names.</param>
internal readonly record struct SubscriptionSizes(int Patterns, int Prefixes)
{
    public static SubscriptionSizes Of(ClusterImage image)
    {
        var all = image.Configs.Where(c => c.Key.Type == ConfigResourceType.ClientMetrics).Select(c => c.Value).ToList();
        return new SubscriptionSizes(all.Sum(ClientMetricsConfigs.PatternCount), all.Sum(ClientMetricsConfigs.PrefixCount));
    }

    /// <summary>The greatest sizes after a change of one subscription. Room that it frees does not count yet, because the change may still be refused.</summary>
    public SubscriptionSizes With(IReadOnlyDictionary<string, string> before, IReadOnlyDictionary<string, string> after) => new(
        Patterns + Math.Max(0, ClientMetricsConfigs.PatternCount(after) - ClientMetricsConfigs.PatternCount(before)),
        Prefixes + Math.Max(0, ClientMetricsConfigs.PrefixCount(after) - ClientMetricsConfigs.PrefixCount(before)));

    /// <summary>The reason why subscriptions may not grow to these sizes; null when they may.</summary>
    public string? RefusalAfter(SubscriptionSizes before) =>
        Refusal(before.Patterns, Patterns, ClientMetricsConfigs.MaxPatterns, "patterns")
        ?? Refusal(before.Prefixes, Prefixes, ClientMetricsConfigs.MaxPrefixes, "prefixes of metrics");

    private static string? Refusal(int before, int after, int most, string what) =>
        after > before && after > most ? $"All client-metrics subscriptions together would have {after} {what}; accepted: at most {most}." : null;
}
