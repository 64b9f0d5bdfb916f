namespace FlyMQ.Quorum.Nodes;

/// <summary>One kind of call between nodes. <see cref="NodeCalls"/> asks and serves it.</summary>
public sealed record NodeCall<TRequest, TAnswer>(
    NodeApi Api,
    NodeEncoding<TRequest> Request,
    NodeEncoding<TAnswer> Answer
)
{
    /// <summary>The wait for another node's answer.</summary>
    public TimeSpan Limit { get; init; } = NodeCall.DefaultLimit;

    /// <summary>The callee leaves the thread that polls sockets before it decodes the request.</summary>
    public bool RunsInPool { get; init; }
}

public static class NodeCall
{
    /// <summary>About the time in which the cluster gives up a node that hangs.</summary>
    public static readonly TimeSpan DefaultLimit = TimeSpan.FromSeconds(3);

    public static NodeCall<TRequest, TAnswer> Of<TRequest, TAnswer>(NodeApi api, TimeSpan? limit = null)
        where TRequest : INodeMessage<TRequest>
        where TAnswer : INodeMessage<TAnswer> =>
        new(api, NodeEncoding.Of<TRequest>(), NodeEncoding.Of<TAnswer>()) { Limit = limit ?? DefaultLimit };

    /// <summary>A call whose messages are bytes already, or are empty.</summary>
    public static NodeCall<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>> Raw(NodeApi api, TimeSpan limit) =>
        new(api, NodeEncoding.Raw, NodeEncoding.Raw) { Limit = limit };
}

/// <summary>The node that asks, as the handler of a <see cref="NodeCall{TRequest,TAnswer}"/> sees it.</summary>
/// <param name="RequestBytes">0 if this node asks itself.</param>
/// <param name="Abandoned">Cancelled when the caller has given up.</param>
public readonly record struct NodeCaller(int NodeId, int RequestBytes, CancellationToken Abandoned);
