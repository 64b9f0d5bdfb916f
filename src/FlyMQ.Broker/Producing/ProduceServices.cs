using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Topics;
using FlyMQ.Broker.Tracing;
using FlyMQ.Broker.Transactions;
using FlyMQ.Storage;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Broker.Producing;

/// <summary>The parts of the broker that every produce works with.</summary>
public sealed record ProduceServices(PartitionLookup Lookup, ILogStore Logs, HeavyWork Heavy, TimeProvider Time, RequestTracing? Tracing)
{
    public int NodeId { get; init; }

    /// <summary>Null where no transaction can begin.</summary>
    public TransactionVerifier? Transactions { get; init; }

    /// <summary>Null in a broker without a schema registry.</summary>
    public NewSchemaCheck? SchemaChecks { get; init; }

    /// <summary>False if share groups ignore the header <c>flymq-deliver-at</c> by default.</summary>
    public bool ChecksDelays { get; init; }

    public ProduceEvents Events { get; init; } = new(NullLogger.Instance);

    /// <summary>A batch with an unknown schema waits here.</summary>
    public SharedBarrier Barrier { get; init; } = new(Lookup.Metadata.ReadBarrierAsync, Time);

    public CodecWork Codecs { get; init; } = new(Time, WorkLimits.Plenty);

    public WorkLimits Limits { get; init; } = WorkLimits.Plenty;

    public MemoryGuard Guard { get; init; } = MemoryGuard.None;

    /// <summary>Small requests take turns here between their batches.</summary>
    public ThreadShares Threads { get; init; } = new(Environment.ProcessorCount);
}
