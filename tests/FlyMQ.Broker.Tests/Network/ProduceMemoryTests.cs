using System.Net;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Tests.Running;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Storage;
using FlyMQ.TestKit.Wire;
using static FlyMQ.TestKit.Wire.Words;

namespace FlyMQ.Broker.Tests.Network;

/// <summary>Thousands of connections each had one small produce of 1,300 partitions waiting. Nothing counted their objects, and the heap was full.</summary>
public sealed class ProduceMemoryTests(ProduceMemoryTests.SmallBroker broker) : IClassFixture<ProduceMemoryTests.SmallBroker>
{
    // An address gets 1 MiB at once, and 512 KiB more by waiting. A produce takes 200 KB.
    private const int ConnectionBytes = 8 << 20, Partitions = 1000, StartedOfAddress = 5 + 2, Connections = 30;

    private long Started => broker.Broker.Requests.Single(a => a.Api.Key == ApiKey.Produce).Requests().Sum(r => r.Count);

    [Fact]
    public async Task Few_wide_produces_of_an_address_start_while_they_have_to_wait_and_all_are_stored_in_the_end()
    {
        await using var other = await Client.ConnectAsync(broker.Address, IPAddress.Parse("127.0.0.2"));
        await other.CreateAsync("waiting");
        var before = Started;
        var room = broker.Logs.Room = new TaskCompletionSource();
        // The first wait for room passes.
        await broker.Logs.WaitForRoomAsync(CancellationToken.None);

        var ofCrowd = Enumerable.Range(0, Connections).Select(_ => ProduceOnceAsync("waiting")).ToList();
        await Until.TrueAsync(() => Task.FromResult(broker.Load.RequestsInFlight == Connections && Started - before >= StartedOfAddress), "all requests of the crowd");
        var ofOther = other.AskAsync(Wide("waiting"), 9);
        await Until.TrueAsync(() => Task.FromResult(Started - before > StartedOfAddress), "the produce of another address");
        var started = Started - before;
        room.SetResult();

        Assert.Equal(StartedOfAddress + 1, started);
        var answers = await Task.WhenAll([.. ofCrowd, ofOther]);
        Assert.Equal(Enumerable.Range(0, Connections + 1).Select(i => (long)i), answers.Select(a => a.Responses[0].PartitionResponses[0].BaseOffset).Order());
    }

    [Theory]
    [InlineData("refused")]
    [InlineData("unanswered")]
    [InlineData("malformed")]
    [InlineData("abandoned")]
    public async Task A_produce_gives_its_room_back_however_it_ends(string how)
    {
        await using var admin = await broker.ConnectAsync();
        await admin.CreateAsync(how);
        for (var i = 0; i < Connections; i++)
        {
            await using var client = await broker.ConnectAsync();
            var frame = client.Encode(Wide(how == "refused" ? "missing" : how, acks: how == "unanswered" ? (short)0 : (short)1), 9).Frame.ToArray();
            // The last byte is the number of tagged fields.
            frame[^1] = how == "malformed" ? (byte)9 : (byte)0;
            await client.SendBytesAsync(frame);
            await (how switch { "refused" => client.ReceiveFrameAsync(), "abandoned" => Task.CompletedTask, _ => client.IsClosedAsync() });
        }

        Assert.Equal(ErrorCode.None, (await ProduceOnceAsync(how)).Responses[0].PartitionResponses[0].ErrorCode);
        await Until.TrueAsync(() => Task.FromResult(broker.Broker.ActiveConnections == 1), "the end of the connections");
    }

    [Fact]
    public async Task Many_addresses_share_the_room_and_a_cancelled_wait_keeps_nothing()
    {
        var memory = new ProduceMemory(limit: 800);
        var held = await Task.WhenAll(Enumerable.Range(1, 4).Select(i => memory.TryWaitAsync(long.MaxValue, new IPAddress(i), CancellationToken.None).AsTask()));
        using var gone = new CancellationTokenSource();
        var cancelled = memory.TryWaitAsync(100, IPAddress.Loopback, gone.Token).AsTask();
        var next = memory.TryWaitAsync(100, IPAddress.Loopback, CancellationToken.None).AsTask();

        await gone.CancelAsync();
        Assert.Null(await cancelled);
        Assert.False(next.IsCompleted);
        held[0]!.Dispose();
        held[0]!.Dispose();

        Assert.NotNull(await next.WaitAsync(TimeSpan.FromSeconds(30)));
        Assert.False(memory.TryWaitAsync(1, IPAddress.Any, CancellationToken.None).AsTask().IsCompleted);
    }

    [Fact]
    public void An_address_has_four_produces_in_the_second_half_however_small_they_are()
    {
        var memory = new ProduceMemory(limit: 800);

        Assert.Equal([true, true, true, true, false], Enumerable.Range(0, 5).Select(_ => memory.TryWaitAsync(1, IPAddress.Loopback, CancellationToken.None).AsTask().IsCompleted));
    }

    [Fact]
    public async Task A_small_produce_gets_the_second_half_before_larger_ones_that_have_waited_longer()
    {
        var memory = new ProduceMemory(limit: 800);
        // Sixteen fill the half, and the next one has the turn.
        var rooms = Enumerable.Range(1, 20).Select(i => memory.TryWaitAsync(20, new IPAddress(i), CancellationToken.None).AsTask()).ToList();
        var small = memory.TryWaitAsync(1, IPAddress.Loopback, CancellationToken.None).AsTask();

        (await rooms[0])!.Dispose();
        (await rooms[1])!.Dispose();

        Assert.Same(small, await Task.WhenAny([small, .. rooms[17..]]).WaitAsync(TimeSpan.FromSeconds(30)));
    }

    // Only the first partition exists.
    private static ProduceRequest Wide(string topic, short acks = 1)
    {
        var request = Produce(topic, Batches.Of("a"), acks: acks);
        request.TopicData[0].PartitionData.AddRange(Enumerable.Range(1, Partitions - 1).Select(i => new ProduceRequest.PartitionProduceData { Index = i }));
        return request;
    }

    private async Task<ProduceResponse> ProduceOnceAsync(string topic)
    {
        await using var client = await broker.ConnectAsync();
        return await client.AskAsync(Wide(topic), 9);
    }

    public sealed class SmallBroker : TestBroker
    {
        internal HeldLogs Logs { get; private set; } = null!;

        private protected override NodeContext Change(NodeContext node) => node with { Logs = Logs = new HeldLogs((LogStore)node.Logs) };

        private protected override BrokerSettings Change(BrokerSettings settings) =>
            settings with { Network = new NetworkLimits { ConnectionMemoryBytes = ConnectionBytes } };
    }
}
