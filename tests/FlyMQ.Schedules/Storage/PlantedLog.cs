using System.Buffers;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.Storage.Logs;

namespace FlyMQ.Schedules.Storage;

/// <summary>A partition's log with a fault in it (<see cref="Plant"/>).</summary>
internal sealed class PlantedLog(PartitionLog log, Plant plant) : IPartitionLog
{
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

    public long SizeInBytes => log.SizeInBytes;

    public long RecordCount => log.RecordCount;

    public int SegmentCount => log.SegmentCount;

    public PartitionLogMetrics Metrics => log.Metrics;

    public string? FenceReason => log.FenceReason;

    public void Fence(string reason) => log.Fence(reason);

    public ILogListener? Listener
    {
        get => log.Listener;
        set => log.Listener = value;
    }

    public LogAppend Append(in ReadOnlySequence<byte> batch, in RecordBatchHeader header, Offset baseOffset, LeaderEpoch leaderEpoch, bool? diskWasFull = null)
    {
        var appended = log.Append(batch, header, baseOffset, leaderEpoch, diskWasFull);
        if (plant == Plant.AcknowledgesBeforeTheFlush)
        {
            Listener!.OnFlushed(log.EndOffset);
        }

        return appended;
    }

    public LogRead Read(Offset from, Offset upTo, int maxBytes, bool atLeastOneBatch)
    {
        var read = log.Read(from, upTo, maxBytes, atLeastOneBatch);
        if (plant == Plant.FreesMemoryOfReaders && read.Records is TailRecords && log.State.Hold(from) is { Segment: null } part)
        {
            part.Dispose();
            part.Dispose();
        }

        return read;
    }

    public TimestampedOffset? FindByTimestamp(long timestampMs, Offset upTo, long maxBytes)
    {
        if (plant != Plant.LooksTwice)
        {
            return log.FindByTimestamp(timestampMs, upTo);
        }

        var settled = log.TailStartOffset;
        return log.FindByTimestamp(timestampMs, settled) ?? new LogContents(log.State).FindByTimestamp(timestampMs, log.TailStartOffset);
    }

    public TimestampedOffset? FindMaxTimestamp(Offset upTo, long maxBytes) => log.FindMaxTimestamp(upTo, maxBytes);

    public void TakeProducerSnapshot(Offset offset, IReadOnlyList<ProducerSnapshotEntry> producers) => log.TakeProducerSnapshot(offset, producers);

    public T RecoverProducers<T>(Func<RecoveredProducers, T> read) => log.RecoverProducers(read);

    public void EndSegment() => log.EndSegment();

    public ValueTask AdvanceStartOffsetAsync(Offset startOffset) => log.AdvanceStartOffsetAsync(startOffset);

    public ValueTask TruncateAsync(Offset offset) => log.TruncateAsync(offset);

    public long BytesBelow(Offset offset) => log.BytesBelow(offset);

    public BatchPlace? Locate(Offset offset, bool mayReadFiles) => log.Locate(offset, mayReadFiles);

    public double? RetentionHeadroomSeconds(Offset offset, BatchPlace place) => log.RetentionHeadroomSeconds(offset, place);

    public EpochEnd EndOfEpoch(LeaderEpoch epoch) => log.EndOfEpoch(epoch);

    public LeaderEpoch EpochAt(Offset offset) => log.EpochAt(offset);

    public IReadOnlyList<AbortedTransaction> AbortedIn(Offset from, Offset upTo) => log.AbortedIn(from, upTo);

    public int ApplyRetention() => log.ApplyRetention();
}
