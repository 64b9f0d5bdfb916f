namespace FlyMQ.Quorum.Nodes;

/// <inheritdoc/>
internal sealed class MultiplexedConnection(SocketNodeNetwork network, int nodeId) : IMultiplexedConnection
{
    private readonly CancellationTokenSource _disposed = new();
    private readonly Lock _lock = new();

    // All callers share one attempt, which goes on when they give up.
    private volatile Task<PendingCalls>? _opened;

    public async Task<ReadOnlyMemory<byte>> AskAsync(
        NodeApi api,
        ReadOnlyMemory<byte> request,
        CancellationToken cancellation
    )
    {
        cancellation.ThrowIfCancellationRequested();
        var calls = await Opened().WaitAsync(cancellation).ConfigureAwait(false);
        return await calls.AskAsync(api, request, cancellation).ConfigureAwait(false);
    }

    /// <summary>Requests that wait fail now.</summary>
    public void Dispose() => _disposed.Cancel();

    private Task<PendingCalls> Opened()
    {
        var last = _opened;
        if (last is { IsCompleted: false })
        {
            return last;
        }

        if (last is { IsCompletedSuccessfully: true, Result: { HasEnded: false } calls })
        {
            if (calls.Address == network.AddressOf(nodeId))
            {
                return last;
            }

            calls.Close();
        }

        lock (_lock)
        {
            return _opened == last ? _opened = Task.Run(OpenAsync) : _opened!;
        }
    }

    private async Task<PendingCalls> OpenAsync()
    {
        var connection = new SocketNodeConnection(network, nodeId);
        var closing = _disposed.Token.Register(connection.Dispose);
        try
        {
            await connection
                .AskAsync(NodeApi.Multiplex, default, SocketNodeNetwork.HandshakeTimeout, CancellationToken.None)
                .ConfigureAwait(false);
        }
        catch
        {
            closing.Unregister();
            connection.Dispose();
            throw;
        }

        var (link, address) = connection.Link;
        var calls = new PendingCalls(link, address, network.Time);
        _ = RunAsync();
        return calls;

        async Task RunAsync()
        {
            await calls.RunAsync().ConfigureAwait(false);
            closing.Unregister();
            connection.Dispose();
            link.Dispose();
        }
    }
}
