using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Security.Audit;

namespace FlyMQ.Replication.Cluster;

/// <summary>
/// Records <c>cluster.join</c> and <c>cluster.leave</c> in a cluster. The node whose command made the change records
/// it, so all trails together have one event for each occasion. Safe to call from any thread.
/// </summary>
public sealed class MembershipAudit
{
    /// <summary>A command that timed out may still be committed. The oldest are forgotten beyond this number.</summary>
    private const int MaxExpected = 256;

    private static readonly NodeCall<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>> RecordLeave = NodeCall.Raw(
        NodeApi.RecordLeave,
        TimeSpan.FromSeconds(2)
    );

    private readonly int _nodeId;
    private readonly INodeNetwork _nodes;
    private readonly IAuditTrail _trail;
    private readonly TimeProvider _time;
    private readonly Lock _gate = new();
    private readonly List<(Guid Command, AuditEvent Event)> _expected = [];

    public MembershipAudit(int nodeId, INodeNetwork nodes, IAuditTrail trail, TimeProvider time)
    {
        (_nodeId, _nodes, _trail, _time) = (nodeId, nodes, trail, time);
        if (trail is not NoAuditTrail)
        {
            NodeCalls.Serve(nodes, RecordLeave, (_, caller) =>
            {
                trail.Record(ShutdownOf(caller.NodeId));
                return default;
            });
        }
    }

    /// <summary>Called before a command is proposed.</summary>
    public void Expect(MetadataCommand command)
    {
        var happened = command switch
        {
            ChangeBrokerState { Fenced: false } change => EventOf(AuditType.ClusterJoin, change.BrokerId, "Unfence"),
            ChangeBrokerState change => EventOf(AuditType.ClusterLeave, change.BrokerId, "Fence"),
            // The node is back before the controller has missed its last process.
            RegisterBroker register => EventOf(AuditType.ClusterLeave, register.BrokerId, "Fence"),
            _ => null,
        };
        if (happened is null)
        {
            return;
        }

        lock (_gate)
        {
            _expected.Add((command.Id, happened));
            _expected.RemoveRange(0, Math.Max(0, _expected.Count - MaxExpected));
        }
    }

    /// <summary>Called whenever brokers have changed. Records the expected commands that have made a change.</summary>
    public void Look(ClusterImage image)
    {
        lock (_gate)
        {
            foreach (var (command, happened) in _expected)
            {
                if (image.Recent.Find(command) is { ChangedMembership: true })
                {
                    _trail.Record(happened);
                }
            }

            _expected.RemoveAll(expected => image.Recent.Find(expected.Command) is not null);
        }
    }

    /// <summary>
    /// Has a node that goes on record this node's shutdown, because this trail cannot be asked afterwards.
    /// </summary>
    public async Task RecordShutdownAsync(ClusterImage image)
    {
        var witness = _nodes.Peers.FirstOrDefault(peer => image.BrokerOrNull(peer) is { IsActive: true }, _nodeId);
        if (witness == _nodeId || !await TryHandOverAsync(witness).ConfigureAwait(false))
        {
            _trail.Record(ShutdownOf(_nodeId));
        }
    }

    private static AuditEvent ShutdownOf(int node) => EventOf(AuditType.ClusterLeave, node, "Shutdown");

    private static AuditEvent EventOf(AuditType type, int node, string action) =>
        new(type, AuditOrigin.Broker, $"Broker:{node}", action);

    private async Task<bool> TryHandOverAsync(int witness)
    {
        try
        {
            await NodeCalls
                .AskOnceAsync(_nodes, _time, RecordLeave, witness, default, CancellationToken.None)
                .ConfigureAwait(false);
            return true;
        }
        catch (IOException)
        {
            return false;
        }
    }
}
