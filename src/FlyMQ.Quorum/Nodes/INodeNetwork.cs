using System.Buffers;
using System.Collections.Immutable;

namespace FlyMQ.Quorum.Nodes;

/// <summary>
/// Requests between the nodes of one cluster. Both ends of a connection have proved that they know the cluster's
/// secret. No limit for clients applies here.
/// </summary>
public interface INodeNetwork
{
    /// <summary>The ids of the other voters and registered brokers. They change with the image.</summary>
    ImmutableArray<int> Peers { get; }

    /// <summary>Where a node is reached, this one too, as host:port; null if that is not known.</summary>
    string? AddressOf(int nodeId) => null;

    /// <summary>A connection of the caller's own, so that its requests never queue behind those of others.</summary>
    INodeConnection Connect(int nodeId);

    /// <summary>A connection for many callers, where a request that waits at the node delays no other.</summary>
    internal IMultiplexedConnection Multiplex(int nodeId);

    /// <summary>Answers one kind of request from now on. Until then such a request fails at its sender.</summary>
    void Serve(NodeApi api, NodeHandler handler);
}

/// <summary>
/// Answers one request. An exception fails it at its sender, and closes a connection that is not multiplexed.
/// </summary>
/// <param name="request">The whole request, valid until the handler ends.</param>
/// <param name="answer">Sent when the handler has ended.</param>
public delegate ValueTask NodeHandler(INodePeer peer, ReadOnlyMemory<byte> request, IBufferWriter<byte> answer);

/// <summary>
/// The sending end of a connection, as a handler sees it. One instance lives as long as the connection. On a
/// multiplexed connection each request has its own, which is closed when the sender gives up.
/// </summary>
public interface INodePeer
{
    int NodeId { get; }

    /// <summary>Cancelled as soon as the connection closes, also while a handler runs.</summary>
    CancellationToken Closed { get; }
}

/// <summary>
/// Sends requests to one node, one at a time. It connects when needed, and resolves the host's name each time.
/// </summary>
public interface INodeConnection : IDisposable
{
    /// <summary>A failure or a cancellation closes the socket, and the next request opens a new one.</summary>
    /// <returns>The answer, valid until the next request.</returns>
    /// <exception cref="IOException">
    /// The node was not reached, or did not answer. It may have acted on the request.
    /// </exception>
    ValueTask<ReadOnlyMemory<byte>> AskAsync(NodeApi api, ReadOnlyMemory<byte> request, CancellationToken cancellation);

    /// <summary>
    /// Asks with a limit on silence, not on the whole call, which therefore succeeds on a link of any speed. A
    /// connection that cannot see its bytes move takes the whole call for silence.
    /// </summary>
    /// <param name="silence">Includes connecting, and the time that the node takes to answer.</param>
    /// <returns>The answer, valid until the next request.</returns>
    /// <exception cref="IOException">
    /// The node was not reached, or no byte has moved for at least that time. It may have acted on the request.
    /// </exception>
    public async ValueTask<ReadOnlyMemory<byte>> AskAsync(
        NodeApi api,
        ReadOnlyMemory<byte> request,
        TimeSpan silence,
        CancellationToken cancellation
    )
    {
        using var wait = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        wait.CancelAfter(silence);
        try
        {
            return await AskAsync(api, request, wait.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            cancellation.ThrowIfCancellationRequested();
            throw new IOException($"no answer within {silence.TotalMilliseconds:0} ms");
        }
    }
}
