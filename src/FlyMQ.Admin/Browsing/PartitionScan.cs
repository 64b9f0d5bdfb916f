using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Routing;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Records;

namespace FlyMQ.Admin.Browsing;

/// <summary>
/// Reads one partition for one page. Fetches go forward only, so the newest records are read in windows that move
/// backward.
/// </summary>
/// <param name="end">The end of the records that the reader may see.</param>
internal sealed class PartitionScan(OffsetRange range, long end, TimeRange times, RecordQuery query, ScanBudget budget)
{
    /// <summary>About the memory of a record or a header without its bytes.</summary>
    private const int EntryBytes = 100;

    private const int LargeFetchBytes = 2 << 20,
        MaxWindow = 1 << 24;

    private readonly Queue<(RecordInfo Record, int Bytes, long ScannedBefore)> _found = [];
    private long _low = range.Low,
        _high = query.IsDescending ? Math.Min(range.High, end) : range.High,
        _end = end,
        _scanned;

    public int Partition => range.Partition;

    public int FetchBytes { get; set; }

    /// <summary>The number of offsets that a descending read fetches next.</summary>
    public long Window { get; set; }

    public long FetchOffset => query.IsDescending ? Math.Max(_low, Limit - Window) : Math.Min(_low, _end);

    public bool HasUnread => _low < Limit;

    /// <summary>True if records that have yet to arrive are wanted.</summary>
    public bool AwaitsMore => _low < _high;

    /// <summary>The next record that matches; null if none was read yet.</summary>
    public RecordInfo? Head => _found.TryPeek(out var head) ? head.Record : null;

    /// <summary>What the next page has to read.</summary>
    public OffsetRange Left =>
        query.IsDescending
            ? new(Partition, _low, Head?.Offset + 1 ?? _high)
            : new(Partition, Head?.Offset ?? _low, _high);

    /// <summary>The records that were looked at, and are not <see cref="Left"/>.</summary>
    public long Scanned => _found.TryPeek(out var head) ? head.ScannedBefore : _scanned;

    public long Remaining => Math.Max(0, Math.Min(Left.High, _end) - Left.Low);

    private long Limit => Math.Min(_high, _end);

    public (RecordInfo Record, int Bytes) Take()
    {
        var taken = _found.Dequeue();
        budget.BufferedBytes -= taken.Bytes;
        return (taken.Record, taken.Bytes);
    }

    /// <summary>Records before this offset were deleted.</summary>
    public void SkipTo(long start) => (_low, _end) = (Math.Max(_low, start), Math.Max(_end, start));

    /// <summary>Reads the answer to a fetch from <see cref="FetchOffset"/>. Call it only while there is no <see cref="Head"/>.</summary>
    /// <param name="wanted">The most records to keep.</param>
    /// <param name="wantedBytes">No further record is kept once they have this size.</param>
    /// <returns>False if the same fetch would follow.</returns>
    public bool Read(FetchResponse.PartitionData data, int wanted, int wantedBytes)
    {
        var start = FetchOffset;
        var (batches, reached, abortedBytes) = FetchedBatches.Of(data, query.IsDescending ? Limit : _high);
        budget.ScannedBytes += abortedBytes;
        if (!query.IsDescending)
        {
            _end = Math.Max(_end, query.ReadsCommitted ? data.LastStableOffset : data.HighWatermark);
        }

        if (reached is null)
        {
            // Only the first partition of an answer gets a batch that is larger than its limit.
            var grows = HasUnread && FetchBytes < LargeFetchBytes;
            FetchBytes = grows ? LargeFetchBytes : FetchBytes;
            return grows;
        }

        if (query.IsDescending && reached < Limit)
        {
            Window = Math.Max(1, Math.Min(reached.Value - start, Limit - start) / 2);
            return true;
        }

        if (query.IsDescending)
        {
            batches.Reverse();
            Window = batches.Sum(b => b.Bytes.Length) < FetchBytes / 4 ? Math.Min(4 * Window, MaxWindow) : Window;
        }

        for (var i = 0; i < batches.Count; i++)
        {
            if ((i > 0 && budget.IsSpent) || !ReadWhole(batches[i], ref wanted, ref wantedBytes))
            {
                return true;
            }
        }

        MovePast(start, reached.Value);
        return true;
    }

    /// <returns>False if the batch has more matches than are wanted.</returns>
    private bool ReadWhole(
        (ReadOnlyMemory<byte> Bytes, RecordBatchHeader Header) batch,
        ref int wanted,
        ref int wantedBytes
    )
    {
        using var opened = OpenedBatch.Open(batch.Bytes, batch.Header, budget.MaxBatchBytes);
        budget.ScannedBytes += opened.RecordBytes.Length;
        List<(long Offset, int Position, int Index)> matches = [];
        var seen = 0;
        var checkTime = budget.BeginBatch();
        var records = opened.Records;
        for (var position = 0; records.MoveNext(); position = records.Position)
        {
            var record = records.Current;
            if (record.Offset.Value >= _low && record.Offset.Value < Limit)
            {
                if (times.Contains(record.TimestampMs) && Matches(record, checkTime))
                {
                    matches.Add((record.Offset.Value, position, seen));
                }

                seen++;
            }
        }

        if (query.IsDescending)
        {
            matches.Reverse();
        }

        // Decoding takes time too, so it ends with the budget.
        var count = 0;
        for (; count < matches.Count && wanted > 0 && wantedBytes > 0; wanted--)
        {
            wantedBytes -= Keep(opened, matches[count].Position, ScannedBefore(count++));
            wantedBytes = query.Decoder is not null && budget.IsLate ? 0 : wantedBytes;
        }

        if (count < matches.Count)
        {
            _scanned = ScannedBefore(count);
            MovePast(matches[count].Offset + 1, matches[count].Offset);
            return false;
        }

        _scanned += seen;
        MovePast(batch.Header.BaseOffset.Value, batch.Header.NextOffset.Value);
        return true;

        long ScannedBefore(int match) =>
            _scanned + (query.IsDescending ? seen - 1 - matches[match].Index : matches[match].Index);
    }

    private bool Matches(in Record record, Action checkTime)
    {
        try
        {
            return query.Filter?.Matches(record, checkTime) != false;
        }
        catch (InvalidDataException error)
        {
            throw ApiException.Bad(
                $"The search stopped at offset {record.Offset.Value} of partition {Partition}. {error.Message}"
            );
        }
    }

    /// <param name="position">That of a record in the batch's bytes.</param>
    /// <returns>The memory that the record takes.</returns>
    private int Keep(OpenedBatch opened, int position, long scannedBefore)
    {
        var reader = new RecordReader(opened.Header, opened.RecordBytes.Span[position..]);
        reader.MoveNext();
        var record = reader.Current;
        var info = RecordInfos.Of(Partition, record, query.MaxValueBytes);
        info = query.Decoder?.AddTo(info, record, query.MaxValueBytes) ?? info;
        var bytes =
            SizeOf(record)
            + $"{info.KeyError}{info.ValueError}".Length
            + (info.KeyJson?.Length ?? 0)
            + (info.ValueJson?.Length ?? 0);
        _found.Enqueue((info, bytes, scannedBefore));
        budget.BufferedBytes += bytes;
        return bytes;
    }

    /// <summary>A descending read has seen all from the first offset on, an ascending one all before the second.</summary>
    private void MovePast(long descending, long ascending) =>
        (_low, _high) = query.IsDescending
            ? (_low, Math.Min(_high, descending))
            : (Math.Max(_low, Math.Min(ascending, Limit)), _high);

    private int SizeOf(in Record record)
    {
        var bytes = EntryBytes + (long)record.Key.Length + Math.Min(record.Value.Length, query.MaxValueBytes);
        foreach (var header in record.Headers)
        {
            bytes += EntryBytes + header.Key.Length + header.Value.Length;
        }

        return (int)Math.Min(bytes, 1 << 30);
    }
}
