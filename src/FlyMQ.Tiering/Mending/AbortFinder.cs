using System.Buffers;
using FlyMQ.Partitions.Mirroring;
using FlyMQ.Partitions.Transactions;
using FlyMQ.Records;
using FlyMQ.Storage;

namespace FlyMQ.Tiering.Mending;

/// <summary>Finds the aborted transactions of a range that has lost its index, by their markers. Pure.</summary>
internal sealed class AbortFinder
{
    // The first offset in the range of each transaction that has not ended yet.
    private readonly SortedDictionary<long, Offset> _open = [];
    private readonly List<AbortedTransaction> _aborted = [];

    public AbortFinder(ReadOnlyMemory<byte> range) => Read(range, isOwn: true);

    /// <summary>The batches after the range have no more to tell.</summary>
    public bool IsDone => _open.Count == 0;

    /// <summary>The range has transactions of a mirror's source, which a marker anywhere later may withdraw.</summary>
    public bool HasMirrored { get; private set; }

    /// <summary>The runs of committed transactions that the markers among some batches abort.</summary>
    public static IEnumerable<AbortedTransaction> WithdrawnBy(ReadOnlyMemory<byte> batches)
    {
        List<AbortedTransaction> runs = [];
        for (var reader = new RecordBatchReader(batches); reader.MoveNext(); )
        {
            if (StoredMarker.Of(new ReadOnlySequence<byte>(reader.Current), reader.Header) is { Withdraws: { } run })
            {
                runs.Add(run.Aborted);
            }
        }

        return runs;
    }

    /// <summary>Takes the next batches after the range.</summary>
    public void ReadLater(ReadOnlyMemory<byte> batches) => Read(batches, isOwn: false);

    /// <summary>A transaction whose marker is lost counts as aborted, so that no aborted record is ever shown.</summary>
    /// <param name="end">The range's.</param>
    public List<AbortedTransaction> Finish(Offset end) =>
        [.. _aborted, .. _open.Select(open => new AbortedTransaction(open.Key, open.Value, end, end))];

    private void Read(ReadOnlyMemory<byte> batches, bool isOwn)
    {
        for (var reader = new RecordBatchReader(batches); reader.MoveNext(); )
        {
            var header = reader.Header;
            if (StoredMarker.Of(new ReadOnlySequence<byte>(reader.Current), header) is { } marker)
            {
                if (_open.Remove(header.ProducerId, out var first) && marker.Aborts)
                {
                    _aborted.Add(new(header.ProducerId, first, header.BaseOffset, header.NextOffset));
                }
            }
            else if (isOwn && header is { IsTransactional: true, IsControl: false, RecordCount: > 0 })
            {
                _open.TryAdd(header.ProducerId, header.BaseOffset);
                HasMirrored |= MirroredProducers.Contains(header.ProducerId);
            }
            else if (!isOwn && header.LeaderEpoch == LeaderEpoch.None)
            {
                // The markers may have been among the records that were given up here.
                _aborted.AddRange(Finish(header.NextOffset).Skip(_aborted.Count));
                _open.Clear();
            }
        }
    }
}
