using System.Collections.Concurrent;
using FlyMQ.Base.Clocks;
using FlyMQ.Base.Files;
using FlyMQ.Base.Threads;
using FlyMQ.Records;
using FlyMQ.Storage.Erasing;
using FlyMQ.Storage.Journal;
using FlyMQ.Storage.Segments;

namespace FlyMQ.Storage.Settling;

/// <summary>
/// The thread that moves batches from tails into segments. It also begins and ends checkpoints, applies retention, and runs deletions and truncations, so that only one thread changes segments. In
/// simulations there is no thread: the test calls each step.
/// </summary>
internal sealed class Settler : IDisposable
{
    /// <summary>The load is light while no more than this waits for the settler. Its pauses then take a fraction of a second.</summary>
    private const long LightBytes = 12 << 20;

    private static readonly TimeSpan TrimInterval = TimeSpan.FromSeconds(5), IdleFileInterval = TimeSpan.FromMinutes(5), LeftFolderInterval = TimeSpan.FromMinutes(1);

    /// <summary>How often retention runs while the disk is full. An operator who has deleted records waits for their room.</summary>
    private static readonly TimeSpan FullRetentionInterval = TimeSpan.FromSeconds(2);

    /// <summary>The time that the settler spends on queued work before it settles again. Thousands of deletions follow one another for seconds, and the tails would fill meanwhile.</summary>
    private static readonly TimeSpan WorkSlice = TimeSpan.FromMilliseconds(50);

    /// <summary>The longest time for which a turn is paced. Retention and the end of a checkpoint wait for the turn to end.</summary>
    private static readonly TimeSpan MaxPacedTurn = TimeSpan.FromSeconds(1);

    private readonly LogStore _store;
    private readonly ConcurrentDictionary<TopicIdPartition, PartitionLog> _logs;
    private readonly SettleQueue _queue;
    private readonly Checkpoints _checkpoints;
    private readonly Checkpointer _checkpointer;
    private readonly ConcurrentQueue<Action> _work = new();
    private readonly SemaphoreSlim _wake = new(0);
    private readonly ManualResetEventSlim _sleepEnds = new();
    private readonly ChunkPool _chunks;
    private readonly TimeSpan _retentionInterval;
    private readonly LogStoreOptions _options;
    private readonly SpaceWatch _space;
    private readonly HashSet<TopicIdPartition> _awaitBucket = [];
    private Job[] _jobs = [];
    private Task _preparing = Task.CompletedTask;
    private bool _checkpointWanted;
    private bool _followersAreDue;
    private int _hurries;
    private int _servedHurries;
    private long _turnBegan;
    private Thread? _thread;
    private volatile bool _stopping;

    /// <param name="store">The store.</param>
    /// <param name="logs">The logs of the store.</param>
    /// <param name="queue">What there is to settle and to count.</param>
    /// <param name="checkpoints">The store's checkpoints.</param>
    /// <param name="checkpointer">Learns which logs have changed.</param>
    /// <param name="chunks">Lets go of memory that nobody needs.</param>
    /// <param name="space">The free space of the disk.</param>
    /// <param name="options">The intervals.</param>
    public Settler(
        LogStore store, ConcurrentDictionary<TopicIdPartition, PartitionLog> logs, SettleQueue queue, Checkpoints checkpoints, Checkpointer checkpointer, ChunkPool chunks, SpaceWatch space,
        LogStoreOptions options)
    {
        (_store, _logs, _queue, _checkpoints, _checkpointer, _chunks, _options) = (store, logs, queue, checkpoints, checkpointer, chunks, options);
        _retentionInterval = TimeSpan.FromMilliseconds(Math.Min(options.RetentionCheckIntervalMs, int.MaxValue));
        _space = space;
        Pace = new SettlePace(() => store.Journal.WrittenBytes, () => store.Room.Pressure, () => IsPaced, () => _sleepEnds.Wait(1)) { IsLoadLight = () => IsLoadLight };
    }

    public bool IsRunning => _thread is not null;

    public SettlePace Pace { get; }

    private bool IsPaced => _store.Load.IsBusy() && !_stopping && _work.IsEmpty && !_store.Journal.IsOverLimit && _store.Time.GetElapsedTime(_turnBegan) < MaxPacedTurn;

    private bool IsLoadLight => !_store.Load.IsBusy() && !_store.Room.IsFilling && _store.Journal.WrittenBytes - _queue.SettledJournalBytes <= LightBytes && !IsAwaited;

    // Near the disk's reserve, producers need the look at the disk that follows each round.
    private bool IsAwaited => _stopping || !_work.IsEmpty || Volatile.Read(ref _hurries) != _servedHurries || _store.IsFull || _store.Journal.NeedsCheckpoint
        || _store.Journal.AppendedDiskBytes + (4 * LightBytes) > _space.MaxDiskBytes(LogConfig.Default, batchBytes: 0);

    private bool WantsCheckpoint => _store.Failure is null && _checkpoints.MayStart && (_checkpointWanted || _store.Journal.NeedsCheckpoint || _checkpoints.IsDue);

    /// <param name="runsLast">True if the thread should not interrupt others when it wakes.</param>
    public void Start(bool runsLast)
    {
        _jobs =
        [
            new Job(_store.Time, _retentionInterval, ExpireAll),
            new Job(_store.Time, FullRetentionInterval, ExpireIfFull),
            new Job(_store.Time, FullRetentionInterval, ExpireConfirmed),
            new Job(_store.Time, TrimInterval, _chunks.TrimUnused),
            new Job(_store.Time, IdleFileInterval, CloseIdleFilesOnce),
            new Job(_store.Time, LeftFolderInterval, _store.DeleteLeftFoldersOnce),
            new Job(_store.Time, Eraser.Interval, _store.Eraser.BeginInterval),
        ];
        _thread = new Thread(() => Run(runsLast)) { Name = "flymq-settler", IsBackground = true };
        _thread.Start();
    }

    /// <summary>Ends the thread, and the checkpoint that is under way.</summary>
    public void Stop()
    {
        _stopping = true;
        if (_thread is not null)
        {
            _sleepEnds.Set();
            Wake();
            _thread.Join();
            _thread = null;
        }

        _preparing.GetAwaiter().GetResult();
        _store.Eraser.Stop();
        _checkpoints.EndOnce();
    }

    public void Wake() => _wake.Release();

    /// <summary>Wakes the thread if nobody has yet. It may miss what was written just before: for work that can wait until its next turn.</summary>
    public void WakeOnce()
    {
        if (!_stopping && _wake.CurrentCount == 0)
        {
            _wake.Release();
        }
    }

    /// <summary>Wakes the thread for somebody who waits. It does not spread its writes out until it has finished a turn that began after this call.</summary>
    public void Hurry()
    {
        Interlocked.Increment(ref _hurries);
        WakeOnce();
    }

    /// <summary>Called when the tails are filling. During a round of settling that is no news, and a second round at once would write small pieces.</summary>
    public void WakeToSettle()
    {
        if (!_queue.IsSettling)
        {
            WakeOnce();
        }
    }

    /// <summary>Queues work for the settler's thread. Without that thread, runs it at once.</summary>
    public Task RunAsync(Action work)
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _work.Enqueue(() =>
        {
            try
            {
                work();
                done.SetResult();
            }
            catch (Exception e)
            {
                done.SetException(e);
            }
        });
        if (_thread is null)
        {
            RunWork();
        }
        else
        {
            Wake();
        }

        return done.Task;
    }

    /// <summary>Runs all work that <see cref="RunAsync"/> has queued.</summary>
    public void RunWork() => RunWork(TimeSpan.MaxValue);

    /// <summary>Closes the files of segments that nobody has used since the last time.</summary>
    public void CloseIdleFilesOnce()
    {
        foreach (var log in _logs.Values)
        {
            log.Settled.CloseIdleFiles();
        }
    }

    /// <summary>Any thread. The next turn frees what lies below the start offsets of followers, whenever retention is due.</summary>
    public void ExpireFollowersSoon() => Volatile.Write(ref _followersAreDue, true);

    /// <summary>Gives up segments that retention no longer keeps. The next checkpoint deletes them.</summary>
    /// <returns>How many.</returns>
    public int Expire(IReadOnlyCollection<PartitionLog> logs)
    {
        var nowMs = TimeOfDay.Of(_store.Time).EarliestMs;
        var expired = 0;
        foreach (var log in logs)
        {
            _store.Stepped();
            try
            {
                if (log.FenceReason is null && log.Settled.Expire(nowMs) is > 0 and var segments)
                {
                    expired += segments;
                    _checkpointer.Add(log);
                }

                if (log.FenceReason is null && log.Settled.AwaitsBucket)
                {
                    _awaitBucket.Add(log.Id);
                }
            }
            catch (StorageShortageException)
            {
                // The next run finds the expired segments again.
            }
            catch (DamagedLogException e)
            {
                log.Fence(e);
                _checkpointer.Add(log);
            }
            catch (IOException e)
            {
                log.Fence(e.Message);
            }
        }

        return expired;
    }

    public void Dispose()
    {
        _wake.Dispose();
        _sleepEnds.Dispose();
    }

    private void Run(bool runsLast)
    {
        if (runsLast)
        {
            SchedulerHints.RunLast();
        }

        while (!_stopping)
        {
            _store.Stepped();
            var isWoken = AwaitTurn();
            // Wake-ups that came together are one.
            while (_wake.CurrentCount > 0)
            {
                _wake.Wait(0);
            }

            try
            {
                var hurries = Volatile.Read(ref _hurries);
                NoteLoad(isWoken);
                TakeTurn();
                _servedHurries = hurries;
            }
            catch (StorageShortageException e)
            {
                _queue.SayStalled(e);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                _store.Fail(e, $"The storage failed ({e.Message}); the broker takes no more writes until it is restarted.");
            }
        }
    }

    // An idle settler keeps looking at its queue. Otherwise the records of several seconds would gather, and go to the disk in one burst.
    private bool AwaitTurn()
    {
        var interval = _options.SettleInterval;
        for (var waited = interval; !_wake.Wait(interval); waited += interval)
        {
            if (!_queue.IsEmpty || _store.Journal.IsHeld || waited >= _options.IdleInterval || waited >= _retentionInterval
                || waited.TotalMilliseconds >= _store.Cleaner.Options.BackoffMs)
            {
                return false;
            }
        }

        return true;
    }

    private void NoteLoad(bool isWoken)
    {
        var isFilling = _store.Room.IsFilling;
        if (isFilling)
        {
            _store.Load.NoteBusy();
        }

        // After another wake-up the queue may have had no time to fill.
        if (isFilling || !isWoken)
        {
            _store.Room.NoteUnsettled(_queue.Count);
        }
    }

    private void TakeTurn()
    {
        _turnBegan = _store.Time.GetTimestamp();
        if (_checkpoints.IsFlushed || (_checkpoints.IsUnderWay && _store.Journal.IsOverLimit))
        {
            // Past its limit the journal's files have to become free before more is settled: then producers wait for it.
            _checkpoints.EndOnce();
        }

        if (!_checkpoints.IsUnderWay)
        {
            // Others' work renames and cuts files. A checkpoint that is under way needs them as they are.
            RunWork(WorkSlice);
        }

        if (_store.Failure is null)
        {
            // A checkpoint begins by settling. A paced round before it would only let the journal grow.
            if (!IsPaced || !WantsCheckpoint)
            {
                _queue.SettleOnce(Pace);
            }

            _store.WatchSpaceOnce();
            _store.Collector.TakeTurn(_checkpointer.Generation);
            if (_store.LacksRoom)
            {
                // Producers that wait for memory are refused now.
                _store.Room.WakeAll();
            }

            _queue.CountOnce();
            PrepareJournal();
            _checkpointWanted |= !_checkpoints.IsUnderWay && _store.Eraser.TakeTurn();
        }
        else
        {
            // The health check asks for a restart once the disk has room.
            _space.LookOnce();
        }

        foreach (var job in _jobs)
        {
            job.RunIfDue();
        }

        if (Interlocked.Exchange(ref _followersAreDue, false) && _store.Failure is null)
        {
            _checkpointWanted |= Expire([.. _logs.Values.Where(log => !log.AppliesRetention)]) > 0;
        }

        _checkpointWanted |= _store.Cleaner.TakeTurn(isCheckpointAhead: _checkpointWanted || _checkpoints.IsUnderWay);
        if (WantsCheckpoint)
        {
            StartCheckpoint();
        }

        if (_store.Room.IsFilling && _store.Failure is null && _queue is { IsEmpty: false, IsStalled: false })
        {
            // A flush during the round has woken nobody, and producers that wait for room cause no further one.
            WakeOnce();
        }
    }

    private void RunWork(TimeSpan slice)
    {
        var began = _store.Time.GetTimestamp();
        while (_work.TryDequeue(out var work))
        {
            _store.Stepped();
            work();
            if (_store.Time.GetElapsedTime(began) >= slice)
            {
                WakeOnce();
                return;
            }
        }
    }

    private void ExpireIfFull()
    {
        if (_store.IsFull || _store.LacksRoom)
        {
            ExpireAll();
        }
    }

    // A look at the bucket counts only for a short time, and the next pass over all logs is minutes away.
    private void ExpireConfirmed()
    {
        if (_awaitBucket.Count > 0 && _store.Failure is null)
        {
            PartitionLog[] logs = [.. _awaitBucket.Select(_logs.GetValueOrDefault).OfType<PartitionLog>()];
            _awaitBucket.Clear();
            _checkpointWanted |= Expire(logs) > 0;
        }
    }

    private void ExpireAll()
    {
        if (_store.Failure is null)
        {
            _checkpointWanted |= Expire([.. _logs.Values]) > 0;
        }
    }

    // The settler begins a checkpoint and goes on settling while another thread flushes it.
    private void StartCheckpoint()
    {
        _checkpointWanted = false;
        _checkpoints.BeginOnce(
            flush => _store.OnOwnThreadAsync(() =>
            {
                flush();
                WakeOnce();
            }),
            Pace);
    }

    private void PrepareJournal()
    {
        if (_preparing.IsCompleted && _store.Journal.NeedsSpare)
        {
            _preparing = _store.OnOwnThreadAsync(() =>
            {
                try
                {
                    _store.Journal.PrepareSpare();
                }
                catch (Exception e) when (e is IOException or UnauthorizedAccessException)
                {
                    _store.Fail(e, $"The storage failed ({e.Message}); the broker takes no more writes until it is restarted.");
                }
            });
        }
    }
}
