using FlyMQ.Testing.Nodes;

namespace FlyMQ.Testing;

/// <summary>
/// A real cluster in this process. Its nodes have the ids 1, 2, 3 and so on. The first three are the voters of the
/// metadata quorum, and two of them must run for the cluster to work.
/// </summary>
public sealed class FlyMQCluster : FlyMQInstance
{
    private FlyMQCluster(NodeSet nodes)
        : base(nodes) => NodeIds = [.. nodes.All.Select(node => node.Id)];

    /// <summary>The ids of all nodes, running or stopped.</summary>
    public IReadOnlyList<int> NodeIds { get; }

    /// <summary>Starts a cluster, and returns when all nodes serve clients and have the topics.</summary>
    /// <param name="nodes">The number of nodes: 3 or more.</param>
    /// <param name="options">Null for the defaults.</param>
    /// <param name="cancellationToken">Ends the start.</param>
    /// <exception cref="ArgumentException">An option is wrong. The message says which, and what is accepted.</exception>
    /// <exception cref="InvalidOperationException">A node cannot start.</exception>
    public static async Task<FlyMQCluster> StartAsync(
        int nodes = 3,
        FlyMQOptions? options = null,
        CancellationToken cancellationToken = default
    ) =>
        nodes >= NodeSettings.Voters
            ? new(await NodeSet.StartAsync(nodes, options ?? new(), cancellationToken).ConfigureAwait(false))
            : throw new ArgumentOutOfRangeException(
                nameof(nodes),
                nodes,
                $"A cluster has {NodeSettings.Voters} nodes or more. {nameof(FlyMQBroker)} starts a single one."
            );

    /// <summary>
    /// Shuts a node down in order: it first hands its leaderships to the others. Its data and its ports are kept. A
    /// stopped node stays so.
    /// </summary>
    public Task StopNodeAsync(int nodeId, CancellationToken cancellationToken = default) =>
        Nodes.StopAsync(NodeOf(nodeId), cancellationToken);

    /// <summary>
    /// Starts a stopped node, and returns when its replicas are in sync. That needs two voters: if all are stopped,
    /// start two before you await either.
    /// </summary>
    public Task StartNodeAsync(int nodeId, CancellationToken cancellationToken = default) =>
        Nodes.StartAsync(NodeOf(nodeId), cancellationToken);

    /// <summary>Returns the id of the node that leads a partition. Waits while no running node does.</summary>
    /// <exception cref="InvalidOperationException">There is no such partition, or no node runs.</exception>
    public async Task<int> LeaderOfAsync(string topic, int partition = 0, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(topic);
        var leader = 0;
        await Nodes
            .RunAsync(
                async wait =>
                    leader = await wait.RetryAsync(() => Task.FromResult(Nodes.LeaderOf(topic, partition).NodeId)),
                cancellationToken
            )
            .ConfigureAwait(false);
        return leader;
    }

    /// <summary>Like <see cref="FlyMQInstance.DropConnections"/>, on one node.</summary>
    public void DropConnections(int nodeId) => NodeOf(nodeId).DropConnections();

    /// <summary>Like <see cref="FlyMQInstance.SlowDisk"/>, on one node.</summary>
    public void SlowDisk(int nodeId, TimeSpan delay) => NodeOf(nodeId).Disk.Delay = delay;

    private Node NodeOf(int nodeId) =>
        nodeId >= 1 && nodeId <= Nodes.All.Count
            ? Nodes.All[nodeId - 1]
            : throw new ArgumentOutOfRangeException(nameof(nodeId), nodeId, $"The ids are 1 to {Nodes.All.Count}.");
}
