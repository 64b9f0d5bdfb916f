using FlyMQ.Broker.Consumption;
using FlyMQ.Broker.Positions;
using FlyMQ.Metadata.Commands;
using FlyMQ.Partitions;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Replication;
using FlyMQ.Replication.Cluster;
using FlyMQ.Replication.Local;

namespace FlyMQ.Broker;

/// <summary>Builds and connects the parts that only a node of a cluster has, and starts and ends them.</summary>
public sealed class ClusterServices : IAsyncDisposable
{
    private readonly LocalPartitions _local;
    private readonly NodeCondition _condition;
    private readonly Replicas _replicas;
    private readonly BrokerLifecycle _lifecycle;

    /// <param name="core">Has its partitions, groups and arrivals.</param>
    public ClusterServices(BrokerCore core, INodeNetwork nodes)
    {
        var (node, settings, start) = (core.Node, core.Settings, core.Start);
        var (partitions, local, groups, readers, arrivals) = (
            core.Partitions,
            core.Local,
            core.Groups,
            core.Readers,
            core.Arrivals
        );
        var (id, metadata, time) = (node.NodeId, node.Metadata, node.Time);
        var events = new PositionEvents(node.Loggers.CreateLogger("FlyMQ.Lag"));
        var known = new KnownGroups(partitions, readers, settings.Groups.OffsetMemoryBytes / 2, events);
        local.TopicDeleted += topic => known.ForgetTopic(topic.Id);
        Positions = new ClusterPositions(id, nodes, metadata, groups, known, arrivals, node.Jobs, events);
        var control = settings.Replication.Controller;
        (_local, _condition) = (local, new NodeCondition(node.Logs, control, start.ProbeMs));
        local.BalancesLeaders = control.BalancesLeaders;
        var replication = new ReplicationEvents(node.Loggers.CreateLogger("FlyMQ.Replication"));
        var advance = start.AdvanceGeneration ?? (static () => default);
        var folder = new GenerationUpkeep(id, partitions, advance, Guid.NewGuid);
        var pause = TimeSpan.FromMilliseconds(settings.Replication.Controller.HeartbeatIntervalMs);
        var generations = new Generations(
            folder,
            metadata,
            settings.Replication.GenerationInterval,
            pause,
            time,
            replication
        );
        var upkeep = new ReplicaUpkeep(id, partitions, node.Logs, settings.Replication.MaxLagMs, Guid.NewGuid)
        {
            SlowReplicaMs = control.SlowReplicaMs,
            TakeUnserved = local.TakeUnserved,
            AwaitsGeneration = generations.AdvanceSoon,
        };
        _replicas = new Replicas(
            nodes,
            metadata,
            node.Logs,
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
            node.Configs,
            _condition,
            local,
            _replicas,
            settings.Replication,
            new MembershipAudit(id, nodes, node.Audit, time),
            node.Jobs,
            new ClusterEvents(node.Loggers.CreateLogger("FlyMQ.Cluster")),
            node.Failed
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
