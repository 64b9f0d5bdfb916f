using FlyMQ.Broker.Groups;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Schemas;
using FlyMQ.Partitions;
using FlyMQ.Security.Audit;
using FlyMQ.Storage;

namespace FlyMQ.Hosting.Options;

/// <summary>
/// The limits on what the broker keeps in memory for good. They have no configuration keys, because they follow from the machine's size. A start loads this state again, so too much of it would
/// end every start. Clients can fill all of it at once, so the sum has to fit (docs/decisions/0036).
/// </summary>
/// <param name="MemoryBytes">The memory that the process may have.</param>
internal sealed record StateLimits(long MemoryBytes)
{
    /// <summary>A partition with producers and consumers takes some 8 KiB. So all partitions take an eighth of the memory.</summary>
    private const int BytesPerPartition = 64 << 10;

    /// <summary>A producer with five remembered batches takes so much, with its place in a table that has just grown.</summary>
    private const int BytesOfProducer = 400;

    private static readonly ProducerOptions PlentyOfProducers = new();

    public ImageLimits Image => ImageLimits.Plenty with
    {
        Partitions = (int)Math.Clamp(MemoryBytes / BytesPerPartition, 1000, ImageLimits.Plenty.Partitions),
        ConfigBytes = Math.Clamp(MemoryBytes / 64, 8 << 20, ImageLimits.Plenty.ConfigBytes),
    };

    /// <summary>All schemas, subjects and their settings. They count among the configurations, and leave half of that room to the others.</summary>
    public long SchemaBytes => Math.Min(Image.ConfigBytes / 2, SchemaImage.PlentyBytes);

    /// <summary>The shares of addresses have room for as many producers again. Together they take a sixteenth of the memory.</summary>
    public int ProducersOfNode => (int)Math.Clamp(MemoryBytes / 32 / BytesOfProducer, 10_000, PlentyOfProducers.MaxProducersOfNode);

    /// <summary>The producers that each partition has for sure take half as much.</summary>
    public ProducerOptions Limit(ProducerOptions producers) => producers with
    {
        MaxProducersOfNode = ProducersOfNode,
        MaxProducers = Math.Min(producers.MaxProducers, ProducersOfNode / 4),
        SureProducers = (int)Math.Clamp(MemoryBytes / 32 / BytesOfProducer / Image.Partitions, 1, producers.SureProducers),
    };

    /// <summary>Unused groups and member ids take up to 120 times their limit for one shard.</summary>
    public CoordinatorOptions Limit(CoordinatorOptions groups) =>
        groups with { Groups = groups.Groups with { UnusedBytes = (int)Math.Clamp(MemoryBytes / 4096, 128 << 10, groups.Groups.UnusedBytes) } };

    public MeasuringLimits Limit(MeasuringLimits measuring) => measuring with { MaxPairs = (int)Math.Min(measuring.MaxPairs, MemoryBytes / (64 << 10)) };

    /// <summary>The events of a change stay in memory until the trail is written, even after their client has gone.</summary>
    public AuditOptions Limit(AuditOptions audit) => audit with { WaitingChangeBytes = Math.Clamp(MemoryBytes / 128, 4 << 20, audit.WaitingChangeBytes) };

    public LogStoreOptions Limit(LogStoreOptions storage) => storage with
    {
        IndexMemoryBytes = Math.Min(storage.IndexMemoryBytes, MemoryBytes / 64),
        // A segment takes about a KiB.
        SmallSegments = (int)Math.Min(storage.SmallSegments, MemoryBytes / (32 << 10)),
    };
}
