using System.Buffers;
using FlyMQ.Records;
using FlyMQ.Storage;

namespace FlyMQ.Cluster.Tests.Model;

/// <summary>A real log whose cuts take time, as they do on the settler's thread.</summary>
internal sealed class SlowLog(IPartitionLog log, BrokerProcess process) : IPartitionLog
{
    /// <summary>The records below were compared with the ledger.</summary>
    public Offset CheckedBelow { get; set; }

    /// <summary>Null until the process has checked its logs. Then true if it has found this one damaged.</summary>
    public bool? IsDamaged { get; set; }

    public TopicIdPartition Id => log.Id;

    public string Topic => log.Topic;

    public LogConfig Config
    {
        get => log.Config;
        set => log.Config = value;
    }

    public Offset StartOffset => log.StartOffset;

    public Offset EndOffset => log.EndOffset;

    public Offset FlushedOffset => log.FlushedOffset;

    public Offset TailStartOffset => log.TailStartOffset;

    public Offset HighWatermark
    {
        get => log.HighWatermark;
        set => log.HighWatermark = value;
    }

    public LeaderEpoch LatestEpoch => log.LatestEpoch;

    Offset IPartitionLog.ClosedBelow => log.ClosedBelow;

    public long SizeInBytes => log.SizeInBytes;

    public long RecordCount => log.RecordCount;

    public int SegmentCount => log.SegmentCount;

    public PartitionLogMetrics Metrics => log.Metrics;

    public Offset CleanUpTo => log.CleanUpTo;

    public bool IsPlain => log.IsPlain;

    public Offset CleanGoal => log.CleanGoal;

    public Offset GapsBelow => log.GapsBelow;

    public Offset MarkersRemovedBelow => log.MarkersRemovedBelow;

    public Storage.Compaction.CleaningFigures? Cleaning => log.Cleaning;

    public string? FenceReason => log.FenceReason;

    public bool HasRoomToCut => log.HasRoomToCut;

    public ILogListener? Listener
    {
        get => log.Listener;
        set =>
            log.Listener =
                value is null ? null
                : process.Cluster.Settings.Fault == PlantedFault.CleansTieredLog ? new Tiering.CleaningListener(value)
                : value;
    }

    public ValueTask TruncateAsync(Offset offset) =>
        Later(Happening.Truncation, $"cuts partition {Id.Partition} from {EndOffset} to {offset}", () =>
        {
            CheckedBelow = Offset.Min(CheckedBelow, offset);
            return log.TruncateAsync(offset);
        });

    public ValueTask SkipToAsync(Offset start)
    {
        if (process.Cluster.Ledgers[Id.Partition].IsCutByDeletion(start))
        {
            process.World.Count(Happening.RestartInsideBatch);
        }

        return Later(Happening.RestartAtLeadersStart, $"begins partition {Id.Partition} at {start}", () =>
            log.SkipToAsync(start)
        );
    }

    ValueTask IPartitionLog.SkipToAsync(ProducerSnapshot producers) =>
        Later(
            Happening.RestartAtTieredEnd,
            $"begins partition {Id.Partition} at the tiered end {producers.Offset}",
            () =>
                process.Cluster.Settings.Fault == PlantedFault.ForgetsTieredProducers
                    ? log.SkipToAsync(producers.Offset)
                    : log.SkipToAsync(producers)
        );

    long IPartitionLog.BytesFrom(Offset offset) => log.BytesFrom(offset);

    Offset IPartitionLog.AgedBelow(Offset from, long ageMs, long newerBytes, long nowMs) =>
        log.AgedBelow(from, ageMs, newerBytes, nowMs);

    public void Fence(string reason) => log.Fence(reason);

    public LogAppend Append(
        in ReadOnlySequence<byte> batch,
        in RecordBatchHeader header,
        Offset baseOffset,
        LeaderEpoch leaderEpoch,
        bool? diskWasFull = null
    )
    {
        process.World.Details?.Tell(
            $"Node {process.Machine} appends {header.ProducerId}/{header.ProducerEpoch}/{header.BaseSequence} "
                + $"to partition {Id.Partition} at {baseOffset}, epoch {leaderEpoch}."
        );
        return log.Append(batch, header, baseOffset, leaderEpoch, diskWasFull);
    }

    public void TakeProducerSnapshot(Offset offset, IReadOnlyList<ProducerSnapshotEntry> producers) =>
        log.TakeProducerSnapshot(offset, producers);

    public T RecoverProducers<T>(Func<RecoveredProducers, T> read) =>
        log.RecoverProducers(known =>
            process.Cluster.Settings.Fault == PlantedFault.OverlooksMarkers
                ? read(known with { Checked = known.Checked?.Where(batch => !batch.Header.IsControl) })
                : read(known)
        );

    public void EndSegment() => log.EndSegment();

    public ValueTask AdvanceStartOffsetAsync(Offset startOffset) => log.AdvanceStartOffsetAsync(startOffset);

    public long BytesBelow(Offset offset) => log.BytesBelow(offset);

    public LogRead Read(Offset from, Offset upTo, int maxBytes, bool atLeastOneBatch) =>
        log.Read(from, upTo, Math.Min(maxBytes, process.Cluster.ReadBytes), atLeastOneBatch);

    public bool HasGapAfter(Offset offset) => log.HasGapAfter(offset);

    public Offset SkipEmptyBatches(Offset from, Offset upTo) => log.SkipEmptyBatches(from, upTo);

    public TimestampedOffset? FindByTimestamp(long timestampMs, Offset upTo, long maxBytes = long.MaxValue) =>
        log.FindByTimestamp(timestampMs, upTo, maxBytes);

    public TimestampedOffset? FindMaxTimestamp(Offset upTo, long maxBytes = long.MaxValue) =>
        log.FindMaxTimestamp(upTo, maxBytes);

    public BatchPlace? Locate(Offset offset, bool mayReadFiles) => log.Locate(offset, mayReadFiles);

    public double? RetentionHeadroomSeconds(Offset offset, BatchPlace place) =>
        log.RetentionHeadroomSeconds(offset, place);

    public EpochEnd EndOfEpoch(LeaderEpoch epoch) => log.EndOfEpoch(epoch);

    public LeaderEpoch EpochAt(Offset offset) => log.EpochAt(offset);

    public IReadOnlyList<AbortedTransaction> AbortedIn(Offset from, Offset upTo) => log.AbortedIn(from, upTo);

    public int ApplyRetention() => log.ApplyRetention();

    private ValueTask Later(Happening happening, string what, Func<ValueTask> cut)
    {
        var (world, done) = (process.World, new TaskCompletionSource());
        process.After(world.Delay(30), () =>
        {
            world.Count(happening);
            world.Tell($"Node {process.Machine} {what}.");
            var work = cut().AsTask();
            if (work.IsCompleted)
            {
                process.After(world.Delay(3), () => done.SetFromTask(work));
            }
            else
            {
                // It would go on in the thread pool, where no seed repeats it.
                process.Exit("is killed while a cut waits for room", losesPower: false);
            }
        });
        return new ValueTask(done.Task);
    }
}
