using System.Buffers;
using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.Storage.Segments;

namespace FlyMQ.Storage.Compaction;

/// <summary>
/// Writes a new segment and its indexes under temporary names. It writes nothing while the batches equal those of the
/// first old segment, because most passes leave most old segments as they are. The cleaner's thread owns it.
/// </summary>
/// <param name="first">The first of the segments that it replaces. The caller holds it while it adds its batches.</param>
/// <param name="number">The number of the swap.</param>
internal sealed class CleanedSegment(LogStore store, PartitionLog log, Segment first, long number, IoThrottle throttle)
    : IDisposable
{
    private const int PieceBytes = 1 << 20;

    /// <summary>More bytes on their way to the disk would make the journal's writes wait behind them.</summary>
    private const int WriteBackBytes = 8 << 20;

    private readonly int _indexIntervalBytes = log.Config.IndexIntervalBytes;
    private readonly PooledBuffer _unwritten = new();
    private readonly ArrayBufferWriter<byte> _offsetIndex = new();
    private readonly ArrayBufferWriter<byte> _timeIndex = new();
    private IFile? _file;
    private long _written;
    private long _awaited;
    private long _records;
    private long _lastIndexed;
    private long _indexedTimestampMs = -1;
    private TimeEntry _greatest = new(-1, 0);

    public SwapFile Swap { get; } = new(log.Files, number);

    public long Size { get; private set; }

    public bool IsChanged { get; private set; }

    /// <summary>True if it has a record or a marker.</summary>
    public bool HasRecords { get; private set; }

    /// <param name="batch">Empty if nothing is left of it.</param>
    /// <param name="isOriginal">The first old segment has the same bytes.</param>
    public void Add(ReadOnlySpan<byte> batch, bool isOriginal)
    {
        if (!isOriginal && !IsChanged)
        {
            CopyUnchanged();
        }

        if (!RecordBatchHeader.TryRead(batch, out var header))
        {
            return;
        }

        if (Size + batch.Length > int.MaxValue)
        {
            throw new IOException($"{first.LogPath} would grow beyond 2 GiB.");
        }

        Index(header);
        Size += batch.Length;
        HasRecords |= header.RecordCount > 0;
        _records += RecordCount.Of(header);
        if (IsChanged)
        {
            _unwritten.Write(batch);
            if (_unwritten.Length >= PieceBytes)
            {
                WriteOut();
            }
        }
    }

    /// <summary>Brings the files and their names to disk.</summary>
    /// <param name="old">The segments that it replaces.</param>
    /// <returns>The segment, which has no files until the swap.</returns>
    public Segment Finish(Segment[] old)
    {
        WriteOut();
        _file!.Flush();
        _file.Dispose();
        _file = null;
        IndexGreatest();
        WriteIndex(LogFileNames.OffsetIndex, _offsetIndex.WrittenSpan);
        WriteIndex(LogFileNames.TimeIndex, _timeIndex.WrittenSpan);
        Swap.Prepare(log.SegmentCount);
        var untimedAppendMs = old.Max(segment => segment.UntimedAppendMs);
        return new Segment(log.Files, first.BaseOffset, Size, entries: null)
        {
            Records = RecordCount.Of(_records),
            NotedMaxTimestampMs = _greatest.TimestampMs,
            // A segment without records still needs an age for retention.
            UntimedAppendMs =
                _greatest.TimestampMs >= 0
                    ? untimedAppendMs
                    : Math.Max(untimedAppendMs, old.Max(segment => segment.FindMaxTimestampMs())),
        };
    }

    public void Dispose()
    {
        _unwritten.Dispose();
        _file?.Dispose();
        if (IsChanged)
        {
            Swap.Dispose();
        }
    }

    private void CopyUnchanged()
    {
        IsChanged = true;
        _file = Swap.Create(LogFileNames.Log);
        if (!first.TryRetain())
        {
            throw new RecordsGoneException($"{first.LogPath} was deleted or cut off.");
        }

        try
        {
            while (_written < Size)
            {
                var bytes = (int)Math.Min(PieceBytes, Size - _written);
                if (first.Read(_unwritten.GetSpan(bytes)[..bytes], _written) < bytes)
                {
                    throw new DamagedLogException(first.LogPath, _written);
                }

                _unwritten.Advance(bytes);
                throttle.Spend(bytes);
                WriteOut();
            }
        }
        finally
        {
            first.Release();
        }
    }

    private void WriteOut()
    {
        var bytes = _unwritten.Length;
        if (bytes == 0)
        {
            return;
        }

        if (!store.Space.HasRoomToClean(bytes))
        {
            throw new StorageFullException("The disk has no room for a cleaned copy of a segment.");
        }

        _file!.Write(_unwritten.WrittenSpan, _written);
        _file.StartWriteBack(_written, bytes);
        _written += bytes;
        _unwritten.Clear();
        if (_written - WriteBackBytes - _awaited is > 0 and var due)
        {
            _file.AwaitWriteBack(_awaited, due);
            _awaited += due;
        }

        throttle.Spend(bytes);
    }

    private void Index(in RecordBatchHeader header)
    {
        var lastOffset = (int)(header.LastOffset - first.BaseOffset);
        if (header.MaxTimestamp > _greatest.TimestampMs)
        {
            _greatest = new TimeEntry(header.MaxTimestamp, lastOffset);
        }

        if (Size > 0 && Size - _lastIndexed >= _indexIntervalBytes)
        {
            _lastIndexed = Size;
            Append(_offsetIndex, new OffsetEntry(lastOffset, (int)Size));
            IndexGreatest();
        }
    }

    private void IndexGreatest()
    {
        if (_greatest.TimestampMs > _indexedTimestampMs)
        {
            _indexedTimestampMs = _greatest.TimestampMs;
            Append(_timeIndex, _greatest);
        }
    }

    private static void Append<T>(ArrayBufferWriter<byte> index, T entry)
        where T : struct, IIndexEntry<T>
    {
        entry.Write(index.GetSpan(T.Size));
        index.Advance(T.Size);
    }

    private void WriteIndex(string kind, ReadOnlySpan<byte> entries)
    {
        using var file = Swap.Create(kind);
        if (!entries.IsEmpty)
        {
            file.Write(entries, 0);
            file.Flush();
        }
    }
}
