using System.Collections.Immutable;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Records;

namespace FlyMQ.Metadata.Tiers;

/// <summary>
/// Has these tiered partitions take no records, and ends any earlier hold. So an adoption knows all that it gives up.
/// </summary>
public sealed record HoldPartitions(Guid Id, ImmutableArray<TopicIdPartition> Partitions) : MetadataCommand(Id)
{
    /// <summary>The controller ends a hold that it has seen for so long.</summary>
    public const int LongestMs = 600_000;

    public override CommandType Type => CommandType.HoldPartitions;

    public override bool IsVital => true;

    internal override void Write(MetadataWriter writer) => writer.List(Partitions, static (w, id) =>
        {
            w.Uuid(id.TopicId);
            w.Int(id.Partition);
        });

    internal static HoldPartitions Read(Guid id, ref MetadataReader reader) =>
        new(id, reader.List(static (ref MetadataReader r) => new TopicIdPartition(r.Uuid(), r.Int32())));

    internal override CommandResult Apply(ImageEdit edit)
    {
        if (edit.Image.Tiers is not { } tiers)
        {
            return CommandResult.Ok;
        }

        var (held, version) = (Partitions.ToHashSet(), edit.Image.Version);
        foreach (var topic in edit.Image.TopicsById.Values)
        {
            ImmutableArray<TierPointer> pointers =
            [
                .. topic.Pointers.Select(
                    (pointer, index) =>
                        (held.Contains(new(topic.Id, index)) ? version : 0) is var at && at != pointer.HeldAt
                            ? pointer with
                            {
                                HeldAt = at,
                            }
                            : pointer
                ),
            ];
            if (!pointers.SequenceEqual(topic.Pointers))
            {
                edit.Put(topic with { Pointers = pointers });
            }
        }

        edit.SetTiers(tiers with { HeldAt = held.Count == 0 ? 0 : version });
        return CommandResult.Ok;
    }
}
