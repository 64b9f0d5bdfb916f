using FlyMQ.Records;

namespace FlyMQ.Storage.Tests;

/// <summary>Listens to a log as its partition does, and knows no idempotent producer. Without a partition the log keeps deleted records, which may tell of producers.</summary>
internal sealed class PartitionWithoutProducers(IPartitionLog log) : ILogListener
{
    public void OnFlushed(Offset flushed)
    {
    }

    public void OnFenced(string reason)
    {
    }

    public void OnStartOffsetAdvanced(Offset startOffset)
    {
    }

    public void OnSnapshotNeeded() => log.TakeProducerSnapshot(log.EndOffset, []);
}
