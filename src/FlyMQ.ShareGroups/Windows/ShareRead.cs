using System.IO.Hashing;
using System.Runtime.InteropServices;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.Storage.Compaction;

namespace FlyMQ.ShareGroups.Windows;

/// <summary>
/// A copy of some batches of a partition, for a share group. The leader has to know their offsets before it locks
/// records: a client takes an acquired offset that its answer lacks for a gap, and the record would be lost.
/// </summary>
public sealed class ShareRead : IDisposable
{
    /// <summary>A batch is decompressed up to this size without a claim of memory. Few threads do that at a time.</summary>
    public const int UnclaimedBytes = 2 << 20;

    private const short CodecBits = 0x07;

    /// <summary>An inspection ends with the batch that brings it to so many records, and within one at the second number.</summary>
    private const int EnoughFacts = 2048,
        MostFacts = 20_000;

    private readonly PooledBuffer? _bytes;
    private readonly List<ShareBatch> _batches = [];
    private readonly List<ReadOnlyMemory<byte>> _contents = [];

    private ShareRead(ErrorCode error) => Error = error;

    private ShareRead(IRecordsSource records, IReadOnlyList<AbortedTransaction> aborted)
    {
        _bytes = new PooledBuffer(sizeHint: records.Length);
        try
        {
            records.CopyTo(_bytes);
            for (var reader = new RecordBatchReader(_bytes.WrittenMemory); reader.MoveNext(); )
            {
                var header = reader.Header;
                var isDeliverable = !header.IsControl && header.RecordCount > 0 && !IsAborted(header, aborted);
                _batches.Add(
                    new ShareBatch(
                        header.BaseOffset.Value,
                        header.LastOffset.Value,
                        isDeliverable,
                        IsEmptied: !header.IsControl && header.RecordCount == 0
                    )
                );
                _contents.Add(reader.Current);
            }
        }
        catch
        {
            _bytes.Dispose();
            throw;
        }
    }

    public ErrorCode Error { get; }

    public ReadOnlySpan<ShareBatch> Batches => CollectionsMarshal.AsSpan(_batches);

    public int Bytes => _bytes?.Length ?? 0;

    /// <summary>The offset after the last batch. There has to be one.</summary>
    public long NextOffset => _batches[^1].Last + 1;

    /// <summary>Reads from the batch that holds an offset. May read files.</summary>
    /// <param name="atLeastOneBatch">The first batch is read even if it is larger than the maximum.</param>
    /// <exception cref="IOException">A file could not be read.</exception>
    /// <exception cref="CorruptRecordException">A batch is damaged.</exception>
    public static ShareRead Of(
        Partition partition,
        LeaderEpoch epoch,
        long from,
        int maxBytes,
        bool readsCommitted,
        bool atLeastOneBatch = true
    )
    {
        var read = partition.Read(
            new PartitionReadRequest(
                new Offset(from),
                maxBytes,
                atLeastOneBatch,
                readsCommitted,
                epoch,
                LeaderEpoch.None
            )
        );
        using var records = read.Records;
        try
        {
            return records is null ? new ShareRead(read.Error) : new ShareRead(records, read.Aborted);
        }
        catch (RecordsGoneException)
        {
            return new ShareRead(ErrorCode.OffsetOutOfRange);
        }
    }

    /// <summary>Decompresses the batch at a place.</summary>
    /// <returns>Null if it has more bytes.</returns>
    /// <exception cref="CorruptRecordException">It is damaged.</exception>
    public OpenedBatch? TryOpen(int index, int maxBytes)
    {
        RecordBatchHeader.TryRead(_contents[index].Span, out var header);
        var fault = OpenedBatch.TryOpen(new(_contents[index]), header, maxBytes, out var opened);
        return fault is RecordBatchFault.None or RecordBatchFault.DecompressionLimitExceeded
            ? opened
            : throw new CorruptRecordException(fault);
    }

    /// <summary>Counts the first batch's jobs from an offset on. Of a large batch it gives the most that it can have.</summary>
    /// <exception cref="CorruptRecordException">It is damaged.</exception>
    public long CountInFirst(long from)
    {
        if (!_batches[0].IsDeliverable)
        {
            return 0;
        }

        using var opened = TryOpen(0, UnclaimedBytes);
        if (opened is null)
        {
            RecordBatchHeader.TryRead(_contents[0].Span, out var header);
            return Math.Min(header.RecordCount, _batches[0].Last + 1 - from);
        }

        var count = 0L;
        foreach (var record in opened.Records)
        {
            count += record.Offset.Value >= from ? 1 : 0;
        }

        return count;
    }

    /// <summary>Finds the first record from an offset on that a header holds back, or has held back.</summary>
    /// <returns>Its offset, or the one after the part that was looked at.</returns>
    /// <exception cref="CorruptRecordException">A batch is damaged.</exception>
    public long FindDelay(long from, long unixMs, int maxBytes)
    {
        for (var (i, openedBytes) = (0, 0L); i < _batches.Count; i++)
        {
            if (!_batches[i].IsDeliverable)
            {
                continue;
            }

            using var opened = openedBytes < UnclaimedBytes ? TryOpen(i, maxBytes) : null;
            if (opened is null)
            {
                return Math.Max(from, _batches[i].First);
            }

            // Most batches do not have the header's name anywhere, which is quicker to see than their records.
            openedBytes += opened.RecordBytes.Length;
            if (opened.RecordBytes.Span.IndexOf(DeliverAt.Name) < 0)
            {
                continue;
            }

            foreach (var record in opened.Records)
            {
                if (
                    record.Offset.Value >= from
                    && DeliverAt.Of(record) is var atMs
                    && (atMs < 0 || atMs > Math.Min(unixMs, record.TimestampMs))
                )
                {
                    return record.Offset.Value;
                }
            }
        }

        return NextOffset;
    }

    /// <summary>Lists the keys and times of some deliverable records from an offset on.</summary>
    /// <param name="maxBytes">Above <see cref="UnclaimedBytes"/>, the records of a larger batch count as <see cref="RecordFacts.Unopened"/>.</param>
    /// <returns>The offset after the part that was looked at. It is the first one if that needs more bytes.</returns>
    /// <exception cref="CorruptRecordException">A batch is damaged.</exception>
    public long Inspect(long from, int maxBytes, List<RecordFacts> facts)
    {
        for (var (i, openedBytes) = (0, 0L); i < _batches.Count; i++)
        {
            var (first, last) = (Math.Max(from, _batches[i].First), _batches[i].Last);
            if (!_batches[i].IsDeliverable)
            {
                continue;
            }

            if (facts.Count >= EnoughFacts || openedBytes >= UnclaimedBytes)
            {
                return first;
            }

            using var opened = TryOpen(i, maxBytes);
            if (opened is null)
            {
                var end = maxBytes > UnclaimedBytes ? Math.Min(last + 1, first + MostFacts) : first;
                for (var offset = first; offset < end; offset++)
                {
                    facts.Add(new RecordFacts(offset, TimestampMs: -1, RecordFacts.Unopened, KeyHash: null));
                }

                return end;
            }

            openedBytes += opened.RecordBytes.Length;
            foreach (var record in opened.Records)
            {
                if (facts.Count == MostFacts)
                {
                    return record.Offset.Value;
                }

                if (record.Offset.Value >= from)
                {
                    ulong? keyHash = record.IsKeyNull ? null : XxHash3.HashToUInt64(record.Key);
                    facts.Add(new RecordFacts(record.Offset.Value, record.TimestampMs, DeliverAt.Of(record), keyHash));
                }
            }
        }

        return NextOffset;
    }

    /// <summary>
    /// Copies the batches that hold acquired records. Of a batch in which those are under a quarter, only they are
    /// copied.
    /// </summary>
    /// <param name="acquired">In order.</param>
    /// <param name="decompresses">False if compressed batches are to be copied whole. Large ones always are.</param>
    /// <returns>The offset after the last batch that was copied; 0 without any.</returns>
    public long CopyAcquired(ReadOnlySpan<AcquiredRun> acquired, bool decompresses, PooledBuffer answer)
    {
        var next = 0L;
        for (var i = 0; i < _batches.Count; i++)
        {
            var (batch, count) = (_batches[i], 0L);
            while (acquired is [var passed, ..] && passed.Last < batch.First)
            {
                acquired = acquired[1..];
            }

            for (var j = 0; j < acquired.Length && acquired[j].First <= batch.Last; j++)
            {
                count += Math.Min(acquired[j].Last, batch.Last) - Math.Max(acquired[j].First, batch.First) + 1;
            }

            if (count == 0)
            {
                continue;
            }

            RecordBatchHeader.TryRead(_contents[i].Span, out var header);
            var mayOpen = header.Compression == CompressionType.None || decompresses;
            if (!(mayOpen && 4 * count < header.RecordCount && TryCopyThinned(i, acquired, answer)))
            {
                answer.Write(_contents[i].Span);
            }

            next = batch.Last + 1;
        }

        return next;
    }

    public void Dispose() => _bytes?.Dispose();

    private static bool IsAborted(in RecordBatchHeader header, IReadOnlyList<AbortedTransaction> aborted)
    {
        for (var i = 0; header.IsTransactional && i < aborted.Count; i++)
        {
            var (producerId, first, last, _) = aborted[i];
            if (producerId == header.ProducerId && first <= header.BaseOffset && header.BaseOffset <= last)
            {
                return true;
            }
        }

        return false;
    }

    private bool TryCopyThinned(int index, ReadOnlySpan<AcquiredRun> acquired, PooledBuffer answer)
    {
        using var opened = TryOpen(index, UnclaimedBytes);
        if (opened is null)
        {
            return false;
        }

        List<Range> kept = [];
        var (start, bytes) = (0, RecordBatchHeader.Size);
        for (var records = opened.Records; !acquired.IsEmpty && records.MoveNext(); start = records.Position)
        {
            while (acquired is [var passed, ..] && passed.Last < records.Current.Offset.Value)
            {
                acquired = acquired[1..];
            }

            if (acquired is [var run, ..] && run.First <= records.Current.Offset.Value)
            {
                kept.Add(start..records.Position);
                bytes += records.Position - start;
            }
        }

        if (kept.Count == 0 || bytes >= _contents[index].Length)
        {
            return false;
        }

        using var thinner = new BatchThinner();
        var plain = opened.Header with { Attributes = (short)(opened.Header.Attributes & ~CodecBits) };
        answer.Write(thinner.Thin(plain, opened.RecordBytes.Span, kept, deleteHorizonMs: null).Span);
        return true;
    }
}
