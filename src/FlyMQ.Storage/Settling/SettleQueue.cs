using System.Collections.Concurrent;
using FlyMQ.Base.Files;
using FlyMQ.Records;

namespace FlyMQ.Storage.Settling;

/// <summary>
/// The logs that have something to settle, and those whose records have to be counted. Any thread adds to them. The settler works through them, and gives file handles back when others need some.
/// </summary>
/// <param name="store">The store.</param>
/// <param name="logs">The logs of the store.</param>
/// <param name="checkpointer">Learns which logs have changed.</param>
internal sealed class SettleQueue(LogStore store, ConcurrentDictionary<TopicIdPartition, PartitionLog> logs, Checkpointer checkpointer)
{
    public const int CountedAtOnce = 1024;
    private const int HandlesGiven = 16;

    private readonly ConcurrentQueue<PartitionLog> _toSettle = new();
    private readonly ConcurrentQueue<PartitionLog> _toCount = new();
    private volatile bool _handleWanted;
    private volatile bool _lacksRoom;
    private volatile bool _isSettling;
    private IEnumerator<KeyValuePair<TopicIdPartition, PartitionLog>>? _nextIndexes;
    private bool _saidStalled;

    public bool IsEmpty => _toSettle.IsEmpty;

    public int Count => _toSettle.Count;

    /// <summary>True during <see cref="SettleOnce"/>. Any thread.</summary>
    public bool IsSettling => _isSettling;

    /// <summary>True when the last try had to leave batches in memory: there was no room on the disk, or no file handle. Settler.</summary>
    public bool IsStalled { get; private set; }

    /// <summary>True while segments cannot be written for lack of room.</summary>
    public bool LacksRoom => _lacksRoom;

    /// <summary>The part of <see cref="Journal.Journal.WrittenBytes"/> that is in segments for sure. Settler.</summary>
    public long SettledJournalBytes { get; private set; }

    public void Add(PartitionLog log)
    {
        if (log.Settled.TryQueue())
        {
            _toSettle.Enqueue(log);
        }
    }

    public void AddToCount(PartitionLog log)
    {
        if (log.State.Records.TryQueue())
        {
            _toCount.Enqueue(log);
        }
    }

    /// <summary>Moves everything flushed into segments.</summary>
    /// <param name="pace">Slows the writes down. Null for full speed.</param>
    /// <returns>False when there was nothing to do.</returns>
    public bool SettleOnce(SettlePace? pace = null)
    {
        _isSettling = true;
        try
        {
            return SettleQueued(pace);
        }
        finally
        {
            _isSettling = false;
        }
    }

    private bool SettleQueued(SettlePace? pace)
    {
        var any = false;
        IsStalled = false;
        GiveHandles();
        if (!TryMoveIndexesToFiles())
        {
            return any;
        }

        // There is no journal yet while the old one is replayed.
        var written = store.Journal?.WrittenBytes ?? 0;
        var left = _toSettle.Count;
        // A connection may take the handle that was just freed, so allow some more retries.
        var retries = left + HandlesGiven;
        for (; left > 0 && _toSettle.TryDequeue(out var log); left--)
        {
            any = true;
            store.Stepped();
            log.Settled.Dequeued();
            if (!log.IsIn(logs) || log.IsFrozen)
            {
                continue;
            }

            try
            {
                checkpointer.Add(log);
                if (store.Journal?.MayKeep == true)
                {
                    log.FindFileSystem();
                }

                log.Settled.Settle(store.CacheBypass.Suits(log.Settled.SegmentsReadAt), pace);
            }
            catch (StorageShortageException e)
            {
                // In the queue for sure: its flag may be set by a writer who has not put it there yet. Twice does no harm.
                log.Settled.TryQueue();
                _toSettle.Enqueue(log);
                if (retries-- > 0 && GiveHandles())
                {
                    // Up to this log, whatever came in before it. The loop counts one down.
                    left = _toSettle.Count + 1;
                    continue;
                }

                Stall(e);
                return any;
            }
            catch (IOException e)
            {
                log.Fence($"A segment or a snapshot could not be written ({e.Message}); what was acknowledged is in the journal and comes back with a restart.");
                store.Fail(e, $"Settling {log.Folder} failed ({e.Message}); the broker takes no more writes until it is restarted.");
                return any;
            }
        }

        (_lacksRoom, SettledJournalBytes) = (false, written);
        return any;
    }

    /// <summary>
    /// Reads some headers of one log whose records could not be counted as they came. Few at a time, for nothing waits for the number and producers may wait for the settler.
    /// </summary>
    /// <param name="batches">How many headers at most.</param>
    /// <returns>False when every log is counted.</returns>
    public bool CountOnce(int batches = CountedAtOnce)
    {
        if (!_toCount.TryDequeue(out var log))
        {
            return false;
        }

        log.State.Records.Dequeued();
        if (log.IsIn(logs))
        {
            // Kept by the next checkpoint.
            checkpointer.Add(log);
            if (!log.IsFrozen && log.State.Records.ReadHeaders(batches))
            {
                AddToCount(log);
            }
        }

        return !_toCount.IsEmpty;
    }

    /// <summary>Says that something could not be written. Once, until it goes on: it is tried twice a second.</summary>
    public void SayStalled(StorageShortageException cause)
    {
        if (!_saidStalled)
        {
            _saidStalled = true;
            store.Events.SettlingStalled(cause.Message);
        }
    }

    /// <summary>Everything was written.</summary>
    public void SayGoesOn()
    {
        if (_saidStalled)
        {
            _saidStalled = false;
            store.Events.SettlingGoesOn();
        }
    }

    /// <summary>Any thread, when no file could be opened.</summary>
    /// <returns>False when only the settler can help, by flushing a file before it closes it.</returns>
    public bool SpareHandle()
    {
        if (store.LogFiles.CloseOne(mayFlush: false))
        {
            return true;
        }

        _handleWanted = true;
        return false;
    }

    private void Stall(StorageShortageException cause)
    {
        IsStalled = true;
        _lacksRoom = cause is StorageFullException;
        SayStalled(cause);
    }

    // Each settled batch may add to the indexes in memory. Past their limit some go to their files, log by log, and nothing is settled before that.
    private bool TryMoveIndexesToFiles()
    {
        if (!store.Indexes.IsOver)
        {
            return true;
        }

        try
        {
            // Each log once at most. Indexes that a checkpoint is saving, and those of damaged logs, stay.
            for (var left = logs.Count + 1; left > 0 && store.Indexes.IsOver; left--)
            {
                if (_nextIndexes?.MoveNext() != true)
                {
                    _nextIndexes = logs.GetEnumerator();
                }
                else if (_nextIndexes.Current.Value is { IsFrozen: false } log && log.IsIn(logs))
                {
                    log.Settled.MoveIndexesToFiles();
                }
            }

            return true;
        }
        catch (StorageShortageException e)
        {
            Stall(e);
        }
        catch (IOException e)
        {
            store.Fail(e, $"An index could not be written ({e.Message}); the broker takes no more writes until it is restarted.");
        }

        return false;
    }

    // Every open log file has unflushed writes, otherwise SpareHandle could have closed one. So flush some here and close them.
    private bool GiveHandles()
    {
        var given = 0;
        if (!_handleWanted)
        {
            return false;
        }

        _handleWanted = false;
        try
        {
            while (given < HandlesGiven && store.LogFiles.CloseOne(mayFlush: true))
            {
                given++;
            }
        }
        catch (IOException e)
        {
            store.Fail(e, $"A segment could not be flushed ({e.Message}). What was acknowledged is in the journal; the broker takes no more writes until it is restarted.");
        }

        return given > 0 && store.Failure is null;
    }
}
