using System.Buffers;
using System.Collections.Concurrent;

namespace FlyMQ.Quorum.Nodes;

/// <summary>
/// Asks and serves calls between nodes. Each instance has one multiplexed connection to each node that it asks, so the
/// large or many calls of one owner do not hold up another's. Safe to call from any thread.
/// </summary>
/// <param name="ownId">A call to this node runs its handler directly, without encoding or time limit.</param>
/// <param name="nodes">Null on a single node.</param>
/// <param name="noAnswer">Hears of a node that did not answer <see cref="TryAskAsync"/>, and the reason.</param>
public sealed class NodeCalls(int ownId, INodeNetwork? nodes, TimeProvider time, Action<int, string>? noAnswer = null)
    : IDisposable
{
    private readonly ConcurrentDictionary<int, IMultiplexedConnection> _connections = new();
    private readonly ConcurrentDictionary<NodeApi, Delegate> _handlers = new();

    /// <summary>Answers a call of the other nodes from now on.</summary>
    public static void Serve<TRequest, TAnswer>(
        INodeNetwork? nodes,
        NodeCall<TRequest, TAnswer> call,
        Func<TRequest, NodeCaller, ValueTask<TAnswer>> handle
    ) => nodes?.Serve(call.Api, async (peer, request, answer) =>
        {
            if (call.RunsInPool)
            {
                await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            }

            var caller = new NodeCaller(peer.NodeId, request.Length, peer.Closed);
            var served = await handle(call.Request.Decode(request), caller).ConfigureAwait(false);
            answer.Write(call.Answer.Encode(served).Span);
        });

    /// <summary>Asks over a plain connection that is closed afterwards. That suits a call that is rare.</summary>
    /// <exception cref="IOException">The node was not reached, or did not answer in time. It may have acted.</exception>
    public static async Task<TAnswer> AskOnceAsync<TRequest, TAnswer>(
        INodeNetwork nodes,
        TimeProvider time,
        NodeCall<TRequest, TAnswer> call,
        int node,
        TRequest request,
        CancellationToken abandoned
    )
    {
        using var connection = nodes.Connect(node);
        var bytes = call.Request.Encode(request);
        var answer = await WithinAsync(call.Limit, time, SendAsync, abandoned).ConfigureAwait(false);
        // The connection owns the answer's memory.
        return call.Answer.Decode(answer.ToArray());

        Task<ReadOnlyMemory<byte>> SendAsync(CancellationToken wait) =>
            connection.AskAsync(call.Api, bytes, wait).AsTask();
    }

    /// <summary>Answers a call from now on, also when this instance asks its own node.</summary>
    public void Serve<TRequest, TAnswer>(
        NodeCall<TRequest, TAnswer> call,
        Func<TRequest, NodeCaller, ValueTask<TAnswer>> handle
    )
    {
        _handlers[call.Api] = handle;
        Serve(nodes, call, handle);
    }

    /// <exception cref="IOException">The node was not reached, or did not answer in time. It may have acted.</exception>
    public async ValueTask<TAnswer> AskAsync<TRequest, TAnswer>(
        NodeCall<TRequest, TAnswer> call,
        int node,
        TRequest request,
        CancellationToken abandoned
    )
    {
        if (node == ownId)
        {
            var handle = (Func<TRequest, NodeCaller, ValueTask<TAnswer>>)_handlers[call.Api];
            return await handle(request, new NodeCaller(ownId, RequestBytes: 0, abandoned)).ConfigureAwait(false);
        }

        var connection = _connections.GetOrAdd(
            node,
            static (id, nodes) => (nodes ?? throw new IOException($"node {id} is not known")).Multiplex(id),
            nodes
        );
        var bytes = call.Request.Encode(request);
        var answer = await WithinAsync(call.Limit, time, wait => connection.AskAsync(call.Api, bytes, wait), abandoned)
            .ConfigureAwait(false);
        return call.Answer.Decode(answer);
    }

    /// <returns><paramref name="unanswered"/> if there is no such node, or it did not answer. It may have acted.</returns>
    public async ValueTask<TAnswer?> TryAskAsync<TRequest, TAnswer>(
        NodeCall<TRequest, TAnswer> call,
        int node,
        TRequest request,
        CancellationToken abandoned,
        TAnswer? unanswered = default
    )
    {
        if (node != ownId && nodes?.Peers.Contains(node) != true)
        {
            return unanswered;
        }

        try
        {
            return await AskAsync(call, node, request, abandoned).ConfigureAwait(false);
        }
        catch (IOException error) when (node != ownId)
        {
            noAnswer?.Invoke(node, error.Message);
            return unanswered;
        }
    }

    /// <summary>Calls that wait for other nodes fail now.</summary>
    public void Dispose()
    {
        foreach (var connection in _connections.Values)
        {
            connection.Dispose();
        }
    }

    private static async Task<ReadOnlyMemory<byte>> WithinAsync(
        TimeSpan limit,
        TimeProvider time,
        Func<CancellationToken, Task<ReadOnlyMemory<byte>>> send,
        CancellationToken abandoned
    )
    {
        using var late = new CancellationTokenSource(limit, time);
        using var wait = CancellationTokenSource.CreateLinkedTokenSource(late.Token, abandoned);
        try
        {
            return await send(wait.Token).ConfigureAwait(false);
        }
        catch (Exception error)
            when (error is OperationCanceledException || (error is IOException && abandoned.IsCancellationRequested))
        {
            // A caller that has given up gets a cancellation, whatever became of the connection.
            abandoned.ThrowIfCancellationRequested();
            throw new IOException($"no answer within {limit.TotalMilliseconds:0} ms", error);
        }
    }
}
