using System.Collections.Immutable;
using FlyMQ.Quorum.Nodes;

namespace FlyMQ.Metadata.Tests.Nodes;

public sealed class NodeConnectionPoolTests
{
    private readonly Network _network = new();

    [Fact]
    public async Task A_caller_waits_for_a_free_connection_and_one_that_gives_up_takes_none()
    {
        using var pool = new NodeConnectionPool(_network, nodeId: 2, connections: 2);
        using var first = await pool.RentAsync(default);
        var second = await pool.RentAsync(default);
        using var giveUp = new CancellationTokenSource();
        var (abandoned, third) = (pool.RentAsync(giveUp.Token).AsTask(), pool.RentAsync(default).AsTask());

        await giveUp.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => abandoned);
        Assert.False(third.IsCompleted);
        second.Dispose();

        Assert.Same(second.Connection, (await third).Connection);
        Assert.Equal([first.Connection, second.Connection], _network.Opened);
    }

    [Fact]
    public async Task A_connection_that_comes_back_to_a_disposed_pool_is_closed()
    {
        var pool = new NodeConnectionPool(_network, nodeId: 2, connections: 2);
        var busy = await pool.RentAsync(default);
        (await pool.RentAsync(default)).Dispose();

        pool.Dispose();
        Assert.Equal([false, true], _network.Opened.Select(connection => connection.IsClosed));
        busy.Dispose();
        Assert.Equal([true, true], _network.Opened.Select(connection => connection.IsClosed));
    }

    private sealed class Network : INodeNetwork
    {
        public List<Echo> Opened { get; } = [];

        public ImmutableArray<int> Peers => [2];

        public INodeConnection Connect(int nodeId)
        {
            Opened.Add(new Echo());
            return Opened[^1];
        }

        public IMultiplexedConnection Multiplex(int nodeId) => throw new NotSupportedException();

        public void Serve(NodeApi api, NodeHandler handler) => throw new NotSupportedException();
    }

    private sealed class Echo : INodeConnection
    {
        public bool IsClosed { get; private set; }

        public ValueTask<ReadOnlyMemory<byte>> AskAsync(
            NodeApi api,
            ReadOnlyMemory<byte> request,
            CancellationToken cancellation
        ) => new(request);

        public void Dispose() => IsClosed = true;
    }
}
