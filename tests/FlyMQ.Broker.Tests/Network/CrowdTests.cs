using System.Buffers;
using System.Net.Sockets;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Tests.Running;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.TestKit.Wire;
using static FlyMQ.TestKit.Wire.Words;

namespace FlyMQ.Broker.Tests.Network;

/// <summary>Hundreds of clients that each hold more than they need, beside one that is healthy. Without a common bound they would hold three to ten times as much as connections may.</summary>
public sealed class CrowdTests(CrowdTests.SmallBroker broker) : IClassFixture<CrowdTests.SmallBroker>
{
    private const int Crowd = 200, Limit = 24 << 20, BatchBytes = 500_000;
    private const int Tcp = 6, TcpMaxSegment = 2;

    // With half of the limit in blocks, memory is short.
    private const long Short = (Limit + (Crowd * ConnectionMemory.BytesOfConnection)) / 2;

    [Theory]
    [InlineData(0)]
    [InlineData(1000)]
    public async Task Clients_that_read_large_answers_slowly_take_little_and_some_have_to_go(int readBytes)
    {
        await using var healthy = await ConnectAloneAsync();
        var topic = $"large-{readBytes}";
        await healthy.CreateAsync(topic);
        var values = Enumerable.Range(0, 4).Select(i => new string((char)('a' + i), BatchBytes)).ToList();
        foreach (var value in values)
        {
            await healthy.AppendAsync(topic, Batches.Of(value));
        }

        await using var peak = new Peak(broker);
        List<Socket> crowd = [.. Enumerable.Range(0, Crowd).Select(_ => Narrow())];
        try
        {
            var request = new ArrayBufferWriter<byte>();
            Frame.WriteRequest(request, 12, 1, "slow", Fetch(topic, 0, maxBytes: 50 << 20, partitionMaxBytes: 50 << 20));
            await Task.WhenAll(crowd.Select(async socket =>
            {
                await socket.ConnectAsync(broker.Address);
                await socket.SendAsync(request.WrittenMemory);
            }));
            await Until.TrueAsync(() => Task.FromResult(peak.Bytes > Short), "many answers");
            while (broker.Broker.ActiveConnections > Crowd - 5)
            {
                Assert.InRange(peak.Bytes, 0, Limit);
                Assert.Equal(values, (await healthy.FetchAsync(Fetch(topic, 0, maxBytes: 50 << 20, partitionMaxBytes: 50 << 20))).Values());
                crowd.ForEach(socket => socket.Receive(new byte[readBytes], SocketFlags.None, out _));
                await Task.Delay(50);
            }
        }
        finally
        {
            crowd.ForEach(socket => socket.Dispose());
        }

        Assert.InRange(peak.Bytes, Short, Limit);
    }

    [Fact]
    public async Task Requests_behind_a_fetch_that_waits_take_little_and_end_its_wait_when_memory_is_short()
    {
        await using var healthy = await ConnectAloneAsync();
        await healthy.CreateAsync("awaited-by-many");
        var fetch = Fetch("awaited-by-many", 0);
        (fetch.MinBytes, fetch.MaxWaitMs) = (1, int.MaxValue);
        var requests = new ArrayBufferWriter<byte>();
        Frame.WriteRequest(requests, 12, 1, "waiting", fetch);
        for (var id = 2; id < 10; id++)
        {
            Frame.WriteRequest(requests, 0, id, new string('c', 30_000), new ApiVersionsRequest());
        }

        await using var peak = new Peak(broker);
        var crowd = await Task.WhenAll(Enumerable.Range(0, Crowd).Select(_ => broker.ConnectAsync()));
        var sending = Task.WhenAll(crowd.Select(client => client.SendBytesAsync(requests.WrittenMemory)));
        await Until.TrueAsync(() => Task.FromResult(peak.Bytes > Short), "many requests");
        await Until.TrueAsync(() => Task.FromResult(broker.Load.ConnectionMemoryBytes <= Short), "requests that are answered instead of waiting");

        Assert.InRange(peak.Bytes, Short, Limit);
        Assert.Equal(Crowd + 1, broker.Broker.ActiveConnections);
        // Those that wait still are answered when there are records, and so is what they have sent behind.
        await healthy.AppendAsync("awaited-by-many", Batches.Of("a"));
        await sending;
        foreach (var client in crowd)
        {
            for (var id = 1; id < 10; id++)
            {
                Assert.Equal(id, BitConverter.ToInt32([.. (await client.ReceiveFrameAsync()).Take(4).Reverse()]));
            }

            await client.DisposeAsync();
        }
    }

    [Theory]
    [InlineData(new byte[] { 0, 0, 1 })]
    [InlineData(new byte[] { 0, 15, 0, 0, 0, 0 })]
    public async Task Clients_that_stop_in_the_middle_of_a_small_or_large_request_have_to_go_when_memory_is_short(byte[] beginning)
    {
        await using var healthy = await ConnectAloneAsync();
        await using var peak = new Peak(broker);
        var crowd = await Task.WhenAll(Enumerable.Range(0, Crowd).Select(_ => broker.ConnectAsync()));
        foreach (var client in crowd)
        {
            await client.SendBytesAsync(beginning);
        }

        await Until.TrueAsync(() => Task.FromResult(peak.Bytes > Short), "blocks with a few bytes each");
        await Until.TrueAsync(() => Task.FromResult(broker.Load.ConnectionMemoryBytes <= Short), "the end of some clients");
        Assert.InRange(peak.Bytes, Short, Limit);
        Assert.NotEmpty((await healthy.AskAsync(new ApiVersionsRequest(), 0)).ApiKeys);
        foreach (var client in crowd)
        {
            await client.DisposeAsync();
        }
    }

    private async Task<Client> ConnectAloneAsync()
    {
        var client = await broker.ConnectAsync();
        await client.AskAsync(new ApiVersionsRequest(), 0);
        await Until.TrueAsync(() => Task.FromResult(broker.Broker.ActiveConnections == 1), "the end of earlier clients");
        return client;
    }

    /// <summary>A socket with small segments and a small window, so that answers wait in the broker and not in the sockets' buffers.</summary>
    private static Socket Narrow()
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { Blocking = false, ReceiveBufferSize = 1 };
        socket.SetRawSocketOption(Tcp, TcpMaxSegment, BitConverter.GetBytes(500));
        return socket;
    }

    /// <summary>The most memory that connections have taken since it began.</summary>
    internal sealed class Peak : IAsyncDisposable
    {
        private readonly PeriodicTimer _timer = new(TimeSpan.FromMilliseconds(1));
        private readonly Task _looking;
        private long _bytes;

        public Peak(TestBroker broker) => _looking = LookAsync(broker);

        public long Bytes => Volatile.Read(ref _bytes);

        public async ValueTask DisposeAsync()
        {
            _timer.Dispose();
            await _looking;
        }

        private async Task LookAsync(TestBroker broker)
        {
            while (await _timer.WaitForNextTickAsync())
            {
                Volatile.Write(ref _bytes, Math.Max(_bytes, broker.Load.ConnectionMemoryBytes));
            }
        }
    }

    public sealed class SmallBroker : TestBroker
    {
        private protected override BrokerSettings Change(BrokerSettings settings) => settings with { Network = new NetworkLimits { ConnectionMemoryBytes = Limit, RequestStallMs = 1000 } };
    }
}

/// <summary>As many clients as there may be. They take five times the limit if each of them can have a whole block.</summary>
public sealed class FullCrowdTests(FullCrowdTests.FullBroker broker) : IClassFixture<FullCrowdTests.FullBroker>
{
    private const int Crowd = 340, Limit = Crowd * (ConnectionMemory.BytesOfConnection + BlockPool.SmallBytes), PartBytes = 60_000;

    [Fact]
    public async Task Connections_that_send_most_of_a_small_request_hardly_pass_the_limit()
    {
        await using var peak = new CrowdTests.Peak(broker);
        var crowd = await Task.WhenAll(Enumerable.Range(0, Crowd).Select(_ => broker.ConnectAsync()));
        // A connection that is still in the backlog would be refused once the others have sent their bytes.
        await Until.TrueAsync(() => Task.FromResult(broker.Load.ConnectionMemoryBytes == Limit), "the connections");

        // A produce of 65,000 bytes.
        var part = new byte[PartBytes];
        new byte[] { 0, 0, 253, 232, 0, 0, 0, 8 }.CopyTo(part, 0);
        foreach (var client in crowd)
        {
            await client.SendBytesAsync(part);
        }

        // The first ones have whole blocks. The others are charged like large requests.
        await Until.TrueAsync(() => Task.FromResult(broker.Load.RequestMemoryBytes > Crowd * PartBytes * 3L / 4), "the requests");
        await Until.TrueAsync(() => Task.FromResult(peak.Bytes >= Limit), "as much memory as there may be");
        Assert.InRange(peak.Bytes, Limit, Limit * 5 / 4);
        foreach (var client in crowd)
        {
            await client.DisposeAsync();
        }

        await Until.TrueAsync(() => Task.FromResult(broker.Load is { ConnectionMemoryBytes: 0, RequestMemoryBytes: 0 }), "the memory of all connections");
    }

    public sealed class FullBroker : TestBroker
    {
        private protected override BrokerSettings Change(BrokerSettings settings) => settings with { Network = new NetworkLimits { ConnectionMemoryBytes = Limit } };
    }
}

public sealed class FullConnectionMemoryTests(FullConnectionMemoryTests.FullBroker broker) : IClassFixture<FullConnectionMemoryTests.FullBroker>
{
    private const int Clients = 10;

    [Fact]
    public async Task Connections_are_refused_when_all_take_as_much_memory_as_they_may()
    {
        var clients = new List<Client>();
        for (var i = 0; i < Clients; i++)
        {
            clients.Add(await broker.ConnectAsync());
        }

        await Until.TrueAsync(() => Task.FromResult(broker.Load.ConnectionMemoryBytes == broker.Load.ConnectionMemoryLimitBytes), "the connections");
        await Client.IsRefusedAsync(broker.Address);
        Assert.Equal(1, broker.Load.RefusedByMemory);
        foreach (var client in clients)
        {
            Assert.NotEmpty((await client.AskAsync(new ApiVersionsRequest(), 0)).ApiKeys);
            await client.DisposeAsync();
        }

        await Until.TrueAsync(() => Task.FromResult(broker.Broker.ActiveConnections == 0), "the end of the connections");
        await using var next = await broker.ConnectAsync();
        Assert.NotEmpty((await next.AskAsync(new ApiVersionsRequest(), 0)).ApiKeys);
    }

    public sealed class FullBroker : TestBroker
    {
        private protected override BrokerSettings Change(BrokerSettings settings) => settings with { Network = new NetworkLimits { ConnectionMemoryBytes = Clients * (ConnectionMemory.BytesOfConnection + BlockPool.SmallBytes) } };
    }
}
