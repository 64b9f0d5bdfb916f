using FlyMQ.Broker.Auditing;
using FlyMQ.Broker.Cluster;
using FlyMQ.Broker.Consumption;
using FlyMQ.Broker.Coordinators;
using FlyMQ.Broker.Lag;
using FlyMQ.Broker.Positions;
using FlyMQ.Broker.Replication;
using FlyMQ.Broker.Topics;
using FlyMQ.Coordination.Groups;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Nodes;
using FlyMQ.Partitions;

namespace FlyMQ.Broker;

/// <summary>Builds and connects the parts that only a node of a cluster has, and starts and ends them.</summary>
internal sealed class ClusterServices : IAsyncDisposable
{
    private readonly LocalPartitions _local;
    private readonly NodeCondition _condition;
    private readonly Replicas _replicas;
    private readonly BrokerLifecycle _lifecycle;

    /// <param name="readers">Who reads this node's partitions.</param>
    public ClusterServices(
        BrokerParts parts,
        INodeNetwork nodes,
        PartitionSet partitions,
        LocalPartitions local,
        GroupCoordinator groups,
        GroupMetrics readers,
        Arrivals arrivals
    )
    {
        var (id, metadata, time) = (parts.NodeId, parts.Metadata, parts.Time);
        var events = new PositionEvents(parts.Loggers.CreateLogger("FlyMQ.Lag"));
        var known = new KnownGroups(partitions, readers, parts.Groups.OffsetMemoryBytes / 2, events);
        local.TopicDeleted += topic => known.ForgetTopic(topic.Id);
        Positions = new ClusterPositions(id, nodes, metadata, groups, known, arrivals, parts.Jobs, events);
        var control = parts.Replication.Controller;
        (_local, _condition) = (local, new NodeCondition(parts.Logs, control, parts.ProbeMs));
        local.BalancesLeaders = control.BalancesLeaders;
        var replication = new ReplicationEvents(parts.Loggers.CreateLogger("FlyMQ.Replication"));
        var advance = parts.AdvanceGeneration ?? (static () => default);
        var folder = new GenerationUpkeep(id, partitions, advance, Guid.NewGuid);
        var pause = TimeSpan.FromMilliseconds(parts.Replication.Controller.HeartbeatIntervalMs);
        var generations = new Generations(
            folder,
            metadata,
            parts.Replication.GenerationInterval,
            pause,
            time,
            replication
        );
        var upkeep = new ReplicaUpkeep(id, partitions, parts.Logs, parts.Replication.MaxLagMs, Guid.NewGuid)
        {
            SlowReplicaMs = control.SlowReplicaMs,
            TakeUnserved = local.TakeUnserved,
            AwaitsGeneration = generations.AdvanceSoon,
        };
        _replicas = new Replicas(
            nodes,
            metadata,
            parts.Logs,
            partitions,
            local,
            upkeep,
            generations,
            control,
            _condition.OnFetch,
            time,
            replication
        );
        _lifecycle = new BrokerLifecycle(
            nodes,
            metadata,
            parts.Configs,
            _condition,
            local,
            _replicas,
            parts.Replication,
            new MembershipAudit(id, nodes, parts.Audit, time),
            parts.Jobs,
            new ClusterEvents(parts.Loggers.CreateLogger("FlyMQ.Cluster")),
            parts.Failed
        );
    }

    public ClusterPositions Positions { get; }

    /// <inheritdoc cref="NodeCondition.HasLostContact"/>
    public bool HasLostContact => _condition.HasLostContact;

    /// <summary>The other nodes have gone on without this one, or it hears none of them.</summary>
    public bool IsCutOff => HasLostContact && (_condition.IsFarBehind || _local.ServesAlone);

    /// <inheritdoc cref="BrokerLifecycle.RegisterAsync"/>
    public Task RegisterAsync(RegisterBroker command, CancellationToken cancellation) =>
        _lifecycle.RegisterAsync(command, cancellation);

    /// <inheritdoc cref="BrokerLifecycle.JoinAsync"/>
    public Task JoinAsync(CancellationToken cancellation)
    {
        Positions.Start();
        return _lifecycle.JoinAsync(cancellation);
    }

    /// <inheritdoc cref="BrokerLifecycle.LeaveAsync"/>
    public async Task LeaveAsync(Func<bool> hasClients, CancellationToken cancellation)
    {
        await _lifecycle.LeaveAsync(hasClients, cancellation).ConfigureAwait(false);
        await Positions.DisposeAsync().ConfigureAwait(false);
    }

    /// <summary>May be called again.</summary>
    public async ValueTask DisposeAsync()
    {
        await _lifecycle.DisposeAsync().ConfigureAwait(false);
        await Positions.DisposeAsync().ConfigureAwait(false);
        _replicas.EndThreads();
    }
}
