using FlyMQ.Quorum.Nodes;
using FlyMQ.Quorum.Raft.Log;

namespace FlyMQ.Quorum.Raft.Voting;

/// <summary>What all parts of a cluster's voter work with.</summary>
/// <param name="Fatal">Ends the node.</param>
/// <param name="Ended">Cancelled when the node stops or has failed. It answers nothing from then on.</param>
internal sealed record VoterParts(
    RaftOptions Options,
    RaftLog Log,
    LogApplier Applier,
    INodeNetwork Network,
    NodeDirectory Directory,
    TimeProvider Time,
    MetadataEvents Events,
    Action<string, Exception> Fatal,
    CancellationToken Ended
)
{
    /// <summary>Empty until this node has learned it.</summary>
    public Guid ClusterId => ClusterIdOf(Options, Log, Applier);

    public static Guid ClusterIdOf(RaftOptions options, RaftLog log, LogApplier applier) =>
        (options.IsObserver ? options.ClusterId : log.State.ClusterId) is var id && id != Guid.Empty
            ? id
            : applier.Image.ClusterId;

    /// <summary>Whether a node with this cluster id belongs to another cluster.</summary>
    public bool IsForeign(Guid clusterId) =>
        clusterId != Guid.Empty && ClusterId is var own && own != Guid.Empty && own != clusterId;
}
