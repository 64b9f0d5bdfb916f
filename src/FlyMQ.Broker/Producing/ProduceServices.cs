using FlyMQ.Broker.Dispatch;
using FlyMQ.Broker.Topics;
using FlyMQ.Broker.Tracing;
using FlyMQ.Storage;

namespace FlyMQ.Broker.Producing;

/// <summary>The parts of the broker that every produce works with.</summary>
/// <param name="HeavyMemory">Counts the bytes of large produces that wait for a place among the heavy work, or have one. They hold them for seconds, and other clients need memory for their requests.</param>
internal sealed record ProduceServices(PartitionLookup Lookup, ILogStore Logs, HeavyWork Heavy, MemoryBudget HeavyMemory, TimeProvider Time, RequestTracing? Tracing)
{
    public CodecWork Codecs { get; } = new(Time);
}
