using System.Buffers.Text;
using System.Runtime.InteropServices;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.Storage.Compaction;

namespace FlyMQ.Partitions.Sharing;

/// <summary>
/// A copy of some batches of a partition, for a share group. The leader has to know their offsets before it locks
/// records: a client takes an acquired offset that its answer lacks for a gap, and the record would be lost.
/// </summary>
internal sealed class ShareRead : IDisposable
{
    private const short CodecBits = 0x07;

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
                _batches.Add(new ShareBatch(header.BaseOffset.Value, header.LastOffset.Value, isDeliverable));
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

    /// <summary>The header whose value holds a record back: decimal text, in ms since 1970.</summary>
    private static ReadOnlySpan<byte> DeliverAt => "flymq-deliver-at"u8;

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
    /// <exception cref="CorruptRecordException">It is damaged, or has more bytes.</exception>
    public OpenedBatch Open(int index, int maxBytes)
    {
        RecordBatchHeader.TryRead(_contents[index].Span, out var header);
        return OpenedBatch.Open(_contents[index], header, maxBytes);
    }

    /// <summary>Lists the keys and times of the deliverable records from an offset on, until the list is full.</summary>
    /// <param name="seed">Of the keys' hashes.</param>
    /// <returns>The offset after the part that was looked at.</returns>
    /// <exception cref="CorruptRecordException">A batch is damaged, or has more than <paramref name="maxBytes"/>.</exception>
    public long Inspect(long from, ulong seed, int maxBytes, int maxRecords, List<RecordFacts> facts)
    {
        for (var i = 0; i < _batches.Count; i++)
        {
            if (!_batches[i].IsDeliverable)
            {
                continue;
            }

            using var opened = Open(i, maxBytes);
            foreach (var record in opened.Records)
            {
                if (facts.Count == maxRecords)
                {
                    return record.Offset.Value;
                }

                if (record.Offset.Value >= from)
                {
                    ulong? keyHash = record.IsKeyNull ? null : HashOf(record.Key, seed);
                    facts.Add(new RecordFacts(record.Offset.Value, record.TimestampMs, DeliverAtOf(record), keyHash));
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
    /// <param name="maxOpenedBytes">0 if compressed batches are to be copied whole.</param>
    /// <returns>The offset after the last batch that was copied; 0 without any.</returns>
    public long CopyAcquired(ReadOnlySpan<AcquiredRun> acquired, int maxOpenedBytes, PooledBuffer answer)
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
            var mayOpen = header.Compression == CompressionType.None || maxOpenedBytes > 0;
            if (!(mayOpen && 4 * count < header.RecordCount && TryCopyThinned(i, acquired, maxOpenedBytes, answer)))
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

    private static long DeliverAtOf(in Records.Record record)
    {
        var atMs = 0L;
        foreach (var header in record.Headers)
        {
            if (header.Key.SequenceEqual(DeliverAt))
            {
                var isNumber = Utf8Parser.TryParse(header.Value, out atMs, out var read) && read == header.Value.Length;
                atMs = isNumber ? Math.Max(0, atMs) : RecordFacts.Unreadable;
            }
        }

        return atMs;
    }

    // Two keys with the same hash only wait for one another.
    private static ulong HashOf(ReadOnlySpan<byte> key, ulong seed)
    {
        var hash = seed;
        foreach (var part in key)
        {
            hash = unchecked((hash ^ part) * 0x9E3779B97F4A7C15);
            hash ^= hash >> 32;
        }

        return hash;
    }

    private bool TryCopyThinned(int index, ReadOnlySpan<AcquiredRun> acquired, int maxOpenedBytes, PooledBuffer answer)
    {
        using var opened = Open(index, maxOpenedBytes);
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
