using FlyMQ.Metadata;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Mirroring.Control;
using Ends = System.Collections.Generic.Dictionary<(string Topic, int Partition), long>;

namespace FlyMQ.Mirroring.Rules;

/// <summary>Compares a copy with ends that its source has had. Pure.</summary>
internal static class SavepointRules
{
    /// <summary>Whether the source may have other records at a partition's offsets than the copy.</summary>
    public static bool IsInDoubt(MirroredPartition partition) =>
        partition.Stop?.Kind is MirrorStopKind.LogCut or MirrorStopKind.TopicRecreated
        || partition.Warning == MirroredPartition.Unproven;

    /// <summary>A partition whose copy has not reached its end; null if all have.</summary>
    public static (string Topic, int Partition)? FirstBehind(CopiedEnds copied, Ends ends) =>
        ends.Where(end => (copied.Of(end.Key.Topic, end.Key.Partition)?.Copied ?? 0) < end.Value)
            .Select(end => ((string, int)?)end.Key)
            .FirstOrDefault();

    /// <summary>Whether the source has less than was copied before it was asked. Its log may have been cut.</summary>
    public static bool HasShrunk(CopiedEnds before, Ends ends) =>
        ends.Any(end => before.Of(end.Key.Topic, end.Key.Partition)?.Copied > end.Value);

    /// <summary>Whether a forced promotion at a savepoint keeps all committed records below some ends.</summary>
    /// <param name="now">Has reached the ends.</param>
    /// <param name="areOld">A transaction that has been open since these ends was not being committed then.</param>
    public static bool Covers(CopiedEnds savepoint, CopiedEnds now, Ends ends, bool areOld) =>
        ends.All(end =>
            now.Of(end.Key.Topic, end.Key.Partition)?.HasTransactions != true
            || (
                savepoint.Of(end.Key.Topic, end.Key.Partition) is { } saved
                && (areOld ? saved.Copied : saved.Stable) >= end.Value
            )
        );

    /// <summary>What has to be stored to make a state of the copy its savepoint.</summary>
    public static List<SavedTopic> Changes(IEnumerable<TopicImage> topics, CopiedEnds copied, bool isProven) =>
        [
            .. from topic in topics
            let known = topic.Mirror!.Savepoint
            let moved = Enumerable
                .Range(0, topic.Partitions.Length)
                .Select(index => copied.Of(topic.Name, index))
                .Where(led => led is { HasTransactions: true } && led.Copied > (known?[led.Partition].End ?? 0))
                .Select(led => (led!.Partition, led.Stable, led.Copied))
                .ToList()
            where moved.Count > 0 || known is not { Kept: null } || (isProven && !known.IsProven)
            select new SavedTopic(topic.Id, [.. moved]),
        ];
}
