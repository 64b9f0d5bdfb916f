using System.Buffers;
using System.Net.Sockets;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Network;
using FlyMQ.Broker.Tests.Running;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Protocol.Messages.Configs;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.TestKit.Wire;
using static FlyMQ.TestKit.Wire.Words;

namespace FlyMQ.Broker.Tests.Network;

/// <summary>Clients that leave something behind: their places and sockets are free soon.</summary>
public sealed class GoneClientsTests(GoneClientsTests.HurriedBroker broker) : IClassFixture<GoneClientsTests.HurriedBroker>
{
    private const int Tcp = 6, TcpMaxSegment = 2;

    [Fact]
    public async Task A_client_that_goes_while_it_waits_frees_its_place_also_if_it_has_sent_more_than_is_read()
    {
        await using var admin = await broker.ConnectAsync();
        await admin.CreateAsync("waited-at");
        await using (var gone = await broker.ConnectAsync())
        {
            var request = Fetch("waited-at", 0);
            (request.MinBytes, request.MaxWaitMs) = (1 << 20, int.MaxValue);
            // More than the receive buffer takes, and no more than the socket has room for behind it.
            await gone.SendBytesAsync(gone.Encode(request, 12).Frame.Concat(new byte[BlockPool.BlockBytes + 30_000]).ToArray());
            await Until.TrueAsync(() => Task.FromResult(broker.Load.RequestsInFlight == 1), "the fetch that waits");
        }

        await Until.TrueAsync(() => Task.FromResult(broker.Broker.ActiveConnections == 1), "the place of the client that has gone");
    }

    /// <summary>Each answer made the connection look alive. Thousands of such clients kept every place for minutes.</summary>
    [Fact]
    public async Task A_client_that_leaves_many_short_fetches_frees_its_place_and_they_are_not_started()
    {
        const int fetches = 1000;
        await using var admin = await broker.ConnectAsync();
        await admin.CreateAsync("polled");
        var before = Started(ApiKey.Fetch);
        await using (var gone = await broker.ConnectAsync())
        {
            var request = Fetch("polled", 0);
            (request.MinBytes, request.MaxWaitMs) = (1, 400);
            await gone.SendBytesAsync(Enumerable.Range(0, fetches).SelectMany(_ => gone.Encode(request, 4).Frame).ToArray());
            await Until.TrueAsync(() => Task.FromResult(Started(ApiKey.Fetch) > before), "the first fetch");
        }

        await Until.TrueAsync(() => Task.FromResult(broker.Broker.ActiveConnections == 1), "the place of the client that has gone");
        Assert.InRange(Started(ApiKey.Fetch) - before, 1, fetches / 10);
    }

    [Fact]
    public async Task A_producer_without_acks_that_has_gone_keeps_its_place_only_while_places_are_plenty()
    {
        await using var admin = await broker.ConnectAsync();
        await admin.CreateAsync("left");
        broker.Logs.Room = new TaskCompletionSource();
        List<Client> others = [];
        try
        {
            var before = Started(ApiKey.Produce);
            await using (var gone = await broker.ConnectAsync())
            {
                // Zeros need a place among the heavy work, and room in the tails for that.
                using var builder = new RecordBatchBuilder { Compression = CompressionType.Zstd };
                await gone.SendBytesAsync(gone.Encode(Produce("left", builder.Append(Batches.NowMs(), null, new byte[4 << 20]).Build(), acks: 0), 9).Frame);
                await Until.TrueAsync(() => Task.FromResult(Started(ApiKey.Produce) > before), "the produce");
            }

            // Some beats of the connection's heart.
            await Task.Delay(3000);
            Assert.Equal(2, broker.Broker.ActiveConnections);
            while (others.Count < HurriedBroker.Places / 2)
            {
                others.Add(await broker.ConnectAsync());
            }

            await Until.TrueAsync(
                async () =>
                {
                    // Each of the others is counted once it has been answered.
                    await Task.WhenAll(others.Select(other => other.AskAsync(new ApiVersionsRequest { ClientSoftwareName = "test", ClientSoftwareVersion = "1" })));
                    return broker.Broker.ActiveConnections == 1 + others.Count;
                },
                "the place of the client that has gone");
        }
        finally
        {
            foreach (var other in others)
            {
                await other.DisposeAsync();
            }

            broker.Logs.Room.SetResult();
        }

        Assert.Equal(0, await admin.AppendAsync("left", Batches.Of("first")));
    }

    /// <summary>A client that matches answers by their order took the answer to another request.</summary>
    [Fact]
    public async Task A_client_that_has_ended_its_side_gets_no_answer_after_one_that_was_left_out()
    {
        await using var admin = await broker.ConnectAsync();
        await admin.CreateAsync("half");
        var fetch = Fetch("half", 0);
        (fetch.MinBytes, fetch.MaxWaitMs) = (1 << 20, int.MaxValue);
        var asked = new ArrayBufferWriter<byte>();
        Frame.WriteRequest(asked, 12, 1, "client", fetch);
        Frame.WriteRequest(asked, 0, 2, "client", new ApiVersionsRequest());
        Frame.WriteRequest(asked, 9, 3, "client", Produce("half", Batches.Of("last"), acks: 1));
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(broker.Address);
        await socket.SendAsync(asked.WrittenMemory);
        socket.Shutdown(SocketShutdown.Send);

        Assert.Equal(0, await socket.ReceiveAsync(new byte[1]));
        Assert.Equal(1, (await admin.ListOffsetAsync("half", -1)).Offset);
    }

    [Fact]
    public async Task A_client_that_ends_and_does_not_read_its_answers_keeps_no_socket()
    {
        await using var admin = await broker.ConnectAsync();
        const string topic = "unread";
        await admin.CreateAsync(topic);
        await Until.TrueAsync(() => Task.FromResult(broker.Broker.ActiveConnections == 1), "the end of earlier clients");
        // Small segments and a small window, so that the answers wait in the broker and not in the sockets' buffers.
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { ReceiveBufferSize = 1 };
        socket.SetRawSocketOption(Tcp, TcpMaxSegment, BitConverter.GetBytes(500));
        await socket.ConnectAsync(broker.Address);
        var request = new DescribeConfigsRequest { Resources = [new() { ResourceType = 2, ResourceName = topic }], IncludeDocumentation = true, IncludeSynonyms = true };
        var asked = new ArrayBufferWriter<byte>();
        Frame.WriteRequest(asked, 4, 1, "client", request);
        var answerBytes = Frame.SizePrefix + (await admin.AskFrameAsync(request, 4)).Length;
        var count = 3 * ResponseWriter.PieceBytes / answerBytes;
        var before = Described();
        for (var i = 0; i < count; i++)
        {
            await socket.SendAsync(asked.WrittenMemory);
        }

        var answered = 0L;
        await Until.TrueAsync(
            async () =>
            {
                var last = answered;
                answered = Described() - before;
                await Task.Delay(50);
                return answered > 0 && answered == last;
            },
            "the answer that waits for the client");
        Assert.InRange(answered, 1, count - 1);
        socket.Shutdown(SocketShutdown.Send);
        await Until.TrueAsync(() => Task.FromResult(broker.Broker.ActiveConnections == 1), "the end of the connection");

        // What the broker still had is gone with its socket. Only what lay in the sockets' buffers arrives.
        var received = 0;
        var buffer = new byte[64 << 10];
        try
        {
            while (await socket.ReceiveAsync(buffer) is > 0 and var bytes)
            {
                received += bytes;
            }
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.ConnectionReset)
        {
        }

        Assert.InRange(received, 1, (count * answerBytes) - 1);
    }

    private long Described() => Started(ApiKey.DescribeConfigs);

    private long Started(ApiKey api) => broker.Broker.Requests.Single(a => a.Api.Key == api).Requests().Sum(r => r.Count);

    public sealed class HurriedBroker : TestBroker
    {
        public const int Places = 16;

        internal HeldLogs Logs { get; private set; } = null!;

        private protected override NodeContext Change(NodeContext node) => node with { Logs = Logs = new HeldLogs((LogStore)node.Logs) };

        private protected override BrokerSettings Change(BrokerSettings settings) => settings with { Network = new NetworkLimits { RequestStallMs = 300, MaxConnections = Places } };
    }
}
