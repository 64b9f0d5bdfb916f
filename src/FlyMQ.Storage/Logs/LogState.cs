using FlyMQ.Records;
using FlyMQ.Storage.Compaction;
using FlyMQ.Storage.Journal;
using FlyMQ.Storage.Kept;
using FlyMQ.Storage.Recovery;
using FlyMQ.Storage.Segments;
using FlyMQ.Storage.Settling;

namespace FlyMQ.Storage.Logs;

/// <summary>What a log's writer, its readers and the settler share: the segments, the tail, the leader epochs, and the offsets that divide them.</summary>
/// <remarks>
/// The gate guards all of it, and is held for work in memory only. Offsets and sizes may be read without it. The settler reads the segments without it, because nobody else changes the list.
/// </remarks>
public sealed class LogState
{
    private readonly SmallSegments _smallSegments;
    private Segment[] _segments = [];
    private long _start;
    private long _givenUpBelow;
    private long _end;
    private long _flushed;
    private long _highWatermark;
    private long _tailStart;
    private long _sizeInBytes;
    private long _tailBytes;
    private int _pins;

    /// <param name="id">The log.</param>
    /// <param name="smallSegments">Counts the segments of the store.</param>
    /// <param name="queueToCount">Called when records have to be counted by reading headers.</param>
    public LogState(TopicIdPartition id, SmallSegments smallSegments, Action queueToCount)
    {
        _smallSegments = smallSegments;
        Tail = new Tail(smallSegments);
        NextSegment = new NextSegment(id);
        Records = new RecordTally(this, queueToCount);
    }

    public Lock Gate { get; } = new();

    /// <summary>In the order of their offsets. The array never changes: <see cref="ReplaceSegments"/> makes another.</summary>
    public Segment[] Segments => Volatile.Read(ref _segments);

    public Tail Tail { get; }

    public LeaderEpochs Epochs { get; } = new();

    /// <summary>The segment that new batches belong to, and when the next one begins.</summary>
    public NextSegment NextSegment { get; }

    public RecordTally Records { get; }

    public CleanerState Cleaner { get; } = new();

    /// <summary>The log has left the store. Its files may have another name, or none.</summary>
    public bool IsDeleted { get; set; }

    /// <summary>Under the gate. True between <see cref="PinSegments"/> and <see cref="UnpinSegments"/>.</summary>
    public bool AreSegmentsPinned => _pins > 0;

    public Offset StartOffset
    {
        get => new(Volatile.Read(ref _start));
        set => Volatile.Write(ref _start, value.Value);
    }

    /// <summary>The start offset that the next checkpoint will have: records below are given up (<see cref="GiveUpBelow"/>).</summary>
    public Offset NextStart => new(Math.Max(Volatile.Read(ref _start), Volatile.Read(ref _givenUpBelow)));

    public Offset EndOffset
    {
        get => new(Volatile.Read(ref _end));
        set => Volatile.Write(ref _end, value.Value);
    }

    /// <summary>Raised by the journal's writer, which holds the lock of appends and not the gate.</summary>
    public Offset FlushedOffset
    {
        get => new(Volatile.Read(ref _flushed));
        set => Volatile.Write(ref _flushed, value.Value);
    }

    /// <summary>The end of the segments.</summary>
    public Offset TailStartOffset
    {
        get => new(Volatile.Read(ref _tailStart));
        set => Volatile.Write(ref _tailStart, value.Value);
    }

    /// <summary>Set by the partition, without the gate.</summary>
    public Offset HighWatermark
    {
        get => new(Volatile.Read(ref _highWatermark));
        set => Volatile.Write(ref _highWatermark, value.Value);
    }

    /// <summary>Bytes of all batches, in segments and in the tail.</summary>
    public long SizeInBytes
    {
        get => Volatile.Read(ref _sizeInBytes);
        set => Volatile.Write(ref _sizeInBytes, value);
    }

    /// <summary>Bytes in memory that are in no segment yet.</summary>
    public long TailBytes
    {
        get => Volatile.Read(ref _tailBytes);
        set => Volatile.Write(ref _tailBytes, value);
    }

    /// <summary>Bytes of all batches that were appended since the store was opened.</summary>
    public long BytesAppended { get; set; }

    /// <summary>At start. Takes over what recovery found in the log's folder, up to where the checkpoint says that the log ends.</summary>
    public void Restore(Segment[] segments, in LogCheckpoint checkpoint, byte[]? epochs)
    {
        ReplaceSegments(0, 0, segments);
        StartOffset = Offset.Max(checkpoint.StartOffset, segments.Length > 0 ? segments[0].BaseOffset : Offset.Zero);
        GiveUpBelow(StartOffset);
        EndOffset = FlushedOffset = TailStartOffset = checkpoint.RecoveryPoint;
        HighWatermark = Offset.Min(checkpoint.HighWatermark, EndOffset);
        Records.Restore(checkpoint.Notes);
        Cleaner.Progress = checkpoint.Cleaner ?? CleanerProgress.None;
        Cleaner.Checkpointed(checkpoint.StartOffset, checkpoint.SegmentBase, Offset.Zero);
        var last = segments.Length > 0 ? segments[^1] : null;
        NextSegment.Restore(last?.BaseOffset ?? EndOffset, last?.Size ?? 0, checkpoint.SegmentFirstTimestampMs);
        last?.FirstTimestampMs = checkpoint.SegmentFirstTimestampMs;
        if (epochs is not null)
        {
            Epochs.TryDecode(epochs);
            Epochs.TruncateTo(EndOffset);
        }
    }

    /// <summary>Allocates what the next <see cref="Append"/> needs, while a lack of memory can still fail that append alone. Under the lock of appends.</summary>
    public void MakeRoomInTail()
    {
        // Only appends fill the tail, so the gate is not needed to see that there is room.
        if (Tail.IsFull)
        {
            lock (Gate)
            {
                Tail.MakeRoom();
            }
        }
    }

    /// <summary>Adds a batch to the tail.</summary>
    /// <param name="chunk">Retained for the batch by the caller.</param>
    /// <param name="position">The position of the batch in the chunk.</param>
    /// <param name="header">The header of the batch as the client sent it.</param>
    /// <param name="baseOffset">The offset of the batch.</param>
    /// <param name="next">The offset after the batch.</param>
    /// <param name="leaderEpoch">The epoch of the leader that appends it.</param>
    /// <param name="appendedMs">The time of the append, ms since 1970.</param>
    /// <param name="config">The limits of segments.</param>
    /// <param name="kept">The place where the batch stays, if it is kept.</param>
    /// <returns>True when the batch begins a segment.</returns>
    public bool Append(Chunk chunk, int position, in RecordBatchHeader header, Offset baseOffset, Offset next, LeaderEpoch leaderEpoch, long appendedMs, LogConfig config, KeptPlace kept = default)
    {
        var size = header.SizeInBytes;
        // Records without a timestamp are as old as their append.
        var timestampMs = header.MaxTimestamp >= 0 ? header.MaxTimestamp : appendedMs;
        var records = RecordCount.Of(header);
        lock (Gate)
        {
            var onlyBySize = !_smallSegments.MayBegin(_segments.Length, Tail.StartsSegment);
            var starts = (_segments.Length == 0 && Tail.Count == 0) || NextSegment.IsDue(config, size, next, timestampMs, onlyBySize);
            if (starts)
            {
                NextSegment.Begin(NextSegment.BaseAfter(EndOffset, baseOffset));
            }

            // A copied batch may have lost records to the other log's cleaner.
            var isThinned = header.RecordCount < next - baseOffset;
            if (baseOffset > EndOffset || isThinned)
            {
                Cleaner.Progress = Cleaner.Progress with { GapsBelow = Offset.Max(Cleaner.Progress.GapsBelow, isThinned ? next : baseOffset) };
            }

            NextSegment.Add(size, timestampMs);
            SizeInBytes += size;
            TailBytes += size;
            Records.Add(records, baseOffset, next);
            Epochs.Note(leaderEpoch, baseOffset);
            // Nothing may throw once the tail has the chunk.
            Tail.Add(new TailBatch(chunk, position, size, baseOffset, next, header.MaxTimestamp, appendedMs, leaderEpoch, starts, records, BytesAppended, kept));
            BytesAppended += size;
            EndOffset = next;
            return starts;
        }
    }

    /// <summary>Under the gate. Every change of the list of segments is made here: segments, bytes and records are counted with it.</summary>
    /// <param name="first">The index of the first segment to replace.</param>
    /// <param name="count">The number of segments to replace.</param>
    /// <param name="by">The segments that take their place.</param>
    /// <returns>The segments that are no longer in the list.</returns>
    public Segment[] ReplaceSegments(int first, int count, params ReadOnlySpan<Segment> by)
    {
        var before = _segments;
        var replaced = before[first..(first + count)];
        Volatile.Write(ref _segments, [.. before.AsSpan(0, first), .. by, .. before.AsSpan(first + count)]);
        var (bytes, records) = (0L, 0L);
        foreach (var segment in by)
        {
            bytes += segment.Size;
            records += segment.Records.Value;
        }

        foreach (var segment in replaced)
        {
            bytes -= segment.Size;
            records -= segment.Records.Value;
        }

        SizeInBytes += bytes;
        Records.Change(records);
        _smallSegments.Add(by.Length - count);
        return replaced;
    }

    /// <summary>Under the gate. Records below an offset are to be deleted. The log starts there once a checkpoint says so.</summary>
    public void GiveUpBelow(Offset start) => Volatile.Write(ref _givenUpBelow, Math.Max(_givenUpBelow, start.Value));

    /// <summary>Keeps the segments below the start offset in the log, for a reader that must not miss a batch. The start offset may still rise.</summary>
    /// <returns>The base offset of the oldest segment, or else of the tail. The end offset if the log has neither.</returns>
    public Offset PinSegments()
    {
        lock (Gate)
        {
            _pins++;
            return _segments.Length > 0 ? _segments[0].BaseOffset : Tail.Count > 0 ? Tail[0].BaseOffset : EndOffset;
        }
    }

    /// <summary>Releases a pin. Once no pin is left, the next checkpoint or retention pass deletes the segments below the start offset.</summary>
    public void UnpinSegments()
    {
        lock (Gate)
        {
            _pins--;
        }
    }

    /// <summary>Gives back the memory of all batches in the tail. Under the gate.</summary>
    public void ReleaseTail()
    {
        while (Tail.Count > 0)
        {
            Tail.RemoveLast().Chunk.Release();
        }
    }

    /// <summary>
    /// Holds the part of the log with the first batch that reaches beyond an offset, for as long as a reader needs it. One look under the gate says where that batch
    /// lies at this moment.
    /// </summary>
    /// <param name="offset">May lie below the start: batches that are deleted and still there are held like others.</param>
    /// <param name="sinceMs">Batches of the tail that are older are passed over; segments are not, for their times may have to be read.</param>
    /// <returns>Null after the last batch.</returns>
    public LogPart? Hold(Offset offset, long sinceMs = long.MinValue)
    {
        lock (Gate)
        {
            if (IsDeleted)
            {
                return null;
            }

            if (offset >= TailStartOffset || _segments.Length == 0)
            {
                return HoldTail(offset, sinceMs);
            }

            return TryRetainSegmentOf(offset, out var segment, out var end) ? new LogPart(segment, end, mayGrow: segment == _segments[^1]) : null;
        }
    }

    /// <summary>Under the gate. The segment to look for an offset in, and where it ends. A log may begin with offsets that have no record: then it is the first one.</summary>
    public bool TryRetainSegmentOf(Offset offset, out Segment segment, out Offset end)
    {
        var index = Math.Max(0, IndexOfSegment(offset));
        if (index >= _segments.Length || !_segments[index].TryRetain())
        {
            (segment, end) = (null!, offset);
            return false;
        }

        (segment, end) = (_segments[index], EndOf(index));
        return true;
    }

    /// <summary>The last segment that begins at or below an offset; −1 when all begin above it.</summary>
    public int IndexOfSegment(Offset offset)
    {
        int low = 0, high = _segments.Length;
        while (low < high)
        {
            var middle = (low + high) >>> 1;
            if (_segments[middle].BaseOffset <= offset)
            {
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }

        return low - 1;
    }

    /// <summary>The offset at which a segment ends.</summary>
    public Offset EndOf(int segment) => segment + 1 < _segments.Length ? _segments[segment + 1].BaseOffset : TailStartOffset;

    /// <summary>The number of segments that lie wholly below an offset. The last one never counts, because new batches go there.</summary>
    public int SegmentsBelow(Offset start)
    {
        var count = 0;
        while (count + 1 < _segments.Length && _segments[count + 1].BaseOffset <= start)
        {
            count++;
        }

        return count;
    }

    private LogPart? HoldTail(Offset offset, long sinceMs)
    {
        for (var i = Tail.IndexOf(offset); i < Tail.Count; i++)
        {
            if (Tail[i].MaxTimestampMs >= sinceMs)
            {
                Tail[i].Chunk.Retain();
                return new LogPart(Tail[i]);
            }
        }

        return null;
    }
}
