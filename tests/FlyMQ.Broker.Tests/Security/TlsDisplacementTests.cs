using System.Net;
using FlyMQ.Broker.Limits;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.TestKit.Wire;

namespace FlyMQ.Broker.Tests.Security;

public sealed class TlsDisplacementTests(TlsDisplacementTests.Broker broker) : IClassFixture<TlsDisplacementTests.Broker>, IAsyncDisposable
{
    private const int Limit = 4 << 20, PlainBytes = ConnectionMemory.BytesOfConnection + BlockPool.SmallBytes;

    private readonly Queue<Client> _open = [];

    public async ValueTask DisposeAsync() => await Task.WhenAll(_open.Select(client => client.DisposeAsync().AsTask()));

    [Fact]
    public async Task Clients_with_TLS_that_displace_plain_ones_leave_the_memory_near_its_limit()
    {
        await FillWithProvisionalConnectionsAsync();

        // Each unfinished handshake takes 376 KiB. Together they would double the memory.
        for (var i = 1; i <= 12; i++)
        {
            _open.Enqueue(await Client.ConnectAsync(broker.Mutual, IPAddress.Parse($"127.0.1.{i}")));
            await AllAreCountedAsync();
        }

        Assert.InRange(broker.Load.ConnectionMemoryBytes, 0, Limit / 4 * 7);
    }

    // A connection is provisional if it finds the broker nearly full. So the client replaces each of its connections once.
    private async Task FillWithProvisionalConnectionsAsync()
    {
        const int connections = (Limit / PlainBytes) - 3, atOnce = 5;
        for (var i = 0; i < 2 * connections; i++)
        {
            if (_open.Count == connections)
            {
                await Task.WhenAll(Enumerable.Range(0, atOnce).Select(_ => _open.Dequeue().DisposeAsync().AsTask()));
                await AllAreCountedAsync();
            }

            var client = await Client.ConnectAsync(broker.Address);
            _open.Enqueue(client);
            await client.AskAsync(new ApiVersionsRequest(), 0);
        }
    }

    private Task AllAreCountedAsync() => Until.TrueAsync(
        () => Task.FromResult(broker.Broker.ActiveConnections + broker.Load.RefusedByMemory == _open.Count), "each connection is open, or counted as refused");

    public sealed class Broker : TlsTests.Broker
    {
        private protected override BrokerSettings Change(BrokerSettings settings) => base.Change(settings) with { Network = settings.Network with { ConnectionMemoryBytes = Limit } };
    }
}
