using FlyMQ.Base.Jobs;
using FlyMQ.Base.Threads;
using FlyMQ.Broker.Limits;
using FlyMQ.Metadata;
using FlyMQ.Mirroring.Source;
using FlyMQ.Partitions;
using FlyMQ.Storage;

namespace FlyMQ.Mirroring.Copying;

/// <summary>What the loops of all mirrors share.</summary>
public sealed record MirrorParts(
    IMetadataQuorum Metadata,
    PartitionSet Partitions,
    ILogStore Logs,
    SourceSeal Seal,
    WorkLimits Work,
    MemoryGuard Guard,
    WorkThreads FileReaders,
    JobBoard Jobs,
    MirrorEvents Events,
    SchemaCopies Schemas
)
{
    public TimeProvider Time => Jobs.Time;

    /// <summary>The sources' answers that are being received or appended. A mirror gets no more than it leaves free.</summary>
    public MemoryBudget Answers { get; } = new(Math.Clamp(Work.MemoryBytes / 16, 8 << 20, 256 << 20));
}
