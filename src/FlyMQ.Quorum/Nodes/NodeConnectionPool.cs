using System.Collections.Concurrent;

namespace FlyMQ.Quorum.Nodes;

/// <summary>
/// The connections to one node: at most so many that carry one request at a time, and a multiplexed one. They open
/// when needed, and are kept. Safe to call from any thread.
/// </summary>
public sealed class NodeConnectionPool(INodeNetwork nodes, int nodeId, int connections) : IDisposable
{
    private readonly SemaphoreSlim _free = new(connections);
    private readonly ConcurrentStack<INodeConnection> _idle = new();
    private IMultiplexedConnection? _multiplexed;
    private volatile bool _isDisposed;

    /// <summary>Waits until a connection is free.</summary>
    public async ValueTask<Lease> RentAsync(CancellationToken cancellation)
    {
        await _free.WaitAsync(cancellation).ConfigureAwait(false);
        return new Lease(this, _idle.TryPop(out var idle) ? idle : nodes.Connect(nodeId));
    }

    /// <summary>A request that waits at the node holds no connection, once the cluster has multiplexed ones.</summary>
    /// <returns>A copy of the answer.</returns>
    /// <exception cref="IOException">The node was not reached, or did not answer. It may have acted.</exception>
    public async Task<byte[]> AskAsync(NodeApi api, ReadOnlyMemory<byte> request, CancellationToken cancellation)
    {
        if (Multiplexed() is { } shared)
        {
            return (await shared.AskAsync(api, request, cancellation).ConfigureAwait(false)).ToArray();
        }

        using var lease = await RentAsync(cancellation).ConfigureAwait(false);
        return (await lease.Connection.AskAsync(api, request, cancellation).ConfigureAwait(false)).ToArray();
    }

    /// <summary>A rented connection is closed when it comes back.</summary>
    public void Dispose()
    {
        _isDisposed = true;
        // A connection that comes back now is either found here, or sees the flag.
        Interlocked.MemoryBarrier();
        Volatile.Read(ref _multiplexed)?.Dispose();
        while (_idle.TryPop(out var connection))
        {
            connection.Dispose();
        }
    }

    private IMultiplexedConnection? Multiplexed()
    {
        if (Volatile.Read(ref _multiplexed) is null && nodes.Multiplex(nodeId) is { } made)
        {
            if (Interlocked.CompareExchange(ref _multiplexed, made, null) is not null || _isDisposed)
            {
                made.Dispose();
            }
        }

        return Volatile.Read(ref _multiplexed);
    }

    private void Return(INodeConnection connection)
    {
        _idle.Push(connection);
        if (_isDisposed)
        {
            Dispose();
        }

        _free.Release();
    }

    /// <summary>The connection and its last answer belong to the holder until the lease is disposed.</summary>
    public readonly struct Lease(NodeConnectionPool pool, INodeConnection connection) : IDisposable
    {
        public INodeConnection Connection => connection;

        public void Dispose() => pool.Return(connection);
    }
}
