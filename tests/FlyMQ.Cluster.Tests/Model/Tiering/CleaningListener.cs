using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.Storage.Compaction;
using FlyMQ.Storage.Retention;

namespace FlyMQ.Cluster.Tests.Model.Tiering;

/// <summary>Has the cleaner of a tiered partition's log overlook the bucket, for <see cref="PlantedFault.CleansTieredLog"/>.</summary>
internal sealed class CleaningListener(ILogListener partition) : ILogListener
{
    bool ILogListener.AppliesRetention => partition.AppliesRetention;

    LocalRetention? ILogListener.LocalRetention => partition.LocalRetention;

    public CleaningLimits? CleaningLimits() =>
        partition.CleaningLimits() is var limits && limits is { } known && partition.LocalRetention is not null
            ? new CleaningLimits(known.LastStableOffset, known.HighWatermark, CleanOnOthers: known.HighWatermark)
            : limits;

    public IReadOnlyList<ProducerSnapshotEntry>? CurrentProducers() => partition.CurrentProducers();

    public void OnCleaned() => partition.OnCleaned();

    public void OnFenced(string reason) => partition.OnFenced(reason);

    public void OnFlushed(Offset flushed) => partition.OnFlushed(flushed);

    public void OnSnapshotNeeded() => partition.OnSnapshotNeeded();

    public void OnStartOffsetAdvanced(Offset startOffset) => partition.OnStartOffsetAdvanced(startOffset);
}
