using System.Buffers;
using FlyMQ.Partitions.Transactions;
using FlyMQ.Records;
using FlyMQ.Storage;

namespace FlyMQ.Partitions.Mirroring;

/// <summary>The part of a source's transaction that one partition has.</summary>
/// <param name="Epoch">Of its marker, or of its last batch while it is open. So is <paramref name="TimestampMs"/>.</param>
/// <param name="First">Null if no record of it was read.</param>
/// <param name="Marker">Null while it is open.</param>
public readonly record struct CopiedTransaction(
    long ProducerId,
    short Epoch,
    long TimestampMs,
    Offset? First,
    Offset? Marker,
    bool Commits
);

/// <summary>Reads the last transactions of a mirrored partition from its log. Any thread that may read files.</summary>
public static class CopiedTransactions
{
    private const int BytesOfRead = 1 << 20;

    /// <summary>
    /// No transaction that begins below it has its marker above a leader's high watermark. After a start, the last stable
    /// offset may pass such transactions until the high watermark has caught up.
    /// </summary>
    public static Offset StableIn(ReadView view) =>
        view.HighWatermark < view.EpochStartOffset ? view.LogStartOffset : view.LastStableOffset;

    /// <summary>Those with a batch from an offset on, in the order of their markers. The open ones come last.</summary>
    /// <exception cref="IOException"/>
    public static IEnumerable<CopiedTransaction> From(IPartitionLog log, Offset from)
    {
        Dictionary<long, CopiedTransaction> open = [];
        foreach (var (batch, marker) in BatchesOf(log, from))
        {
            Offset? first = open.Remove(batch.ProducerId, out var known) ? known.First : null;
            var read = new CopiedTransaction(
                batch.ProducerId,
                batch.ProducerEpoch,
                batch.MaxTimestamp,
                first,
                null,
                false
            );
            if (marker is { Aborts: var aborts })
            {
                yield return read with
                {
                    Marker = batch.BaseOffset,
                    Commits = !aborts,
                };
            }
            else
            {
                open[batch.ProducerId] = read with { First = first ?? batch.BaseOffset };
            }
        }

        foreach (var transaction in open.Values)
        {
            yield return transaction;
        }
    }

    /// <summary>What aborts each producer's committed transactions from the first one on that does not stay.</summary>
    public static List<Withdrawal> Withdrawals(IEnumerable<CopiedTransaction> all, Func<CopiedTransaction, bool> stays)
    {
        List<Withdrawal> runs = [];
        // The place of each producer's last run, or −1 after an abort marker.
        Dictionary<long, int> last = [];
        foreach (var transaction in all)
        {
            var hasBegun = last.TryGetValue(transaction.ProducerId, out var place);
            if (!transaction.Commits && hasBegun)
            {
                last[transaction.ProducerId] = -1;
            }
            else if (transaction is not { Commits: true, First: { } first, Marker: { } marker })
            {
                continue;
            }
            else if (hasBegun && place >= 0)
            {
                runs[place] = runs[place] with { ProducerEpoch = transaction.Epoch, Last = marker };
            }
            else if (hasBegun || !stays(transaction))
            {
                last[transaction.ProducerId] = runs.Count;
                runs.Add(new Withdrawal(transaction.ProducerId, transaction.Epoch, first, marker));
            }
        }

        return runs;
    }

    private static IEnumerable<(RecordBatchHeader Batch, StoredMarker? Marker)> BatchesOf(
        IPartitionLog log,
        Offset from
    )
    {
        var bytes = new ArrayBufferWriter<byte>();
        for (var end = log.EndOffset; (from = Offset.Max(from, log.StartOffset)) < end; bytes.ResetWrittenCount())
        {
            var read = log.Read(from, end, BytesOfRead, atLeastOneBatch: true);
            using (var records = read.Records)
            {
                records?.CopyTo(bytes);
            }

            if (read.Fault != LogFault.None)
            {
                throw new IOException(read.Fault.Describe(log));
            }

            if (bytes.WrittenCount == 0)
            {
                yield break;
            }

            for (var rest = bytes.WrittenMemory; RecordBatchHeader.TryRead(rest.Span, out var header); )
            {
                var marker = StoredMarker.Of(new ReadOnlySequence<byte>(rest[..header.SizeInBytes]), header);
                if (
                    MirroredProducers.Contains(header.ProducerId)
                    && (marker is not null || TransactionIndex.IsData(header))
                )
                {
                    yield return (header, marker);
                }

                (rest, from) = (rest[header.SizeInBytes..], header.NextOffset);
            }
        }
    }
}
