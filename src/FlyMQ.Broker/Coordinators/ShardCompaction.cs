using FlyMQ.Coordination;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Broker.Coordinators;

/// <summary>
/// Keeps a shard's log from growing without end. When the log is much larger than what the shard holds, the shard's records are appended once more, and then the log starts later.
/// Touched by the shard's owner only.
/// </summary>
/// <remarks>
/// A crash loses nothing. Until the log starts later it has the old records too, and both together say the same. A record is appended again only while the shard still holds it, so no old value
/// follows a newer one or a deletion.
/// </remarks>
internal sealed class ShardCompaction(ShardLog log, CoordinatorEvents events)
{
    /// <summary>How many times larger than its shard's records a log may be, and how large at least. It is loaded in less than a second then.</summary>
    private const int Excess = 4, MinBytes = 32 << 20;

    /// <summary>The limits while the disk is full. With the usual ones, the logs would use up its reserve before they are compacted.</summary>
    private const int EarlyExcess = 2, EarlyBytes = 1 << 20;

    /// <summary>While the reserve is at risk, a shard with more bytes of records copies nothing. Its copies could take the room that a start needs.</summary>
    private const int SmallShardBytes = 256 << 10;

    /// <summary>A shard that has given back this much memory, and a third of what it had, is compacted too. Other shards may take that memory, but a load would need it again.</summary>
    private const int FreedBytes = 8 << 20;

    /// <summary>The bytes that are appended at once: half a millisecond's work, about.</summary>
    private const int PieceBytes = 64 << 10;

    /// <summary>The bytes that may wait for the settler, because they take memory that producers need.</summary>
    private const int UnsettledBytes = 1 << 20;

    private readonly Queue<string> _entries = new();
    private readonly Queue<CoordinatorRecord> _records = new();
    private Task<ErrorCode> _deletion = Task.FromResult(ErrorCode.None);
    private State _state;
    private long _bytesAfterLast;
    private bool _hasFailed;

    private enum State
    {
        Idle,

        /// <summary>Records are left to append again.</summary>
        Appending,

        /// <summary>All records are appended, and may not be in segments yet.</summary>
        Settling,

        /// <summary>The start of the log is being moved.</summary>
        Deleting,
    }

    /// <summary>The log's end, size and peak of memory when the compaction began. Everything before that end is deleted.</summary>
    private (Offset End, long Bytes, long PeakMemoryBytes) _old;

    /// <summary>The log's end after the last record that was appended again or left out, and the bytes that were appended again and may not be in a segment yet.</summary>
    private (Offset End, long Bytes) _unsettled;

    public enum Progress
    {
        /// <summary>There is nothing to do.</summary>
        None,

        /// <summary>There is more to do at once.</summary>
        GoesOn,

        /// <summary>The storage has to do something first.</summary>
        Waits,
    }

    /// <summary>After <see cref="Progress.Waits"/>: true if the compaction waits for the settler, false if for the deletion.</summary>
    public bool WaitsForSettler => _state != State.Deleting;

    /// <summary>Begins a compaction if it is time for one, and does a small part of it.</summary>
    /// <param name="shard">The shard.</param>
    /// <param name="needsRoom">The disk has only its reserve left.</param>
    /// <param name="isReserveAtRisk">See <see cref="Storage.ITailMemory.IsReserveAtRisk"/>.</param>
    public Progress Step(ICoordinatorShard shard, bool needsRoom = false, bool isReserveAtRisk = false)
    {
        log.PeakMemoryBytes = Math.Max(log.PeakMemoryBytes, shard.MemoryBytes);
        var mayCopy = !isReserveAtRisk || shard.RecordBytes <= SmallShardBytes;
        if (_state == State.Idle)
        {
            var isLong = IsLong(shard, MinBytes, Excess) || (needsRoom && IsLong(shard, EarlyBytes, EarlyExcess));
            var hasShrunk = !_hasFailed && log.PeakMemoryBytes - shard.MemoryBytes > Math.Max(FreedBytes, shard.MemoryBytes / 2);
            if (!(isLong || hasShrunk) || log.HasUnread || !mayCopy)
            {
                return Progress.None;
            }

            Begin(shard);
            // All at once: a marker that came first would commit records which only the old part of the log has.
            if (Append([.. shard.PendingRecords]) is var error and not ErrorCode.None)
            {
                return End(error);
            }
        }

        return _state switch
        {
            State.Appending => mayCopy ? AppendMore(shard) : Progress.Waits,
            State.Settling => DeleteOnceSettled(),
            _ => _deletion.IsCompleted ? End(_deletion.Result) : Progress.Waits,
        };
    }

    /// <summary>Lets a shard that has shrunk try again after a failed compaction. Its log may never grow enough for the next one.</summary>
    public void AllowRetry() => _hasFailed = false;

    /// <summary>Gives up what is under way. The log's start does not move any more when this returns, so the log can be loaded.</summary>
    /// <param name="closing">Cancelled when nobody will load the log. On a full disk the deletion may take hours, and goes on by itself.</param>
    public async ValueTask StopAsync(CancellationToken closing)
    {
        if (!_deletion.IsCompleted)
        {
            await ((Task)_deletion).WaitAsync(closing).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        Reset();
        (_bytesAfterLast, _hasFailed) = (0, false);
    }

    private bool IsLong(ICoordinatorShard shard, int grownBytes, int excess) => log.Bytes >= _bytesAfterLast + grownBytes && log.Bytes >= excess * shard.RecordBytes;

    private void Begin(ICoordinatorShard shard)
    {
        // The disk gets back whole segments only, so the copies must not share one with the old records.
        log.EndSegment();
        _state = State.Appending;
        _old = (log.Required, log.Bytes, log.PeakMemoryBytes);
        _unsettled = (log.Required, 0);
        log.PeakMemoryBytes = shard.MemoryBytes;
        foreach (var entry in shard.Entries)
        {
            _entries.Enqueue(entry);
        }
    }

    private List<CoordinatorRecord> NextPiece(ICoordinatorShard shard)
    {
        var (piece, bytes) = (new List<CoordinatorRecord>(), 0L);
        while (bytes < PieceBytes)
        {
            if (_records.TryDequeue(out var record))
            {
                if (shard.Holds(record))
                {
                    piece.Add(record);
                    bytes += record.Bytes;
                }
            }
            else if (_entries.TryDequeue(out var entry))
            {
                foreach (var ofEntry in shard.RecordsOf(entry))
                {
                    _records.Enqueue(ofEntry);
                }
            }
            else
            {
                break;
            }
        }

        return piece;
    }

    private Progress AppendMore(ICoordinatorShard shard)
    {
        if (_unsettled.Bytes >= UnsettledBytes && !IsSettled())
        {
            return Progress.Waits;
        }

        var piece = NextPiece(shard);
        if (Append(piece) is var error and not ErrorCode.None)
        {
            return End(error);
        }

        _state = piece.Count == 0 ? State.Settling : State.Appending;
        return Progress.GoesOn;
    }

    private ErrorCode Append(List<CoordinatorRecord> piece)
    {
        var before = log.Bytes;
        foreach (var batch in piece.Count == 0 ? [] : log.Encode(piece, maySplit: true))
        {
            if (log.Append(batch, AppendOrigin.Compaction) is var error and not ErrorCode.None)
            {
                return error;
            }
        }

        // What replaced the records that were left out has to outlive a crash as well.
        _unsettled = (log.Required, _unsettled.Bytes + log.Bytes - before);
        return ErrorCode.None;
    }

    private Progress DeleteOnceSettled()
    {
        // A record that is only in the journal may not be flushed yet (storage.sync). A checkpoint that has the new start offset has flushed the segments.
        if (IsSettled())
        {
            _deletion = log.DeleteBelowAsync(_old.End);
            _state = State.Deleting;
        }

        return Progress.Waits;
    }

    private bool IsSettled()
    {
        if (!log.IsSettled(_unsettled.End))
        {
            return false;
        }

        _unsettled.Bytes = 0;
        return true;
    }

    private Progress End(ErrorCode error)
    {
        if (error == ErrorCode.None)
        {
            log.Bytes -= _old.Bytes;
            events.Compacted(log.Topic, log.Partition, _old.Bytes, log.Bytes);
        }
        else
        {
            log.PeakMemoryBytes = Math.Max(log.PeakMemoryBytes, _old.PeakMemoryBytes);
            events.NotCompacted(log.Topic, log.Partition, error);
        }

        Reset();
        _hasFailed = error != ErrorCode.None;
        _bytesAfterLast = log.Bytes;
        return Progress.None;
    }

    private void Reset()
    {
        _entries.Clear();
        _records.Clear();
        _entries.ShrinkIfSparse();
        _records.ShrinkIfSparse();
        _state = State.Idle;
    }
}
