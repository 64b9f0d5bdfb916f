using FlyMQ.Base.Clocks;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Records;
using FlyMQ.Storage.Compaction;
using FlyMQ.Tiering.Formats;
using FlyMQ.Tiering.Holding;
using FlyMQ.Tiering.Reading;
using FlyMQ.Tiering.Uploading;

namespace FlyMQ.Tiering.Cleaning;

/// <summary>
/// Chooses the compacted partitions of a leader that need a pass, and cleans them one after the other. So a node has one
/// map of keys for the bucket. The fields belong to the worker while it runs, and else to the upkeep's round.
/// </summary>
internal sealed class BucketCleaner(NodeTiers tiers)
{
    /// <summary>A damaged object seldom heals, and each attempt downloads the partition again.</summary>
    private const int RetriesOfPause = 60;

    private readonly TierParts _parts = tiers.Parts;
    private readonly RetryPause _backoff = new(tiers.Parts);
    private readonly Dictionary<LedTier, Schedule> _schedules = [];
    private readonly List<Schedule> _queue = [];
    private Task _worker = Task.CompletedTask;

    // Of the first partition in the queue.
    private BucketPass? _pass;
    private double _throttledUntilMs = double.MinValue;

    /// <summary>Called once a round. It never waits.</summary>
    public void RunOnce(IReadOnlyDictionary<TieredLog, LedTier> led)
    {
        if (!_worker.IsCompleted)
        {
            return;
        }

        // Throws what the worker has not expected.
        _worker.GetAwaiter().GetResult();
        foreach (var gone in _schedules.Values.Where(each => led.GetValueOrDefault(each.Led.Log) != each.Led).ToList())
        {
            _schedules.Remove(gone.Led);
            Dequeue(gone);
        }

        var nowMs = _parts.MonotonicMs();
        foreach (var each in led.Values.Where(each => ConfigOf(each) is not null))
        {
            var schedule = _schedules.GetValueOrDefault(each) ?? (_schedules[each] = new Schedule(each));
            if (schedule.Plan is null && nowMs >= schedule.NextLookMs && each.IsSettled)
            {
                schedule.NextLookMs = nowMs + Math.Min(_parts.Cleaner().BackoffMs, int.MaxValue);
                schedule.Plan = PlanOf(schedule, each.Log.Pointer);
                if (schedule.Plan is not null)
                {
                    _queue.Add(schedule);
                }
            }
        }

        _worker = WorkAsync();
    }

    /// <inheritdoc cref="TierUpkeep.EndAsync"/>
    public async Task EndAsync()
    {
        try
        {
            await _worker.ConfigureAwait(false);
        }
        finally
        {
            _pass?.Dispose();
        }
    }

    private CompactionConfig? ConfigOf(LedTier led) =>
        led.Log is { Config.Uploads: true, Partition.Log.Config.Compaction: { } config }
        && led.IsCurrent
        && !HoldUpkeep.StopsCompaction(led.Log, _parts)
        && tiers.MayWrite
            ? config
            : null;

    // A pass both deletes by the time and stores it, so it waits while the clock is in doubt.
    private long? SureTimeMs() => TimeOfDay.Of(_parts.Time) is { IsSure: true } now ? now.LatestMs : null;

    /// <returns>Null unless a pass is due. It downloads no records.</returns>
    private BucketPlan? PlanOf(Schedule schedule, TierPointer pointer)
    {
        var (log, objects) = (schedule.Led.Log, new CachedObjects(schedule.Led.Log.Partition, tiers));
        if (
            ConfigOf(schedule.Led) is not { } config
            || SureTimeMs() is not { } nowMs
            || (pointer.HasRecords ? log.RecentManifestOf(pointer, objects) : Manifest.Empty) is not { } manifest
            || BucketPlan.Of(
                manifest,
                pointer,
                // A restore to a time needs a catalog with each range as it was uploaded.
                Offset.Min(log.Partition.Log.ClosedBelow, log.CatalogedBelow),
                config,
                _parts.Options,
                nowMs,
                objects.RangesOf
            )
                is not { } plan
        )
        {
            // The next round looks again if a download is under way.
            schedule.NextLookMs = objects.Loading is null ? schedule.NextLookMs : long.MinValue;
            return null;
        }

        var due = plan.DueOrNull(config, schedule.Goal, nowMs);
        log.ChangeFigures(figures =>
            figures with
            {
                DirtyRatio = plan.DirtyRatio,
                Failure = due is null ? null : figures.Failure,
            }
        );
        return due;
    }

    private async Task WorkAsync()
    {
        while (
            _queue is [var first, ..]
            && _backoff.IsOver
            && _parts.MonotonicMs() >= _throttledUntilMs
            && first.Led.TryBeginCleaning()
        )
        {
            TierChange? change = null;
            try
            {
                change = await StepAsync(first).ConfigureAwait(false);
                _backoff.NoteSuccess();
            }
            catch (Exception e) when (e is IOException or InsufficientMemoryException)
            {
                OnFailure(first, e);
            }
            finally
            {
                first.Led.EndWriting(change);
            }
        }
    }

    private async Task<TierChange?> StepAsync(Schedule schedule)
    {
        var (led, beganMs) = (schedule.Led, _parts.MonotonicMs());
        var pointer = schedule.Pointer = led.Log.Pointer;
        if (ConfigOf(led) is not { } config || SureTimeMs() is not { } nowMs)
        {
            Dequeue(schedule);
            return null;
        }

        var pass = _pass ??= new BucketPass(tiers, led, schedule.Plan!);
        var movedBytes = pass.MovedBytes;
        schedule.Goal = Offset.Max(schedule.Goal, schedule.Plan!.DirtyUpTo);
        var change = await pass.StepAsync(pointer, config, nowMs).ConfigureAwait(false);
        _throttledUntilMs = beganMs + ((pass.MovedBytes - movedBytes) / _parts.Cleaner().MaxBytesPerSecond * 1000);
        if (pass.HasEnded)
        {
            NoteEnd(led.Log, pass);
            Dequeue(schedule);
        }

        return change;
    }

    private void NoteEnd(TieredLog log, BucketPass pass)
    {
        var (tookMs, removed) = (_parts.MonotonicMs() - pass.BeganAtMs, Math.Max(0, pass.RemovedBytes));
        log.ChangeFigures(figures =>
            figures with
            {
                BytesRemoved = figures.BytesRemoved + removed,
                Passes = figures.Passes + 1,
                LastPassEndMs = log.Partition.NowMs(),
                LastPassSeconds = tookMs / 1000.0,
                Failure = null,
            }
        );
        _parts.Events.Cleaned(log.Partition.Topic, log.Partition.Id.Partition, pass.UpTo, removed, tookMs);
    }

    private void OnFailure(Schedule schedule, Exception cause)
    {
        var log = schedule.Led.Log;
        // A later pointer may have let the sweep take an object.
        if (
            !schedule.Led.IsCurrent
            || (
                cause is ObjectStoreException { Fault: ObjectFault.Missing }
                && log.Pointer.Start != schedule.Pointer?.Start
            )
        )
        {
            Dequeue(schedule);
            return;
        }

        log.Trust.OnFailure(cause);
        var reason = cause is CorruptRecordException { Fault: RecordBatchFault.DecompressionLimitExceeded }
            ? $"A batch has more than {_parts.Cleaner().MaxOpenedBytes} bytes when it is decompressed. Raise storage.cleaner_buffer_bytes."
            : cause.Message;
        _parts.Events.Failed(
            TierWork.Compaction,
            cause as ObjectStoreException ?? new IOException(reason, cause),
            log.Partition
        );
        if (cause is ObjectStoreException { Fault: ObjectFault.Unreachable })
        {
            // The pass stays, and repeats its step. Other partitions would fail too.
            _backoff.NoteFailure();
            return;
        }

        log.ChangeFigures(figures => figures with { Failure = reason });
        schedule.NextLookMs = _parts.MonotonicMs() + ((long)RetriesOfPause * _parts.Options.RetryMs);
        Dequeue(schedule);
    }

    private void Dequeue(Schedule schedule)
    {
        if (_queue is [var first, ..] && first == schedule)
        {
            _pass?.Dispose();
            _pass = null;
        }

        _queue.Remove(schedule);
        schedule.Plan = null;
    }

    private sealed class Schedule(LedTier led)
    {
        public LedTier Led => led;

        public long NextLookMs { get; set; } = long.MinValue;

        /// <summary>Null unless the partition is in the queue.</summary>
        public BucketPlan? Plan { get; set; }

        /// <summary>That of the last step.</summary>
        public TierPointer? Pointer { get; set; }

        /// <summary>Where the last pass would have ended if its memory had been enough.</summary>
        public Offset Goal { get; set; }
    }
}
