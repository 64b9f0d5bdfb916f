using System.Collections.Concurrent;
using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.Storage.Recovery;

namespace FlyMQ.Storage.Settling;

/// <summary>
/// Begins and ends the store's checkpoints (<see cref="Checkpointer"/> writes them): settles everything before one, and afterwards frees the journal's files and deletes what retention gave up. Called by
/// the settler, but for <see cref="FlushOnce"/>.
/// </summary>
/// <param name="store">The store.</param>
/// <param name="logs">The logs of the store.</param>
/// <param name="queue">What has to be settled first.</param>
/// <param name="checkpointer">Writes the checkpoint.</param>
/// <param name="roomMaker">Deletes segments when the disk has no room for the checkpoint.</param>
internal sealed class Checkpoints(LogStore store, ConcurrentDictionary<TopicIdPartition, PartitionLog> logs, SettleQueue queue, Checkpointer checkpointer, RoomMaker roomMaker)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(1), RetryInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>A fast disk fills a quarter of the journal in less time than this, and replays it as fast. More checkpoints would only cost it throughput.</summary>
    private static readonly TimeSpan MinInterval = TimeSpan.FromMilliseconds(500);

    private (CheckpointRound Round, Task Flushed)? _underWay;
    private long _last = store.Time.GetTimestamp();
    private long? _failedAt;

    /// <summary>False while the store recovers: partitions have yet to read from deleted records how far their producers had come.</summary>
    public bool MayDropSegments { get; set; }

    public bool IsUnderWay => _underWay is not null;

    /// <summary>True when the flushing thread is done, and the checkpoint has to be ended.</summary>
    public bool IsFlushed => _underWay is { Round.IsFlushed: true };

    /// <summary>True when a checkpoint may begin. One that found no room is not repeated at once: whoever flushed it has just woken the settler.</summary>
    public bool MayStart => _underWay is null && (_failedAt is not { } failedAt || store.Time.GetElapsedTime(failedAt) >= RetryInterval);

    /// <summary>True when something has changed and the last checkpoint is old. It is old sooner if a start after a crash would have much to replay.</summary>
    public bool IsDue => checkpointer.HasWork && store.Time.GetElapsedTime(_last) > (store.Journal.IsLongToReplay ? MinInterval : Interval);

    /// <summary>The first of a checkpoint's three steps; <see cref="FlushOnce"/> and <see cref="EndOnce"/> follow, with anything in between.</summary>
    /// <param name="flush">Runs the second step on another thread; null when the caller takes it.</param>
    /// <param name="pace">Slows the settling down. Null for full speed.</param>
    /// <returns>False when one is under way already, or nothing can be written.</returns>
    public bool BeginOnce(Func<Action, Task>? flush = null, SettlePace? pace = null)
    {
        if (_underWay is not null || Begin(whole: false, withIndexes: false, pace) is not { } round)
        {
            return false;
        }

        _underWay = (round, flush is null ? Task.CompletedTask : flush(() => checkpointer.Flush(round)));
        return true;
    }

    /// <summary>The second step, taken beside the settler.</summary>
    public void FlushOnce()
    {
        if (_underWay is { } underWay)
        {
            checkpointer.Flush(underWay.Round);
        }
    }

    /// <summary>The third step.</summary>
    public void EndOnce()
    {
        if (_underWay is { } underWay)
        {
            underWay.Flushed.GetAwaiter().GetResult();
            _underWay = null;
            _failedAt = End(underWay.Round) ? null : store.Time.GetTimestamp();
        }
    }

    /// <summary>All three steps at once.</summary>
    /// <param name="whole">Writes nothing when something has to stay in memory for want of room.</param>
    /// <param name="withIndexes">Writes the indexes whatever they hold, so that the next start has nothing to build.</param>
    /// <returns>False when not everything is covered; then it is tried again, or the store has failed.</returns>
    public bool TryWrite(bool whole = false, bool withIndexes = false)
    {
        EndOnce();
        if (Begin(whole, withIndexes) is not { } round)
        {
            return false;
        }

        checkpointer.Flush(round);
        return End(round);
    }

    /// <summary>Says on disk that everything up to a journal record is in segments, where the caller knows that it is.</summary>
    /// <param name="covered">The journal record.</param>
    /// <param name="generation">The journal file that a replay begins with.</param>
    /// <returns>True when the checkpoint is on disk.</returns>
    public bool Write(long covered, long generation)
    {
        var round = checkpointer.Begin(covered, generation, withIndexes: false);
        checkpointer.Flush(round);
        return Took(round);
    }

    private CheckpointRound? Begin(bool whole, bool withIndexes, SettlePace? pace = null)
    {
        if (store.Failure is not null)
        {
            return null;
        }

        TakeInlineSnapshots();
        // Every record up to this sequence is in its log's tail already: PartitionLog.OnRoundFlushed waits for an append that is under way, and the journal raises
        // the sequence after it has told each log.
        var covered = store.Journal.FlushedSequence;
        foreach (var log in logs.Values)
        {
            log.Settled.KeepProducersOfDropped();
            // Not by the queue alone: a thread that has flushed the log may be about to put it there.
            checkpointer.Add(log);
            queue.Add(log);
        }

        queue.SettleOnce(pace);
        if (store.Failure is not null || (queue.IsStalled && whole))
        {
            return null;
        }

        // While batches are left in memory all of the journal's files are needed. The settled part can be recorded all the same: retention waits for it.
        return queue.IsStalled
            ? checkpointer.BeginPart(withIndexes)
            : checkpointer.Begin(covered, store.Journal.OldestGenerationAfter(covered), withIndexes) with { IsJournalBegun = store.Journal.IsOnDisk(covered) };
    }

    // Each log is offered the free room and that of its own snapshot. A partition that needs more takes snapshot files sooner.
    private void TakeInlineSnapshots()
    {
        var all = logs.Values;
        var room = InlineSnapshot.MaxBytesOfAll(store.Space.FreeBytes()) - all.Sum(log => (long)log.Snapshots.Inline.CheckpointBytes);
        foreach (var log in all)
        {
            var inline = log.Snapshots.Inline;
            room += inline.CheckpointBytes;
            log.Settled.TakeInlineSnapshot(InlineSnapshot.MaxEntriesIn(room));
            room -= inline.CheckpointBytes;
        }
    }

    private bool End(CheckpointRound round)
    {
        if (!Took(round))
        {
            return false;
        }

        _last = store.Time.GetTimestamp();
        if (round.IsWhole)
        {
            store.Journal.Recycle(round.Generation);
            queue.SayGoesOn();
        }

        return round.IsWhole;
    }

    // True when the checkpoint is on disk.
    private bool Took(CheckpointRound round)
    {
        foreach (var (log, segment) in checkpointer.End(round, MayDropSegments))
        {
            store.DeleteSegment(log, segment);
        }

        if (MayDropSegments && round.Failure is null)
        {
            roomMaker.Checkpointed();
        }
        else if (MayDropSegments && round.Failure is StorageFullException)
        {
            roomMaker.DeleteSegments();
        }

        switch (round.Failure)
        {
            case null:
                return true;
            case StorageShortageException shortage:
                queue.SayStalled(shortage);
                return false;
            default:
                store.Fail(round.Failure, $"A checkpoint failed ({round.Failure.Message}). What was acknowledged is in the journal; the broker takes no more writes until it is restarted.");
                return false;
        }
    }
}
