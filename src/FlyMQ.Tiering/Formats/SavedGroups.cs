using System.Collections.Immutable;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Records;

namespace FlyMQ.Tiering.Formats;

/// <param name="Offset">A consumer group's committed offset, or a share group's start offset.</param>
/// <param name="Metadata">That of the commit, or the share group's dead jobs below the offset.</param>
/// <param name="IsMirrored">A mirror has copied it, and it was not changed since.</param>
public readonly record struct SavedOffset(
    TopicIdPartition Partition,
    long Offset,
    string Metadata,
    bool IsMirrored = false
);

/// <summary>Has no time of a commit, so a group that commits the same offsets again causes no upload.</summary>
public sealed record SavedGroup(string Id, bool IsShareGroup, ImmutableArray<SavedOffset> Offsets)
{
    public static void WriteAll(MetadataWriter writer, ImmutableArray<SavedGroup> groups) =>
        writer.List(groups, static (w, group) =>
        {
            w.Text(group.Id);
            w.Bool(group.IsShareGroup);
            w.List(group.Offsets, static (w, saved) =>
            {
                w.Uuid(saved.Partition.TopicId);
                w.Int(saved.Partition.Partition);
                w.Int(saved.Offset);
                w.Text(saved.Metadata);
                if (saved.IsMirrored)
                {
                    w.Bool(true);
                }
            });
        });

    public static ImmutableArray<SavedGroup> ReadAll(ref MetadataReader reader) =>
        reader.List(static (ref MetadataReader r) => new SavedGroup(r.Text(), r.Bool(), r.List(ReadOffset)));

    private static SavedOffset ReadOffset(ref MetadataReader reader) =>
        new(new(reader.Uuid(), reader.Int32()), reader.Int(), reader.Text(), reader.Bool());
}

/// <summary>Names an object with all groups of one partition of <c>__consumer_offsets</c>.</summary>
/// <param name="Id">Its version is that of an image in which the writer leads the partition.</param>
/// <param name="Offset">That partition's high watermark. It orders the objects of one version.</param>
public readonly record struct GroupsId(int Shard, ObjectId Id, Offset Offset);
