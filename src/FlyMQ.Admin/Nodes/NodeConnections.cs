using System.Collections.Concurrent;
using FlyMQ.Metadata.Nodes;

namespace FlyMQ.Admin.Nodes;

/// <summary>The admin API's connections to one other node. They open when needed, and are kept. Thread-safe.</summary>
internal sealed class NodeConnections(INodeNetwork nodes, int node) : IDisposable
{
    /// <summary>More handshakes at once could displace those of the cluster's own connections.</summary>
    private const int Max = 8;

    private readonly SemaphoreSlim _free = new(Max);
    private readonly ConcurrentStack<INodeConnection> _idle = new();

    /// <exception cref="IOException">The node was not reached, or did not answer. It may have acted.</exception>
    public async Task<byte[]> AskAsync(NodeApi api, ReadOnlyMemory<byte> request, CancellationToken cancellation)
    {
        await _free.WaitAsync(cancellation);
        var connection = _idle.TryPop(out var kept) ? kept : nodes.Connect(node);
        try
        {
            return (await connection.AskAsync(api, request, cancellation)).ToArray();
        }
        finally
        {
            _idle.Push(connection);
            _free.Release();
            // The answer may arrive on a thread that polls sockets.
            await Task.Yield();
        }
    }

    public void Dispose()
    {
        while (_idle.TryPop(out var connection))
        {
            connection.Dispose();
        }
    }
}
