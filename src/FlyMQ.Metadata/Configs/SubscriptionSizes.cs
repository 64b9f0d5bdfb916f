namespace FlyMQ.Metadata.Configs;

/// <summary>The sizes of all client-metrics subscriptions together.</summary>
/// <param name="Patterns">The patterns that select clients.</param>
/// <param name="Prefixes">The prefixes of metrics' names.</param>
public readonly record struct SubscriptionSizes(int Patterns, int Prefixes)
{
    /// <summary>The sizes after a change of one resource. Only subscriptions count.</summary>
    public SubscriptionSizes With(ConfigResource resource, IReadOnlyDictionary<string, string> before, IReadOnlyDictionary<string, string> after) =>
        resource.Type != ConfigResourceType.ClientMetrics ? this : new(
            Patterns + ClientMetricsConfigs.PatternCount(after) - ClientMetricsConfigs.PatternCount(before),
            Prefixes + ClientMetricsConfigs.PrefixCount(after) - ClientMetricsConfigs.PrefixCount(before));

    /// <summary>The greater of each size.</summary>
    public SubscriptionSizes Max(SubscriptionSizes other) => new(Math.Max(Patterns, other.Patterns), Math.Max(Prefixes, other.Prefixes));
}
