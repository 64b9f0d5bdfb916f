using System.Collections.Immutable;
using FlyMQ.Metadata;

namespace FlyMQ.Broker.Mirroring;

/// <summary>Keeps clients from changing which records a mirrored topic keeps. Pure.</summary>
internal static class MirroredConfigs
{
    /// <summary>The mirror would put the source's value back, but not the records that were deleted until then.</summary>
    /// <returns>Null if the change is accepted.</returns>
    public static string? Problem(TopicImage topic, ImmutableSortedDictionary<string, string> after) =>
        topic.Mirror is { IsPromoting: false } mark
        && topic
            .Configs.Keys.Union(after.Keys)
            .Where(key => key is "cleanup.policy" or "retention.ms" or "retention.bytes" or "delete.retention.ms")
            .FirstOrDefault(key => after.GetValueOrDefault(key) != topic.Configs.GetValueOrDefault(key))
            is { } changed
            ? $"{changed} follows the source of the mirror '{mark.Mirror}'. Change it there, or promote the topic first."
            : null;
}
