using System.Net;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Tests.Running;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.TestKit.Wire;
using static FlyMQ.TestKit.Wire.Words;

namespace FlyMQ.Broker.Tests.Network;

/// <summary>Clients that try to misuse the room that a full broker makes for other addresses.</summary>
public sealed class DisplacementTests(DisplacementTests.SmallBroker broker) : IClassFixture<DisplacementTests.SmallBroker>, IAsyncLifetime
{
    private const int MaxConnections = 32;

    private readonly List<Client> _open = [];

    public async ValueTask InitializeAsync() => await OpenAreAsync(0);

    public async ValueTask DisposeAsync()
    {
        foreach (var client in _open)
        {
            await client.DisposeAsync();
        }
    }

    [Fact]
    public async Task Connections_that_came_while_there_was_room_are_never_displaced()
    {
        var proxy = await ConnectAsync(MaxConnections - 4, "127.0.0.2");
        var attacker = await ConnectAsync(4, "127.0.0.3");

        for (var i = 0; i < 10; i++)
        {
            // The attacker displaces a connection from one address, and fills the room again from the other.
            await (await ConnectAsync(1, "127.0.0.4"))[0].DisposeAsync();
            await attacker[^1].IsClosedAsync();
            await OpenAreAsync(MaxConnections - 1);
            attacker = await ConnectAsync(1, "127.0.0.3");
        }

        foreach (var client in proxy)
        {
            Assert.NotEmpty((await client.AskAsync(new ApiVersionsRequest(), 0)).ApiKeys);
        }
    }

    [Fact]
    public async Task A_displaced_connection_ends_even_if_its_produce_without_acks_still_waits()
    {
        var hog = await ConnectAsync(MaxConnections, "127.0.0.2");
        await hog[0].CreateAsync("waiting");
        broker.Logs.Room = new TaskCompletionSource();
        try
        {
            // Zeros need a place among the heavy work, and room in the tails for that.
            using var builder = new RecordBatchBuilder { Compression = CompressionType.Zstd };
            await hog[^1].SendBytesAsync(hog[^1].Encode(Produce("waiting", builder.Append(Batches.NowMs(), null, new byte[4 << 20]).Build(), acks: 0), 9).Frame);
            await Until.TrueAsync(() => Task.FromResult(broker.Broker.Requests.Single(a => a.Api.Key == ApiKey.Produce).Requests().Any(r => r.Count > 0)), "the produce");

            await ConnectAsync(1, "127.0.0.3");

            await OpenAreAsync(MaxConnections);
        }
        finally
        {
            broker.Logs.Room.SetResult();
        }
    }

    private Task OpenAreAsync(int connections) => Until.TrueAsync(() => Task.FromResult(broker.Broker.ActiveConnections == connections), $"{connections} open connections");

    private async Task<List<Client>> ConnectAsync(int connections, string from)
    {
        for (var i = 0; i < connections; i++)
        {
            _open.Add(await Client.ConnectAsync(broker.Address, IPAddress.Parse(from)));
            await _open[^1].AskAsync(new ApiVersionsRequest(), 0);
        }

        return _open[^connections..];
    }

    public sealed class SmallBroker : TestBroker
    {
        internal HeldLogs Logs { get; private set; } = null!;

        private protected override NodeContext Change(NodeContext node) => node with { Logs = Logs = new HeldLogs((LogStore)node.Logs) };

        private protected override BrokerSettings Change(BrokerSettings settings) =>
            settings with { Network = new NetworkLimits { RequestStallMs = 600_000, MaxConnections = MaxConnections } };
    }
}
