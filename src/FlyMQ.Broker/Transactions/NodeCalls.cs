using System.Collections.Concurrent;
using FlyMQ.Metadata.Nodes;

namespace FlyMQ.Broker.Transactions;

/// <summary>
/// Sends one kind of request to other nodes. A connection carries one request at a time, so each node has a pool of
/// them, which are opened when needed. Any thread.
/// </summary>
/// <param name="nodes">Null on a single node.</param>
internal sealed class NodeCalls(INodeNetwork? nodes, NodeApi api, TimeProvider time, TransactionEvents events)
    : IDisposable
{
    /// <summary>A node accepts 128 connections of a peer, for all purposes.</summary>
    private const int ConnectionsToNode = 24;

    /// <summary>About the time in which the cluster gives up a node that hangs.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    private readonly ConcurrentDictionary<int, Pool> _pools = new();

    /// <returns>Null if the node did not answer. It may have acted on the request.</returns>
    public async ValueTask<byte[]?> AskAsync(int node, byte[] request, CancellationToken abandoned)
    {
        if (nodes is null || !nodes.Peers.Contains(node))
        {
            return null;
        }

        var pool = _pools.GetOrAdd(node, static _ => new Pool());
        using var late = new CancellationTokenSource(Timeout, time);
        using var wait = CancellationTokenSource.CreateLinkedTokenSource(late.Token, abandoned);
        INodeConnection? connection = null;
        try
        {
            await pool.Free.WaitAsync(wait.Token).ConfigureAwait(false);
            connection = pool.Idle.TryPop(out var idle) ? idle : nodes.Connect(node);
            return (await connection.AskAsync(api, request, wait.Token).ConfigureAwait(false)).ToArray();
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            abandoned.ThrowIfCancellationRequested();
            events.NoAnswer(node, e.Message);
            return null;
        }
        finally
        {
            if (connection is not null)
            {
                pool.Idle.Push(connection);
                pool.Free.Release();
            }
        }
    }

    public void Dispose()
    {
        foreach (var connection in _pools.Values.SelectMany(pool => pool.Idle))
        {
            connection.Dispose();
        }
    }

    private sealed class Pool
    {
        public SemaphoreSlim Free { get; } = new(ConnectionsToNode);

        public ConcurrentStack<INodeConnection> Idle { get; } = new();
    }
}
