namespace FlyMQ.Quorum.Nodes;

/// <summary>Another node was reached, but its configuration does not fit this node's. No request was sent.</summary>
internal sealed class NodeMismatchException(string message, bool hasWrongOwnId = false, Exception? inner = null)
    : IOException(message, inner)
{
    /// <summary>The list of nodes shows that this process is not the node whose id it has.</summary>
    public bool HasWrongOwnId => hasWrongOwnId;

    /// <summary>Another machine has registered under this node's id.</summary>
    public bool IsReplaced { get; init; }

    /// <summary>The other node runs a release before 0.2.0.</summary>
    public bool IsPeerTooOld { get; init; }
}
