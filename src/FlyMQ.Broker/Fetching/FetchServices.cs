using FlyMQ.Broker.Consumption;
using FlyMQ.Broker.Topics;

namespace FlyMQ.Broker.Fetching;

/// <summary>The parts of the broker that every fetch works with.</summary>
public sealed record FetchServices(
    PartitionLookup Lookup, IConsumptionAttribution Attribution, FetchLimits Limits, WaitingPartitions Waiting, TimeProvider Time)
{
    /// <summary>The partitions of fetches that wait for the disk. They have places of their own, so that fetches which wait for days keep nobody from reading.</summary>
    public WaitingPartitions Reading { get; init; } = Waiting.WithSameLimits();

    /// <summary>Null on a single node.</summary>
    public RackReplicas? Racks { get; init; }
}
