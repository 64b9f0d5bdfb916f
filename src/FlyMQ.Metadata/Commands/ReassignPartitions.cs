using System.Collections.Immutable;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Metadata.Commands;

/// <param name="Target">The replicas, the preferred leader first. Null cancels the move under way.</param>
public sealed record Reassignment(TopicIdPartition Id, ImmutableArray<int>? Target);

/// <summary>
/// Begins or cancels moves, each partition for itself (KIP-455).
/// </summary>
public sealed record ReassignPartitions(
    Guid Id,
    bool AllowReplicationFactorChange,
    ImmutableArray<Reassignment> Partitions
) : MetadataCommand(Id)
{
    public override CommandType Type => CommandType.ReassignPartitions;

    /// <summary>Why a partition cannot get a target; null if it can.</summary>
    public static (ErrorCode Error, string Message)? Refusal(
        ClusterImage image,
        PartitionImage partition,
        ImmutableArray<int>? target,
        bool allowReplicationFactorChange
    ) =>
        target switch
        {
            null when !partition.IsMoving => (ErrorCode.NoReassignmentInProgress, "The partition is not being moved."),
            null when partition.Isr.All(partition.Adding.Contains) => (
                ErrorCode.InvalidReplicaAssignment,
                "The move cannot be cancelled now, because none of the former replicas is in sync."
            ),
            null => null,
            { } replicas when Assignments.Refusal(image, replicas) is { } refusal => refusal,
            { Length: var factor } when !allowReplicationFactorChange && factor != partition.Target.Length => (
                ErrorCode.InvalidReplicationFactor,
                $"The replication factor would change from {partition.Target.Length} to {factor}."
            ),
            _ => null,
        };

    internal override void Write(MetadataWriter writer)
    {
        writer.Bool(AllowReplicationFactorChange);
        writer.List(Partitions, static (w, move) =>
        {
            w.Uuid(move.Id.TopicId);
            w.Int(move.Id.Partition);
            w.Bool(move.Target is not null);
            w.Ints((move.Target ?? []).AsSpan());
        });
    }

    internal static ReassignPartitions Read(Guid id, ref MetadataReader reader) =>
        new(
            id,
            reader.Bool(),
            reader.List(
                static (ref MetadataReader r) =>
                    new Reassignment(new TopicIdPartition(r.Uuid(), r.Int32()), r.Bool() ? r.Ints() : null)
            )
        );

    internal override CommandResult Apply(ImageEdit edit) =>
        PartitionEdits.Apply(edit, Partitions, static move => move.Id, ErrorCode.UnknownTopicOrPartition, Change);

    private (ErrorCode, PartitionImage) Change(Leaderships topic, PartitionImage partition, Reassignment move) =>
        Refusal(topic.Image, partition, move.Target, AllowReplicationFactorChange) is var (error, _)
            ? (error, partition)
        : move.Target is { } target ? (ErrorCode.None, Moves.Begin(topic, partition, target))
        : (ErrorCode.None, Moves.Cancel(topic, partition));
}
