using FlyMQ.Metadata.Mirrors;
using FlyMQ.Partitions;
using FlyMQ.Partitions.Mirroring;
using FlyMQ.Records;

namespace FlyMQ.Mirroring.Control;

/// <summary>The markers of one producer of a mirror's source in one partition, around its savepoint.</summary>
/// <param name="Saved">The last one below the savepoint, or <see cref="MarkerTime.None"/>.</param>
/// <param name="Later">The first ones beyond it.</param>
/// <param name="LastCommit">The last one beyond it that commits records, or <see cref="MarkerTime.None"/>.</param>
/// <param name="Open">The epoch and time of its last batch, if that has no marker.</param>
public sealed record ProducerTail(
    long ProducerId,
    MarkerTime Saved,
    IReadOnlyList<MarkerTime> Later,
    MarkerTime LastCommit,
    MarkerTime? Open = null
)
{
    private const int MostLater = 128;

    /// <summary>Reads files.</summary>
    /// <param name="savepoint">Null for a topic without one, of which only the last records are read.</param>
    /// <exception cref="IOException"/>
    public static List<ProducerTail> Of(Partition partition, MirrorSavepoint? savepoint)
    {
        var end = partition.View.HighWatermark.Value;
        var saved = savepoint?[partition.Id.Partition] ?? new SavedPartition(Math.Max(0, end - MostLater), end, end);
        Dictionary<long, ProducerTail> tails = [];
        foreach (var transaction in CopiedTransactions.From(partition.Log, new Offset(saved.From)))
        {
            var (id, time) = (transaction.ProducerId, new MarkerTime(transaction.Epoch, transaction.TimestampMs));
            var tail = tails.GetValueOrDefault(id) ?? new ProducerTail(id, MarkerTime.None, [], MarkerTime.None);
            tails[id] =
                transaction.Marker is not { } marker ? tail with { Open = time }
                : marker.Value < saved.End ? tail with { Saved = time }
                : tail with
                {
                    Later = tail.Later.Count < MostLater ? [.. tail.Later, time] : tail.Later,
                    LastCommit = transaction is { Commits: true, First: not null } ? time : tail.LastCommit,
                };
        }

        return [.. tails.Values];
    }
}
