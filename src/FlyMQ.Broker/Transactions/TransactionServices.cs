using FlyMQ.Broker.Coordinators;
using FlyMQ.Broker.Groups;
using FlyMQ.Metadata;
using FlyMQ.Partitions;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Storage;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Broker.Transactions;

/// <summary>Builds and connects this node's parts for transactions, and ends them.</summary>
public sealed class TransactionServices : IAsyncDisposable
{
    private readonly MarkerSender _sender;

    /// <param name="nodes">Null on a single node.</param>
    /// <param name="backlogBytes">The memory of the requests that wait for the coordinator.</param>
    public TransactionServices(
        int nodeId,
        CoordinatorOptions options,
        PartitionSet partitions,
        GroupCoordinator groups,
        IMetadataQuorum metadata,
        INodeNetwork? nodes,
        ITailMemory tails,
        long backlogBytes,
        TimeProvider time,
        ILoggerFactory loggers
    )
    {
        var logger = loggers.CreateLogger("FlyMQ.Transactions");
        Events = new TransactionEvents(logger);
        Ids = new ProducerIds(metadata, nodeId, Guid.NewGuid);
        Markers = new LocalMarkers(partitions, groups, metadata);
        _sender = new MarkerSender(nodeId, Markers, metadata, nodes, time, Events);
        var leadership = new LeadershipCheck(metadata, time);
        Coordinator = new TransactionCoordinator(
            options,
            groups,
            Ids,
            _sender,
            leadership,
            tails,
            backlogBytes,
            time,
            logger
        );
        Verifier = new TransactionVerifier(nodeId, Coordinator, metadata, nodes, time, Events);
    }

    public TransactionEvents Events { get; }

    public ProducerIds Ids { get; }

    public LocalMarkers Markers { get; }

    public TransactionCoordinator Coordinator { get; }

    public TransactionVerifier Verifier { get; }

    /// <summary>May be called again.</summary>
    public async ValueTask DisposeAsync()
    {
        await Coordinator.DisposeAsync().ConfigureAwait(false);
        _sender.Dispose();
        Verifier.Dispose();
    }
}
