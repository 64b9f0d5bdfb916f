using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Net;
using FlyMQ.Metadata;
using FlyMQ.Quorum.Raft;

namespace FlyMQ.Quorum.Nodes;

/// <summary>
/// Knows the nodes of the cluster and their addresses, and which process may speak for a node. An address comes from the
/// node itself, or else from its registration, or else from the configuration. Safe to call from any thread.
/// </summary>
/// <remarks>
/// In a restored copy of a cluster, the registrations name the original's machines. So a registered address is dialled
/// only once a voter confirms that the node has called from there.
/// </remarks>
internal sealed class NodeDirectory(int nodeId, IReadOnlyDictionary<int, EndPoint> voters, TimeProvider time)
{
    /// <summary>A node with an open connection has to be silent for this long before another address may have its id.</summary>
    private static readonly TimeSpan Silence = TimeSpan.FromSeconds(5);

    private readonly Lock _lock = new();
    private readonly NodeHello _hello = NodeHello.Of(nodeId, voters);
    private readonly Dictionary<int, string> _configured = voters.ToDictionary(
        v => v.Key,
        v => NodeHello.TextOf(v.Value)
    );
    private readonly ConcurrentDictionary<int, Caller> _callers = new();
    private readonly ConcurrentDictionary<int, string> _confirmed = new();
    private volatile KnownPeers? _peers;

    /// <summary>Where the other nodes reach this one.</summary>
    public required string Address { get; set; }

    public Guid DirectoryId { get; init; }

    /// <inheritdoc cref="RaftOptions.ChecksAccess"/>
    public bool ChecksAccess { get; init; }

    public Func<Guid> ClusterId { get; init; } = static () => Guid.Empty;

    /// <summary>Empty until the node has caught up, because an old image may name machines that have left.</summary>
    public Func<ClusterImage> Image { get; init; } = static () => ClusterImage.Empty;

    public NodeHello Hello =>
        _hello with
        {
            Address = Address,
            ClusterId = ClusterId(),
            DirectoryId = DirectoryId,
            MetadataVersion = MetadataVersions.Latest,
            IsOpenToAll = !ChecksAccess,
        };

    /// <inheritdoc cref="INodeNetwork.Peers"/>
    public ImmutableArray<int> Peers
    {
        get
        {
            var (brokers, peers) = (Image().Brokers, _peers);
            if (peers is null || !ReferenceEquals(peers.Of, brokers))
            {
                _peers = peers = new(
                    brokers,
                    [.. brokers.Keys.Union(_configured.Keys).Where(id => id != nodeId).Order()]
                );
            }

            return peers.Ids;
        }
    }

    /// <summary>The nodes that have called this process, with their addresses.</summary>
    public IReadOnlyList<(int NodeId, string Address)> Callers =>
        [.. from caller in _callers.Values where caller.Address is not null select (caller.NodeId, caller.Address)];

    public string? AddressOf(int node)
    {
        if (node == nodeId)
        {
            return Address;
        }

        var (registered, caller) = (Image().BrokerOrNull(node), _callers.GetValueOrDefault(node));
        var isConfirmed =
            registered?.Address is { } address
            && (
                _confirmed.GetValueOrDefault(node) == address
                || (caller is not null && registered.HasReplaced(caller.DirectoryId, caller.Address))
            );
        return isConfirmed && (caller?.Address is null || caller.BrokerEpoch != registered!.Epoch)
            ? registered!.Address
            : caller?.Address ?? _configured.GetValueOrDefault(node);
    }

    /// <summary>Takes the <see cref="Callers"/> of a voter that this node has reached.</summary>
    public void Confirm(IReadOnlyList<(int NodeId, string Address)> callers)
    {
        var image = Image();
        foreach (var (node, address) in callers)
        {
            if (image.BrokerOrNull(node)?.Address == address)
            {
                _confirmed[node] = address;
            }
        }
    }

    /// <summary>Whether another machine has taken the place of this process. Its votes would count twice.</summary>
    public bool IsReplaced(NodeHello other) =>
        Image().BrokerOrNull(other.NodeId)?.HasReplaced(other.DirectoryId, other.Address) == true;

    /// <summary>Why this node exchanges nothing with a process; null if it does.</summary>
    public string? ObjectionTo(NodeHello other) =>
        IsReplaced(other)
            ? $"node {other.NodeId} was replaced by the one at {Image().BrokerOrNull(other.NodeId)?.Address}, and its old data folder cannot come back"
        : other.IsTooOld
            ? $"node {other.NodeId} runs a release before 0.2.0, and node {nodeId} cannot run beside it. Stop all nodes and "
                + "upgrade them together, or upgrade one by one to 0.2.0 first and run \"flymq-cli cluster finalize\""
        : MetadataVersions.Of(Image()) is var level && other.MetadataVersion < level
            ? $"the cluster has {MetadataVersions.Feature} {level}, and the release of node {other.NodeId} reads at most {other.MetadataVersion}"
        // Only a new node is refused, so that access rules can be turned on and off one node at a time.
        : ChecksAccess && other.IsOpenToAll && other.ClusterId == Guid.Empty
            ? $"node {other.NodeId} needs authorization.enabled=true as node {nodeId} has it, or any user could do everything there"
        : null;

    /// <summary>Counts a connection of a node, until <see cref="Release"/>.</summary>
    /// <returns>False if that node runs at another address. <paramref name="caller"/> is that one then.</returns>
    public bool TryAdmit(NodeHello hello, out Caller caller)
    {
        lock (_lock)
        {
            var address = hello.Address ?? _configured.GetValueOrDefault(hello.NodeId);
            caller = _callers.GetOrAdd(hello.NodeId, id => new Caller(id, address));
            if (caller.Address != address)
            {
                if (caller.Connections > 0 && time.GetElapsedTime(caller.HeardAt) < Silence)
                {
                    return false;
                }

                caller = _callers[hello.NodeId] = new Caller(hello.NodeId, address);
            }

            caller.Connections++;
            caller.DirectoryId = hello.DirectoryId;
            _ = Hear(caller);
            return true;
        }
    }

    /// <summary>Notes a request.</summary>
    /// <returns>False if the node has called from another address since, or is now known to be replaced.</returns>
    public bool Hear(Caller caller)
    {
        var registered = Image().BrokerOrNull(caller.NodeId);
        if (registered?.HasReplaced(caller.DirectoryId, caller.Address) == true)
        {
            // It was let in before this node had caught up. Its address must not beat the registration's.
            caller.BrokerEpoch = -1;
            return false;
        }

        (caller.HeardAt, caller.BrokerEpoch) = (time.GetTimestamp(), registered?.Epoch ?? -1);
        return _callers[caller.NodeId] == caller;
    }

    public void Release(Caller caller)
    {
        lock (_lock)
        {
            caller.Connections--;
        }
    }

    /// <summary>A node at one address.</summary>
    internal sealed class Caller(int id, string? address)
    {
        public int NodeId => id;

        public string? Address => address;

        public Guid DirectoryId { get; set; }

        public int Connections { get; set; }

        public long HeardAt { get; set; }

        /// <summary>The node's registration when it was last heard. A later one knows its address better.</summary>
        public long BrokerEpoch { get; set; }
    }

    private sealed record KnownPeers(object Of, ImmutableArray<int> Ids);
}
