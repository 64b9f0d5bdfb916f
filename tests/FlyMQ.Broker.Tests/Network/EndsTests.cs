using System.Diagnostics;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Network;
using FlyMQ.Broker.Tests.Configs;
using FlyMQ.Broker.Tests.Running;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Protocol.Messages.Configs;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.TestKit.Wire;
using static FlyMQ.TestKit.Wire.Words;

namespace FlyMQ.Broker.Tests.Network;

/// <summary>The end of a connection, by the client or by the broker.</summary>
public sealed class EndsTests
{
    [Fact]
    public async Task A_broker_that_stops_answers_waiting_fetches_and_closes_its_connections()
    {
        var broker = new TestBroker();
        await broker.InitializeAsync();
        await using var waiting = await broker.ConnectAsync();
        await using var silent = await broker.ConnectAsync();
        await waiting.CreateAsync("waited-for");
        var request = Fetch("waited-for", 0);
        (request.MinBytes, request.MaxWaitMs) = (1, 60_000);
        var correlationId = await waiting.SendAsync(request, 12);
        await Task.Delay(50);

        var stopping = Stopwatch.StartNew();
        await broker.DisposeAsync();

        Assert.Equal(ErrorCode.NotLeaderOrFollower, (await waiting.ReceiveAsync<FetchResponse>(correlationId, 12)).Responses[0].Partitions[0].ErrorCode);
        await waiting.IsClosedAsync();
        await silent.IsClosedAsync();
        Assert.True(stopping.Elapsed < TimeSpan.FromSeconds(8), $"Stopping took {stopping.Elapsed}.");
    }

    [Fact]
    public async Task A_client_that_goes_while_it_waits_is_no_fault()
    {
        var broker = new TestBroker();
        await broker.InitializeAsync();
        await using var writer = await broker.ConnectAsync();
        await writer.CreateAsync("abandoned");
        for (var i = 0; i < 5; i++)
        {
            await using var reader = await broker.ConnectAsync();
            var request = Fetch("abandoned", 0);
            (request.MinBytes, request.MaxWaitMs) = (1, 60_000);
            await reader.SendAsync(request, 12);
        }

        await using (var producer = await broker.ConnectAsync())
        {
            await producer.SendAsync(Produce("abandoned", Batches.Of("a")), 12);
        }

        await Until.TrueAsync(async () => (await writer.ListOffsetAsync("abandoned", -1)).Offset == 1, "the record of a producer that did not wait");
        // Nobody is waited for, and nothing was reported.
        var stopping = Stopwatch.StartNew();
        await broker.DisposeAsync();
        Assert.True(stopping.Elapsed < TimeSpan.FromSeconds(8), $"Stopping took {stopping.Elapsed}.");
    }
}

public sealed class RequestMemoryTests(RequestMemoryTests.SmallMemoryBroker broker) : IClassFixture<RequestMemoryTests.SmallMemoryBroker>
{
    [Fact]
    public async Task A_large_request_waits_for_room_and_small_ones_do_not()
    {
        await using var slow = await broker.ConnectAsync();
        await using var next = await broker.ConnectAsync();
        await slow.CreateAsync("large");
        await next.AskAsync(new ApiVersionsRequest(), 0);
        var (first, firstId) = slow.Encode(Produce("large", Batches.OfSize(550_000)), 12);
        await slow.SendBytesAsync(first.AsMemory(0, 500_000));
        // The broker counts the bytes that arrived, not the announced size. It has to have seen them before the next request comes.
        await UntilAsync(load => load.RequestMemoryBytes is 500_000 && load.RequestMemoryLimitBytes == 600_000);
        Assert.Equal(0, broker.Load.RequestsWaiting);

        var answer = next.AskAsync(Produce("large", Batches.OfSize(550_000)), 12);
        await using (var gone = await broker.ConnectAsync())
        {
            // The first answer shows that the broker reads from the connection. Otherwise the whole request could be there at the first read.
            await gone.AskAsync(new ApiVersionsRequest(), 0);
            await gone.SendBytesAsync(gone.Encode(Produce("large", Batches.OfSize(550_000)), 12).Frame.AsMemory(0, 100_000));
            await UntilAsync(load => load.RequestsWaiting == 2);
        }

        // The client that went waits no more.
        await UntilAsync(load => load.RequestsWaiting == 1);
        await using var small = await broker.ConnectAsync();
        Assert.NotEmpty((await small.AskAsync(new ApiVersionsRequest(), 0)).ApiKeys);
        await Task.WhenAny(answer, Task.Delay(200));
        Assert.False(answer.IsCompleted, "The second large request had room.");

        await slow.SendBytesAsync(first.AsMemory(500_000));
        Assert.Equal(ErrorCode.None, (await slow.ReceiveAsync<ProduceResponse>(firstId, 12)).Responses[0].PartitionResponses[0].ErrorCode);
        Assert.Equal(ErrorCode.None, (await answer).Responses[0].PartitionResponses[0].ErrorCode);
        await UntilAsync(load => load is { RequestsWaiting: 0, RequestMemoryBytes: 0, RequestsInFlight: 0 });
    }

    [Fact]
    public async Task Last_records_of_a_producer_without_acks_are_written_although_it_goes_while_they_wait_for_room()
    {
        await using var slow = await broker.ConnectAsync();
        await slow.CreateAsync("last");
        var (first, firstId) = slow.Encode(Produce("last", Batches.OfSize(550_000)), 12);
        await slow.SendBytesAsync(first.AsMemory(0, 500_000));
        await UntilAsync(load => load.RequestMemoryBytes is 500_000);
        await using (var producer = await broker.ConnectAsync())
        {
            var (last, _) = producer.Encode(Produce("last", Batches.OfSize(190_000), acks: 0), 12);
            await producer.AskAsync(new ApiVersionsRequest(), 0);
            await producer.SendBytesAsync(last.AsMemory(0, 120_000));
            await UntilAsync(load => load.RequestsWaiting == 1);
            await producer.SendBytesAsync(last.AsMemory(120_000));
        }

        await slow.SendBytesAsync(first.AsMemory(500_000));
        Assert.Equal(ErrorCode.None, (await slow.ReceiveAsync<ProduceResponse>(firstId, 12)).Responses[0].PartitionResponses[0].ErrorCode);
        await Until.TrueAsync(async () => (await slow.ListOffsetAsync("last", -1)).Offset == 2, "the last record of a producer that has gone");
    }

    [Fact]
    public async Task Clients_that_announce_much_and_send_little_stop_nobody()
    {
        await using var client = await broker.ConnectAsync();
        await client.CreateAsync("announced");
        var announcers = new List<Client>();
        for (var i = 0; i < 3; i++)
        {
            announcers.Add(await broker.ConnectAsync());
            // A hundred million bytes of Produce, of which 30,000 come.
            await announcers[i].SendBytesAsync(new byte[] { 5, 245, 225, 0, 0, 0, 0, 12 }.Concat(new byte[30_000]).ToArray());
        }

        await UntilAsync(load => load.RequestMemoryBytes >= 90_000);
        Assert.Equal(0, await client.AppendAsync("announced", Batches.OfSize(400_000)));
        Assert.Equal(1, await client.AppendAsync("announced", Batches.OfSize(400_000)));
        foreach (var announcer in announcers)
        {
            await announcer.DisposeAsync();
        }

        await UntilAsync(load => load.RequestMemoryBytes == 0);
    }

    [Fact]
    public async Task A_client_that_goes_in_the_middle_of_a_large_request_gives_its_room_back()
    {
        await using var client = await broker.ConnectAsync();
        await client.CreateAsync("given-back");
        await using (var gone = await broker.ConnectAsync())
        {
            await gone.SendBytesAsync(gone.Encode(Produce("given-back", Batches.OfSize(190_000)), 12).Frame.AsMemory(0, 100_000));
            await Task.Delay(50);
        }

        Assert.Equal(0, await client.AppendAsync("given-back", Batches.OfSize(190_000)));
        // A request larger than the whole memory is served alone.
        Assert.Equal(1, await client.AppendAsync("given-back", Batches.OfSize(900_000)));
    }

    private async Task UntilAsync(Func<NetworkLoad, bool> reached)
    {
        var clock = Stopwatch.StartNew();
        while (!reached(broker.Load))
        {
            Assert.True(clock.Elapsed < TimeSpan.FromSeconds(30), $"It is {broker.Load}.");
            await Task.Delay(5);
        }
    }

    public sealed class SmallMemoryBroker : TestBroker
    {
        private protected override BrokerSettings Change(BrokerSettings settings) => settings with { Network = new NetworkLimits { RequestMemoryBytes = 600_000 } };
    }
}

public sealed class StalledRequestTests(StalledRequestTests.HurriedBroker broker) : IClassFixture<StalledRequestTests.HurriedBroker>
{
    [Fact]
    public async Task A_large_request_that_does_not_go_on_ends_its_connection()
    {
        await using var client = await broker.ConnectAsync();
        await client.SendBytesAsync(new byte[] { 5, 245, 225, 0, 0, 0, 0, 12 }.Concat(new byte[30_000]).ToArray());
        await client.IsClosedAsync();
        Assert.Equal(0, broker.Load.RequestMemoryBytes);
    }

    [Fact]
    public async Task A_producer_that_pauses_in_a_large_request_loses_nothing_while_nobody_waits_for_memory()
    {
        await using var client = await broker.ConnectAsync();
        await client.CreateAsync("paused");
        var (frame, correlationId) = client.Encode(Words.Produce("paused", Batches.OfSize(500_000)), 12);
        await client.SendBytesAsync(frame.AsMemory(0, 200_000));

        // The heartbeat looks twice in this time.
        await Task.Delay(2500, TestContext.Current.CancellationToken);
        await client.SendBytesAsync(frame.AsMemory(200_000));

        var answer = (await client.ReceiveAsync<ProduceResponse>(correlationId, 12)).Responses[0].PartitionResponses[0];
        Assert.Equal((ErrorCode.None, 0), (answer.ErrorCode, answer.BaseOffset));
        await Until.TrueAsync(() => Task.FromResult(broker.Load.RequestMemoryBytes == 0), "the request's memory");
    }

    public sealed class HurriedBroker : TestBroker
    {
        private protected override BrokerSettings Change(BrokerSettings settings) => settings with { Network = new NetworkLimits { RequestStallMs = 300, ConnectionsMaxIdleMs = 8000 } };
    }
}

public sealed class UnreadResponsesTests(TestBroker broker) : IClassFixture<TestBroker>
{
    // Their answers are some 60 MB, more than the socket buffers of both sides take.
    private const int Requests = 10_000;

    [Fact]
    [Trait("long", "limits")]
    public async Task Requests_wait_while_their_client_does_not_read_the_responses_before_them()
    {
        await using var client = await broker.ConnectAsync();
        await using var other = await broker.ConnectAsync();
        await client.CreateAsync("described");
        var request = new DescribeConfigsRequest { Resources = [new() { ResourceType = 2, ResourceName = "described" }], IncludeDocumentation = true, IncludeSynonyms = true };
        var asked = Enumerable.Range(0, Requests).Select(_ => client.Encode(request, 4)).ToList();
        var sending = client.SendBytesAsync(asked.SelectMany(a => a.Frame).ToArray());

        // Until the broker handles no more of them: all, or as many as there was room for.
        long handled = 0, before;
        do
        {
            before = handled;
            for (var i = 0; i < 200; i++)
            {
                await other.AskAsync(new ApiVersionsRequest(), 0);
            }

            handled = broker.Broker.Requests.Single(a => a.Api.Key == ApiKey.DescribeConfigs).Requests().Sum(r => r.Count);
        }
        while (handled > before);

        Assert.InRange(handled, 1, Requests / 2);
        foreach (var (_, correlationId) in asked)
        {
            Assert.Equal("described", (await client.ReceiveAsync<DescribeConfigsResponse>(correlationId, 4)).Results[0].ResourceName);
        }

        await sending;
    }
}

public sealed class ChangedLimitsTests(TestBroker broker) : IClassFixture<TestBroker>
{
    private const sbyte Broker = 4, Set = 0, Delete = 1;

    [Theory]
    [InlineData("max.connections")]
    [InlineData("max.connections.per.ip")]
    public async Task The_limits_of_connections_change_while_the_broker_runs(string key)
    {
        await using var admin = await broker.ConnectAsync();
        Assert.Equal(ErrorCode.None, await AlterConfigsTests.AlterAsync(admin, Broker, "7", (key, Set, "1")));
        var before = broker.Load;
        await Client.IsRefusedAsync(broker.Address);
        var after = broker.Load;
        var (ofAll, ofAddress) = (after.RefusedByLimit - before.RefusedByLimit, after.RefusedByAddress - before.RefusedByAddress);
        Assert.Equal(key == "max.connections" ? (1, 0) : (0, 1), (ofAll, ofAddress));
        Assert.Equal(key == "max.connections" ? 1 : int.MaxValue, after.ConnectionsLimit);
        Assert.Equal(ErrorCode.None, await AlterConfigsTests.AlterAsync(admin, Broker, "7", (key, Delete, null)));
        await using var welcome = await broker.ConnectAsync();
        Assert.NotEmpty((await welcome.AskAsync(new ApiVersionsRequest(), 0)).ApiKeys);
    }
}
