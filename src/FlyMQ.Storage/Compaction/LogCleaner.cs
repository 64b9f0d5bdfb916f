using System.Collections.Concurrent;
using FlyMQ.Base.Clocks;
using FlyMQ.Records;
using FlyMQ.Storage.Logs;
using FlyMQ.Storage.Segments;

namespace FlyMQ.Storage.Compaction;

/// <summary>
/// Chooses the compacted logs that need a pass, and cleans them one after the other. It works on a thread that the
/// settler starts, and that ends when nothing is left. In simulations the test calls <see cref="CleanOnce()"/>.
/// </summary>
internal sealed class LogCleaner(
    LogStore store,
    ConcurrentDictionary<TopicIdPartition, PartitionLog> logs,
    LogStoreOptions options
) : IDisposable
{
    /// <summary>A failure seldom passes quickly, and each attempt reads the log again.</summary>
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMinutes(1);

    /// <summary>Clients' default time-out has ended most transactions by then.</summary>
    private static readonly TimeSpan BlockPatience = TimeSpan.FromMinutes(1);

    private readonly Lock _starting = new();
    private readonly ManualResetEventSlim _stopping = new();
    private readonly ConcurrentQueue<Action> _asked = new();
    private Task _thread = Task.CompletedTask;
    private long _lastLook = store.Time.GetTimestamp();
    private volatile bool _wantsCheckpoint;
    private bool _awaitsCheckpoint;

    public CleanerOptions Options => options.CleanerNow?.Invoke() ?? options.Cleaner;

    private long NowMs => store.Time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>Called by the settler in each turn. Starts the thread when the backoff or an awaited checkpoint is over.</summary>
    /// <param name="isCheckpointAhead">A checkpoint is wanted or under way.</param>
    /// <returns>True if the cleaner needs a checkpoint, because it may touch only segments that one covers.</returns>
    public bool TakeTurn(bool isCheckpointAhead)
    {
        if (_wantsCheckpoint && !_awaitsCheckpoint && !isCheckpointAhead)
        {
            (_wantsCheckpoint, _awaitsCheckpoint) = (false, true);
            return true;
        }

        var followsCheckpoint = _awaitsCheckpoint && !isCheckpointAhead;
        var isDue = followsCheckpoint || store.Time.GetElapsedTime(_lastLook).TotalMilliseconds >= Options.BackoffMs;
        lock (_starting)
        {
            if ((isDue || !_asked.IsEmpty) && _thread.IsCompleted && !_stopping.IsSet)
            {
                (_lastLook, _awaitsCheckpoint) = (store.Time.GetTimestamp(), false);
                if (!_asked.IsEmpty || logs.Any(log => IsOrWasCompacted(log.Value)))
                {
                    _thread = store.OnOwnThreadAsync(() => Run(mayAskForCheckpoint: !followsCheckpoint));
                }
            }
        }

        return false;
    }

    /// <summary>Runs work that replaces segments between two passes, because a log has one swap at a time. Any thread.</summary>
    /// <returns>Cancelled if the store closes first.</returns>
    public Task RunAsync(Action<IoThrottle> work)
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_starting)
        {
            if (_stopping.IsSet)
            {
                return Task.FromCanceled(new CancellationToken(canceled: true));
            }

            _asked.Enqueue(Run);
        }

        if (options.Threads)
        {
            store.WakeSettler();
        }
        else
        {
            RunAsked();
        }

        return done.Task;

        void Run()
        {
            try
            {
                Wait(TimeSpan.Zero);
                work(new IoThrottle(store.Time, () => Options.MaxBytesPerSecond, Wait));
                done.SetResult();
            }
            catch (OperationCanceledException)
            {
                done.SetCanceled();
            }
            catch (Exception e)
            {
                store.Events.CleanerFailed(e);
                done.SetException(e);
            }
        }
    }

    /// <summary>Gives each log that needs it one pass, the dirtiest first.</summary>
    /// <returns>False when no pass was made.</returns>
    /// <exception cref="OperationCanceledException">The store closes.</exception>
    public bool CleanOnce() => CleanOnce(out _);

    /// <summary>Returns when the thread has ended. The settler must still run, because the thread may wait for it.</summary>
    public void Stop()
    {
        lock (_starting)
        {
            _stopping.Set();
        }

        _thread.GetAwaiter().GetResult();
        RunAsked();
    }

    public void Dispose() => _stopping.Dispose();

    private void Run(bool mayAskForCheckpoint)
    {
        try
        {
            for (var goesOn = true; goesOn; )
            {
                RunAsked();
                goesOn = CleanOnce(out var needsCheckpoint);
                // Once for each backoff, or a busy log with small segments would cause one checkpoint after the other.
                if (needsCheckpoint && mayAskForCheckpoint)
                {
                    (_wantsCheckpoint, mayAskForCheckpoint) = (true, false);
                    store.WakeSettler();
                }
            }
        }
        catch (OperationCanceledException)
        {
            // The store closes. Each swap so far stays, and the next start goes on from there.
        }
        catch (Exception e)
        {
            store.Events.CleanerFailed(e);
        }
    }

    private void RunAsked()
    {
        while (_asked.TryDequeue(out var work))
        {
            work();
        }
    }

    private bool CleanOnce(out bool needsCheckpoint)
    {
        var (hasCleaned, lacksCheckpoint) = (false, false);
        var compacted = logs.Select(log => log.Value).Where(IsOrWasCompacted);
        foreach (var log in compacted.OrderByDescending(log => log.State.Cleaner.Figures.DirtyRatio))
        {
            Wait(TimeSpan.Zero);
            var state = log.State.Cleaner;
            if (state.FailedAt is { } failedAt && store.Time.GetElapsedTime(failedAt) < RetryInterval)
            {
                continue;
            }

            var truncations = state.Truncations;
            try
            {
                hasCleaned |= Clean(log, truncations, ref lacksCheckpoint);
                state.FailedAt = null;
                state.HasPassFoundDamage = false;
                Report(log, BlockOf(state), cause: null);
            }
            catch (Exception e) when (IsOvertaken(log, truncations, e))
            {
                // The next look plans anew.
            }
            catch (Exception e) when (e is not OperationCanceledException)
            {
                NoteFailure(log, e);
                if (e is DamagedLogException && !log.TryFenceForLostKept())
                {
                    state.HasPassFoundDamage = true;
                    log.Listener?.OnCleanerFoundDamage(e.Message);
                }
            }
        }

        needsCheckpoint = lacksCheckpoint;
        return hasCleaned;
    }

    // A partition looks for lost markers when it is asked for its limits, whatever its policy is now.
    private static bool IsOrWasCompacted(PartitionLog log) =>
        log.Config.Compaction is not null || log.GapsBelow > Offset.Zero;

    private static bool IsOvertaken(PartitionLog log, int truncations, Exception e) =>
        e is RecordsGoneException
        || (e is IOException && (log.FenceReason is not null || log.State.Cleaner.Truncations != truncations));

    private bool Clean(PartitionLog log, int truncations, ref bool needsCheckpoint)
    {
        if (
            log.FenceReason is not null
            || log.Listener?.CleaningLimits() is not { } limits
            || log.Config.Compaction is not { } config
        )
        {
            log.State.Cleaner.Blocked = null;
            return false;
        }

        NoteBlock(log.State, limits);

        // A pass both deletes by the time and stores it, so it waits after a jump of the clock. After a long pause it
        // goes on, or a node with short runs would never compact. It then deletes by the earliest time, and stores none.
        if (TimeOfDay.TrustingStart(store.Time) is not { IsSure: true, LatestMs: var nowMs })
        {
            return false;
        }

        var now = TimeOfDay.Of(store.Time);
        var state = log.State.Cleaner;
        var overdue = OverdueUpTo(log, limits.Goal, config);
        var isOpenOverdue =
            log.State.Segments is [.., var open] && open.BaseOffset < overdue && overdue <= log.EndOffset;
        if (
            (isOpenOverdue || (config.MaxLagMs < nowMs && log.Settled.HasOpenSegmentSince(nowMs - config.MaxLagMs)))
            && store.SmallSegments.MayBegin(log.SegmentCount, waitsForOne: false)
        )
        {
            Commit(log.Settled.CloseSegment);
        }

        if (limits.IsCleanedInBucket || log.State.Segments is not [_, .., var last] segments)
        {
            state.Figures = state.Figures with { DirtyRatio = 0 };
            return false;
        }

        var progress = state.Progress;
        var removalsAreDue = progress.Removals.AreDue(
            now.EarliestMs,
            Offset.Min(progress.CleanUpTo, limits.CleanOnOthers)
        );
        var plan = PlanBelow(last.BaseOffset);
        state.Figures = state.Figures with { DirtyRatio = plan.DirtyRatio };
        if (plan.Segments.Length > 0 && plan.EndOf(0) <= log.State.NextStart)
        {
            // The first segment is about to go. If the pass left it out, a crash could bring it back into the cleaned part.
            needsCheckpoint |= IsDue(plan);
            return false;
        }

        if (plan.End > state.CheckpointedBelow && IsDue(plan))
        {
            needsCheckpoint = true;
            plan = PlanBelow(state.CheckpointedBelow);
        }

        return IsDue(plan) && RunPass(log, config, plan, limits, truncations, now, HasOldWork(plan));

        // A log that an earlier release has cleaned gets one pass that makes its batches plain.
        bool HasOldWork(CleaningPlan plan) => removalsAreDue || (!progress.IsPlain && plan.End >= plan.DirtyFrom);

        CleaningPlan PlanBelow(Offset end) =>
            CleaningPlan.Of(
                segments,
                state.CheckpointedStart,
                end,
                progress.CleanUpTo,
                limits.LastStableOffset,
                config,
                now.EarliestMs
            );

        bool IsDue(CleaningPlan plan) =>
            HasOldWork(plan)
            || plan.DirtyFrom < Offset.Min(Offset.Max(state.Goal, overdue), plan.DirtyUpTo)
            || plan.IsDirtyEnough(config, nowMs);
    }

    /// <summary>
    /// The offset that another replica has waited too long for this one to clean up to; else 0. Without the wait, the
    /// replicas of a busy log would drive each other from pass to pass.
    /// </summary>
    private Offset OverdueUpTo(PartitionLog log, Offset goal, CompactionConfig config)
    {
        var state = log.State.Cleaner;
        if (state.Awaited is not { } known || known.UpTo <= log.CleanUpTo)
        {
            state.Awaited = goal > log.CleanUpTo ? (goal, store.Time.GetTimestamp()) : null;
            return Offset.Zero;
        }

        var patienceMs = Math.Max(config.DeleteRetentionMs, RetryInterval.TotalMilliseconds);
        return store.Time.GetElapsedTime(known.Since).TotalMilliseconds >= patienceMs ? known.UpTo : Offset.Zero;
    }

    private bool RunPass(
        PartitionLog log,
        CompactionConfig config,
        CleaningPlan plan,
        CleaningLimits limits,
        int truncations,
        TimeOfDay now,
        bool removalsAreDue
    )
    {
        var (state, began) = (log.State.Cleaner, store.Time.GetTimestamp());
        var throttle = new IoThrottle(store.Time, () => Options.MaxBytesPerSecond, Wait);
        var pass = new CleaningPass(store, log, plan, limits, truncations, throttle, Commit);
        try
        {
            if (!pass.Run(Options, config, new SipHash(NewSecret(), NewSecret()), now, removalsAreDue))
            {
                return false;
            }
        }
        finally
        {
            state.Figures = state.Figures with
            {
                BytesRemoved = state.Figures.BytesRemoved + Math.Max(0, pass.BytesRemoved),
            };
        }

        var (took, left) = (store.Time.GetElapsedTime(began), plan with { DirtyFrom = log.CleanUpTo });
        state.Figures = state.Figures with
        {
            DirtyRatio = left.DirtyRatio,
            Passes = state.Figures.Passes + 1,
            LastPassEndMs = NowMs,
            LastPassSeconds = took.TotalSeconds,
        };
        store.Events.LogCleaned(
            log.Topic,
            log.Id.Partition,
            log.CleanUpTo.Value,
            pass.BytesRemoved,
            (long)took.TotalMilliseconds
        );
        log.Listener?.OnCleaned();
        return true;
    }

    private void NoteBlock(LogState log, CleaningLimits limits)
    {
        var stable = limits.LastStableOffset;
        log.Cleaner.Blocked =
            stable >= limits.HighWatermark || log.Segments is not [.., var last] || stable >= last.BaseOffset ? null
            : log.Cleaner.Blocked is { } known && known.At == stable ? known
            : (stable, store.Time.GetTimestamp());
    }

    private string? BlockOf(CleanerState state) =>
        state.Blocked is var (at, since) && store.Time.GetElapsedTime(since) >= BlockPatience
            ? $"The transaction that begins at offset {at} is still open."
            : null;

    private void NoteFailure(PartitionLog log, Exception cause)
    {
        var reason = cause is CorruptRecordException { Fault: RecordBatchFault.DecompressionLimitExceeded }
            ? $"A batch has more than {Options.MaxOpenedBytes} bytes when it is decompressed. Raise storage.cleaner_buffer_bytes."
            : cause.Message;
        log.State.Cleaner.FailedAt = store.Time.GetTimestamp();
        Report(log, reason, cause is IOException ? null : cause);
    }

    private void Report(PartitionLog log, string? reason, Exception? cause)
    {
        var state = log.State.Cleaner;
        if (reason is not null && reason != state.Figures.Failure)
        {
            store.Events.CannotClean(cause, log.Topic, log.Id.Partition, reason);
        }

        state.Figures = state.Figures with { Failure = reason };
    }

    private void Commit(Action change) => store.OnSettlerAsync(change).GetAwaiter().GetResult();

    private ulong NewSecret() => ((ulong)options.NewSecret() << 32) | options.NewSecret();

    private void Wait(TimeSpan time)
    {
        if (_stopping.Wait(time))
        {
            throw new OperationCanceledException();
        }
    }
}
