using FlyMQ.Broker.Guarding;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Topics;
using FlyMQ.Broker.Tracing;
using FlyMQ.Broker.Transactions;
using FlyMQ.Storage;

namespace FlyMQ.Broker.Producing;

/// <summary>The parts of the broker that every produce works with.</summary>
internal sealed record ProduceServices(PartitionLookup Lookup, ILogStore Logs, HeavyWork Heavy, TimeProvider Time, RequestTracing? Tracing)
{
    public int NodeId { get; init; }

    /// <summary>Null where no transaction can begin.</summary>
    public TransactionVerifier? Transactions { get; init; }

    public CodecWork Codecs { get; init; } = new(Time, WorkLimits.Plenty);

    public WorkLimits Limits { get; init; } = WorkLimits.Plenty;

    public MemoryGuard Guard { get; init; } = MemoryGuard.None;

    /// <summary>Small requests take turns here between their batches.</summary>
    public ThreadShares Threads { get; init; } = new(Environment.ProcessorCount);
}
