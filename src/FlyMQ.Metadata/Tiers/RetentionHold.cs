using System.Collections.Immutable;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Records;

namespace FlyMQ.Metadata.Tiers;

/// <summary>
/// Retention takes no record of a restored partition until an operator agrees, and nor does a compaction that the topic
/// only inherits. Uploaded records still leave the disks. It needs <see cref="MetadataVersions.Backups"/>.
/// </summary>
/// <param name="End">The offset after the restored records.</param>
/// <param name="Records">The records that would go without the hold, as the leader has last counted them.</param>
public sealed record RetentionHold(Offset End, long Records = 0)
{
    /// <summary>Gives a restored partition its hold, and notes its end.</summary>
    public static TierPointer On(TierPointer pointer, ClusterImage image)
    {
        var holds = pointer.HasRecords && MetadataVersions.Of(image) >= MetadataVersions.Backups;
        return pointer with { Hold = holds ? new(pointer.End) : null, RestoredEnd = holds ? pointer.End : Offset.Zero };
    }
}

/// <param name="Records">Null ends the hold.</param>
public readonly record struct HoldChange(TopicIdPartition Id, long? Records);

/// <summary>Counts or ends the <see cref="RetentionHold"/> of partitions that have one.</summary>
public sealed record ChangeRetentionHolds(Guid Id, ImmutableArray<HoldChange> Changes) : MetadataCommand(Id)
{
    public override CommandType Type => CommandType.ChangeRetentionHolds;

    // Retention may be what frees a full disk.
    public override bool IsVital => true;

    internal override void Write(MetadataWriter writer) => writer.List(Changes, static (w, change) =>
        {
            w.Uuid(change.Id.TopicId);
            w.Int(change.Id.Partition);
            w.Int(change.Records ?? -1);
        });

    internal static ChangeRetentionHolds Read(Guid id, ref MetadataReader reader) =>
        new(
            id,
            reader.List(
                static (ref MetadataReader r) =>
                    new HoldChange(new(r.Uuid(), r.Int32()), r.Int() is >= 0 and var records ? records : null)
            )
        );

    internal override CommandResult Apply(ImageEdit edit)
    {
        foreach (var changes in Changes.GroupBy(change => change.Id.TopicId))
        {
            if (edit.Image.TopicOrNull(changes.Key) is { } topic)
            {
                edit.Put(topic with { Pointers = Changed(topic, changes) });
            }
        }

        return CommandResult.Ok;
    }

    private static ImmutableArray<TierPointer> Changed(TopicImage topic, IEnumerable<HoldChange> changes)
    {
        var pointers = topic.Pointers.ToBuilder();
        foreach (var ((_, index), records) in changes)
        {
            if (topic.PointerOrNull(index) is { Hold: { } hold } pointer)
            {
                pointers[index] = pointer with { Hold = records is { } count ? hold with { Records = count } : null };
            }
        }

        return pointers.MoveToImmutable();
    }
}
