using System.Collections.Immutable;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Metadata.Commands;

/// <param name="LeaderEpoch">The epoch of the leader that has to go.</param>
public sealed record LeaderReplacement(TopicIdPartition Id, LeaderEpoch LeaderEpoch, int Successor);

/// <summary>
/// Moves leaderships that their leaders cannot serve, or whose followers cannot reach them.
/// </summary>
public sealed record ReplaceLeaders(Guid Id, ImmutableArray<LeaderReplacement> Partitions) : MetadataCommand(Id)
{
    public override CommandType Type => CommandType.ReplaceLeaders;

    public override bool IsVital => true;

    /// <summary>What a leader proposes for a partition that it cannot open; null if no other replica should lead.</summary>
    public static LeaderReplacement? OfUnserved(ClusterImage image, TopicIdPartition id, int broker)
    {
        if (
            MetadataVersions.Of(image) < MetadataVersions.ComparedLogs
            || image.TopicOrNull(id.TopicId) is not { } topic
            || topic.PartitionOrNull(id.Partition) is not { } partition
            || partition.Leader != broker
        )
        {
            return null;
        }

        // Replicas that all fail must not pass the leadership round for ever. The ISR shrinks with each handover.
        var leaderships = new Leaderships(image, topic);
        var later = partition.Replicas.Skip(partition.Replicas.IndexOf(broker)).Where(partition.IsComplete);
        var successor = leaderships.Choose(partition, [.. partition.Isr.Union(later).Except([broker])]);
        return successor == PartitionImage.NoLeader ? null : new(id, partition.LeaderEpoch, successor);
    }

    internal override void Write(MetadataWriter writer) => writer.List(Partitions, static (w, replacement) =>
        {
            w.Uuid(replacement.Id.TopicId);
            w.Int(replacement.Id.Partition);
            w.Int(replacement.LeaderEpoch.Value);
            w.Int(replacement.Successor);
        });

    internal static ReplaceLeaders Read(Guid id, ref MetadataReader reader) =>
        new(
            id,
            reader.List(
                static (ref MetadataReader r) =>
                    new LeaderReplacement(new(r.Uuid(), r.Int32()), new(r.Int32()), r.Int32())
            )
        );

    internal override CommandResult Apply(ImageEdit edit)
    {
        PartitionEdits.Apply(edit, Partitions, static p => p.Id, ErrorCode.UnknownTopicId, Replace);
        return CommandResult.Ok;
    }

    private static (ErrorCode, PartitionImage) Replace(
        Leaderships topic,
        PartitionImage partition,
        LeaderReplacement asked
    ) =>
        partition.HasLeader
        && partition.LeaderEpoch == asked.LeaderEpoch
        && partition.IsComplete(asked.Successor)
        && topic.Image.BrokerOrNull(asked.Successor) is { IsActive: true }
            ? (ErrorCode.None, topic.Replace(partition, asked.Successor))
            : (ErrorCode.FencedLeaderEpoch, partition);
}
