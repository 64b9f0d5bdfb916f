using FlyMQ.Admin.Contracts;
using FlyMQ.Records;

namespace FlyMQ.Cli.Records;

/// <summary>The batches of one partition that have arrived, and the place in them up to which they are shown.</summary>
/// <param name="low">The first offset that is wanted.</param>
/// <param name="high">The offset before which the wanted ones end.</param>
internal sealed class PartitionFeed(int partition, long low, long high, long end, TimeRange times) : IDisposable
{
    /// <summary>No topic takes a batch that is larger when it is decompressed.</summary>
    private const int MaxOpenedBytes = 256 << 20;

    private readonly Queue<PooledBuffer> _fetched = [];
    private long _low = low,
        _end = end,
        _fetchedBytes;
    private RecordBatchReader _batches;
    private bool _isInFirst;
    private OpenedBatch? _open;

    /// <summary>The bytes and the records of the open batch that are done.</summary>
    private int _position,
        _index;

    public int Partition => partition;

    public long FetchOffset { get; private set; } = Math.Min(low, end);

    /// <summary>The timestamp of the next record; null if none has arrived.</summary>
    public long? Head { get; private set; }

    public bool HasUnfetched => Math.Max(FetchOffset, _low) < Math.Min(high, _end);

    public long Remaining => Math.Max(0, Math.Min(high, _end) - (Head is null ? Math.Max(FetchOffset, _low) : _low));

    public long BufferedBytes =>
        _fetchedBytes + (_open is { Header.Compression: not CompressionType.None } ? _open.RecordBytes.Length : 0);

    /// <summary>The number of the last request that has named it.</summary>
    public long AskedIn { get; set; }

    public int LargestBatchBytes { get; private set; }

    /// <returns>False if the answer has brought the partition no further.</returns>
    public bool Add(PartitionBatches answer, Stream batches)
    {
        var hasMoved = answer.Next > FetchOffset;
        (FetchOffset, _end) = (answer.Next, Math.Max(_end, answer.End));
        if (answer.Bytes > 0)
        {
            var buffer = new PooledBuffer(sizeHint: answer.Bytes);
            _fetched.Enqueue(buffer);
            batches.ReadExactly(buffer.GetSpan(answer.Bytes)[..answer.Bytes]);
            buffer.Advance(answer.Bytes);
            _fetchedBytes += answer.Bytes;
            Write(output: null, latest: 0, limit: 0);
        }

        return hasMoved;
    }

    /// <summary>Writes records until one is later than a time, which then is the <see cref="Head"/>.</summary>
    /// <param name="output">Null to find the head only.</param>
    /// <param name="limit">The most records that the output may have afterwards.</param>
    public void Write(RecordOutput? output, long latest, long limit)
    {
        while (_open is not null || OpenNext())
        {
            var (header, start) = (_open!.Header, _position);
            var records = new RecordReader(
                header with
                {
                    RecordCount = header.RecordCount - _index,
                },
                _open.RecordBytes.Span[start..]
            );
            for (; records.MoveNext(); (_position, _index) = (start + records.Position, _index + 1))
            {
                var record = records.Current;
                if (record.Offset.Value < _low || record.Offset.Value >= high || !times.Contains(record.TimestampMs))
                {
                    continue;
                }

                _low = record.Offset.Value;
                if (output is null || record.TimestampMs > latest || output.Count == limit)
                {
                    Head = record.TimestampMs;
                    return;
                }

                output.Write(partition, record);
                _low++;
            }

            _open.Dispose();
            _open = null;
        }

        Head = null;
    }

    public void Dispose()
    {
        _open?.Dispose();
        while (_fetched.TryDequeue(out var buffer))
        {
            buffer.Dispose();
        }
    }

    private bool OpenNext()
    {
        while (!_batches.MoveNext())
        {
            if (_isInFirst)
            {
                using var done = _fetched.Dequeue();
                _fetchedBytes -= done.Length;
            }

            _isInFirst = _fetched.TryPeek(out var next);
            _batches = new RecordBatchReader(next?.WrittenMemory ?? default);
            if (!_isInFirst)
            {
                return false;
            }
        }

        (_open, _position, _index) = (OpenedBatch.Open(_batches.Current, _batches.Header, MaxOpenedBytes), 0, 0);
        LargestBatchBytes = Math.Max(LargestBatchBytes, _batches.Current.Length);
        return true;
    }
}
