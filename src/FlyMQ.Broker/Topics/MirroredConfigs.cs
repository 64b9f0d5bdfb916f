using System.Collections.Immutable;
using FlyMQ.Metadata;

namespace FlyMQ.Broker.Topics;

/// <summary>Keeps clients from changing those keys of a mirrored topic that follow its source. Pure.</summary>
public static class MirroredConfigs
{
    /// <summary>They are copied when the topic is created, and are this cluster's own afterwards.</summary>
    public static bool IsOfTiering(string key) =>
        key.StartsWith("remote.", StringComparison.Ordinal) || key.StartsWith("local.", StringComparison.Ordinal);

    /// <summary>They name brokers, so they are never copied.</summary>
    public static bool IsThrottle(string key) => key.EndsWith(".throttled.replicas", StringComparison.Ordinal);

    /// <summary>The mirror would put the source's value back.</summary>
    /// <returns>Null if the change is accepted.</returns>
    public static string? Problem(TopicImage topic, ImmutableSortedDictionary<string, string> after) =>
        topic.Mirror is { IsPromoting: false } mark
        && topic
            .Configs.Keys.Union(after.Keys)
            .Where(key => !IsOfTiering(key) && !IsThrottle(key))
            .FirstOrDefault(key => after.GetValueOrDefault(key) != topic.Configs.GetValueOrDefault(key))
            is { } changed
            ? $"{changed} follows the source of the mirror '{mark.Mirror}'. Change it there, or promote the topic first."
            : null;
}
