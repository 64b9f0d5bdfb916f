using System.Collections.Concurrent;
using FlyMQ.Metadata.Nodes;

namespace FlyMQ.Broker.Transactions;

/// <summary>Sends one kind of request to other nodes, over connections that serve nothing else. Any thread.</summary>
/// <param name="nodes">Null on a single node.</param>
/// <param name="noAnswer">Hears of a node that did not answer, and the reason.</param>
internal sealed class NodeCalls(INodeNetwork? nodes, NodeApi api, TimeProvider time, Action<int, string> noAnswer)
    : IDisposable
{
    private readonly ConcurrentDictionary<int, IMultiplexedConnection> _connections = new();

    /// <summary>By default about the time in which the cluster gives up a node that hangs.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(3);

    /// <returns>Null if the node did not answer. It may have acted on the request.</returns>
    public async ValueTask<byte[]?> AskAsync(int node, byte[] request, CancellationToken abandoned)
    {
        if (nodes is null || !nodes.Peers.Contains(node))
        {
            return null;
        }

        var connection = _connections.GetOrAdd(node, static (id, nodes) => nodes.Multiplex(id), nodes);
        using var late = new CancellationTokenSource(Timeout, time);
        using var wait = CancellationTokenSource.CreateLinkedTokenSource(late.Token, abandoned);
        try
        {
            return (await connection.AskAsync(api, request, wait.Token).ConfigureAwait(false)).ToArray();
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            abandoned.ThrowIfCancellationRequested();
            noAnswer(node, e.Message);
            return null;
        }
    }

    public void Dispose()
    {
        foreach (var connection in _connections.Values)
        {
            connection.Dispose();
        }
    }
}
