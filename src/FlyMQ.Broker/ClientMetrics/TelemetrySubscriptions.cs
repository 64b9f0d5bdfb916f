using System.Collections.Immutable;
using System.Globalization;
using FlyMQ.Base.Text;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Configs;

namespace FlyMQ.Broker.ClientMetrics;

/// <summary>Every client-metrics resource of an image, read once. Two are the same object as long as no such resource changes. Safe to call from any thread.</summary>
internal sealed class TelemetrySubscriptions
{
    /// <summary>The most unions of subscriptions that clients share. Clients choose what they match, and could make up any number of unions.</summary>
    private const int MaxShared = 1000;

    private readonly ImmutableArray<Resource> _resources;

    /// <summary>The subscriptions for all clients as one, if there are any, and those for clients that match their patterns. Only the number of the latter is bounded.</summary>
    private readonly ImmutableArray<Subscription> _general, _selective;

    /// <summary>The metrics that clients should send, by the selective subscriptions that they match. Under its own lock.</summary>
    private readonly Dictionary<string, WantedMetrics> _shared = new(StringComparer.Ordinal);

    private TelemetrySubscriptions(ImmutableArray<Resource> resources)
    {
        _resources = resources;
        var subscriptions = resources.Select(r => Subscription.Of(r.Configs)).ToLookup(s => s.Patterns.Count > 0);
        _selective = [.. subscriptions[true]];
        _general = subscriptions[false].ToList() is [var first, ..] general
            ? [first with { Prefixes = [.. general.SelectMany(s => s.Prefixes)], IntervalMs = general.Min(s => s.IntervalMs) }]
            : [];
    }

    public static TelemetrySubscriptions None { get; } = new([]);

    /// <summary>Stands for this instance. A <see cref="ClientSubscription"/> refers to it instead.</summary>
    public object Version { get; } = new();

    /// <summary>True when <see cref="Match"/> runs patterns. That can take a large part of a second.</summary>
    public bool HasPatterns => !_selective.IsEmpty;

    /// <summary>The subscriptions of an image; this instance if they have not changed.</summary>
    public TelemetrySubscriptions Of(ClusterImage image)
    {
        ImmutableArray<Resource> resources =
        [
            .. image.Configs.Where(c => c.Key.Type == ConfigResourceType.ClientMetrics && !c.Value.IsEmpty).Select(c => new Resource(c.Key.Name, c.Value)),
        ];
        return resources.SequenceEqual(_resources) ? this : new TelemetrySubscriptions(resources);
    }

    /// <summary>Finds the subscriptions that apply to a client.</summary>
    public ClientSubscription Match(ClientIdentity client)
    {
        var matches = string.Concat(_selective.Select(s => s.Matches(client) ? '+' : '-'));
        var wanted = WantedOf(matches);
        return new ClientSubscription(Version, matches, wanted.PrefixesHash, wanted.IntervalMs, wanted.SubscriptionIdOf(client.InstanceId));
    }

    /// <summary>True if the subscription came from this instance's <see cref="Match"/>.</summary>
    public bool Made(ClientSubscription subscription) => ReferenceEquals(subscription.Version, Version);

    /// <summary>The metrics that a client should send. Clients that match the same subscriptions get the same object, because it may have a thousand prefixes.</summary>
    /// <param name="matches">The <see cref="ClientSubscription.Matches"/> of a subscription that this instance has made.</param>
    public WantedMetrics WantedOf(string matches)
    {
        lock (_shared)
        {
            if (!_shared.TryGetValue(matches, out var wanted))
            {
                wanted = UnionOf([.. _general, .. _selective.Where((_, i) => matches[i] == '+')]);
                if (_shared.Count < MaxShared)
                {
                    _shared.Add(matches, wanted);
                }
            }

            return wanted;
        }
    }

    private static WantedMetrics UnionOf(List<Subscription> matching)
    {
        var prefixes = matching.SelectMany(s => s.Prefixes).Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal).ToList();
        return new WantedMetrics(
            prefixes.Contains(WantedMetrics.All) ? [WantedMetrics.All] : prefixes,
            matching.Count == 0 ? WantedMetrics.DefaultIntervalMs : matching.Min(s => s.IntervalMs));
    }

    // The image's own dictionaries, which are the same objects until they change.
    private readonly record struct Resource(string Name, ImmutableSortedDictionary<string, string> Configs);

    private sealed record Subscription(IReadOnlyList<string> Prefixes, int IntervalMs, IReadOnlyDictionary<string, TextPattern> Patterns)
    {
        private static readonly IReadOnlyDictionary<string, TextPattern> NobodyMatches = new Dictionary<string, TextPattern> { [""] = TextPattern.Of("")! };

        public static Subscription Of(ImmutableSortedDictionary<string, string> configs)
        {
            string Value(string key) => configs.GetValueOrDefault(key) ?? ClientMetricsConfigs.Table[key].Default!;
            return new Subscription(
                ConfigValues.List(Value(ClientMetricsConfigs.Metrics)),
                int.Parse(Value(ClientMetricsConfigs.IntervalMs), CultureInfo.InvariantCulture),
                // A node that is newer or older may have let a pattern in that means nothing here: then nobody is asked.
                ClientMetricsConfigs.PatternsOf(Value(ClientMetricsConfigs.Match)) ?? NobodyMatches);
        }

        public bool Matches(ClientIdentity client) => Patterns.All(p => client.Attribute(p.Key) is { } value && p.Value.IsMatch(value));
    }
}
