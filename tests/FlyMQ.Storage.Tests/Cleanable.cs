using FlyMQ.Records;
using FlyMQ.Storage.Compaction;

namespace FlyMQ.Storage.Tests;

/// <summary>A partition that lets the cleaner compact its whole log.</summary>
internal sealed class Cleanable(IPartitionLog log) : ILogListener
{
    public void OnFlushed(Offset flushed) { }

    public void OnFenced(string reason) { }

    public void OnStartOffsetAdvanced(Offset startOffset) { }

    public void OnSnapshotNeeded() => log.TakeProducerSnapshot(log.EndOffset, []);

    public CleaningLimits? CleaningLimits() => new(log.EndOffset, log.EndOffset, log.EndOffset);

    public IReadOnlyList<ProducerSnapshotEntry> CurrentProducers() => [];
}
