using System.Collections.Immutable;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Records;

namespace FlyMQ.Tiering.Formats;

/// <summary>A transaction that had no marker at a savepoint. A restore to that point takes it for aborted.</summary>
public readonly record struct UndecidedTransaction(long ProducerId, Offset FirstOffset);

/// <summary>A partition's high watermark at a savepoint, as its leader of that epoch has told it.</summary>
public sealed record SavedEnd(TopicIdPartition Id, LeaderEpoch Epoch, Offset End)
{
    public ImmutableArray<UndecidedTransaction> Undecided { get; init; } = [];

    /// <summary>
    /// It does not hold the other partitions back: the topic's keys delay or stop its uploads, or it is neither tiered nor
    /// has transactions.
    /// </summary>
    public bool UploadsLate { get; init; }
}

/// <summary>
/// One moment of a cluster: how far its partitions reached, and where its groups stood. Its catalog lacks the
/// records that had not been uploaded then. Later catalogs bring them.
/// </summary>
/// <param name="Ends">Also of topics that may be tiered later. Lacks the partitions whose leaders have not answered.</param>
/// <param name="Groups">Were read before the ends, so no offset lies beyond its output. Shards may be lacking too.</param>
/// <param name="IsBetweenCommits">Each committed transaction had either all its markers or none.</param>
public sealed record Savepoint(ImmutableArray<SavedEnd> Ends, ImmutableArray<GroupsId> Groups, bool IsBetweenCommits)
{
    public static readonly Savepoint None = new([], [], IsBetweenCommits: false);

    public static void Write(MetadataWriter writer, Savepoint point)
    {
        writer.List(point.Ends, static (w, end) =>
        {
            w.Uuid(end.Id.TopicId);
            w.Int(end.Id.Partition);
            w.Int(end.Epoch.Value);
            w.Int(end.End.Value);
            w.Bool(end.UploadsLate);
            w.List(end.Undecided, static (w, open) =>
            {
                w.Int(open.ProducerId);
                w.Int(open.FirstOffset.Value);
            });
        });
        writer.List(point.Groups, static (w, groups) =>
        {
            w.Int(groups.Shard);
            TierCodec.Write(w, groups.Id);
            w.Int(groups.Offset.Value);
        });
        writer.Bool(point.IsBetweenCommits);
    }

    public static Savepoint Read(ref MetadataReader reader) =>
        new(
            reader.List(ReadEnd),
            reader.List(
                static (ref MetadataReader r) => new GroupsId(r.Int32(), TierCodec.ReadId(ref r), new(r.Int()))
            ),
            reader.Bool()
        );

    private static SavedEnd ReadEnd(ref MetadataReader reader) =>
        new(new(reader.Uuid(), reader.Int32()), new(reader.Int32()), new(reader.Int()))
        {
            UploadsLate = reader.Bool(),
            Undecided = reader.List(static (ref MetadataReader r) => new UndecidedTransaction(r.Int(), new(r.Int()))),
        };
}
