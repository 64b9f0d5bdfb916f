using System.Collections.Immutable;
using FlyMQ.Metadata.Encoding;

namespace FlyMQ.Metadata.Mirrors;

/// <summary>A partition of a copy at a savepoint.</summary>
/// <param name="From">Where a promotion begins to look for the producers' last markers.</param>
/// <param name="Stable">No transaction was open below it.</param>
/// <param name="End">A transaction with a marker below it has all its records here, in whichever partitions.</param>
public readonly record struct SavedPartition(long From, long Stable, long End);

/// <summary>Names a transaction by what its markers have in common. A producer's later transactions are greater.</summary>
public readonly record struct MarkerTime(int Epoch, long TimestampMs)
{
    public static readonly MarkerTime None = new(-1, -1);

    public bool IsAfter(MarkerTime other) =>
        Epoch != other.Epoch ? Epoch > other.Epoch : TimestampMs > other.TimestampMs;
}

/// <summary>A producer's transactions up to this one stay, also where their markers lie beyond the savepoint.</summary>
public readonly record struct KeptTransactions(long ProducerId, MarkerTime UpTo);

/// <summary>How far the transactions of a mirrored topic are known to be whole. A forced promotion withdraws the rest.</summary>
public sealed record MirrorSavepoint
{
    public static readonly MirrorSavepoint Empty = new();

    /// <summary>Rises with each change of the offsets.</summary>
    public long Revision { get; init; }

    /// <summary>False if the copy was behind for so long that the savepoint was moved without a proof.</summary>
    public bool IsProven { get; init; } = true;

    /// <summary>Only the partitions that have had transactions. The others count as being at zero.</summary>
    public ImmutableSortedDictionary<int, SavedPartition> Partitions { get; init; } =
        ImmutableSortedDictionary<int, SavedPartition>.Empty;

    /// <summary>Null until a forced promotion of one of the mirror's topics has decided on this savepoint.</summary>
    public ImmutableArray<KeptTransactions>? Kept { get; init; }

    public SavedPartition this[int partition] => Partitions.GetValueOrDefault(partition);

    /// <summary>A number that changes with the savepoint of any topic that a mirror still copies.</summary>
    public static long RevisionOf(ClusterImage image, MirrorImage mirror) =>
        mirror.TopicIds.Sum(id =>
            image.TopicsById[id].Mirror is { IsPromoting: false, Savepoint: { } saved } ? saved.Revision : 0
        );

    public static void Write(MetadataWriter writer, MirrorSavepoint savepoint)
    {
        writer.Int(savepoint.Revision);
        writer.Bool(savepoint.IsProven);
        writer.List(savepoint.Partitions, static (w, partition) =>
        {
            w.Int(partition.Key);
            w.Int(partition.Value.From);
            w.Int(partition.Value.Stable);
            w.Int(partition.Value.End);
        });
        WriteKept(writer, savepoint.Kept);
    }

    public static MirrorSavepoint Read(ref MetadataReader reader) =>
        new()
        {
            Revision = reader.Int(),
            IsProven = reader.Bool(),
            Partitions = reader
                .List(
                    static (ref MetadataReader r) =>
                        KeyValuePair.Create(r.Int32(), new SavedPartition(r.Int(), r.Int(), r.Int()))
                )
                .ToImmutableSortedDictionary(),
            Kept = ReadKept(ref reader),
        };

    public static void WriteKept(MetadataWriter writer, ImmutableArray<KeptTransactions>? kept)
    {
        writer.Bool(kept is not null);
        writer.List(kept ?? [], static (w, one) =>
        {
            w.Int(one.ProducerId);
            w.Int(one.UpTo.Epoch);
            w.Int(one.UpTo.TimestampMs);
        });
    }

    public static ImmutableArray<KeptTransactions>? ReadKept(ref MetadataReader reader)
    {
        var isThere = reader.Bool();
        var kept = reader.List(static (ref MetadataReader r) => new KeptTransactions(r.Int(), new(r.Int32(), r.Int())));
        return isThere ? kept : null;
    }
}
