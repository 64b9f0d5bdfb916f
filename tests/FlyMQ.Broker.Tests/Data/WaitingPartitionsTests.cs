using System.Net;
using FlyMQ.Broker.Apis.Data;
using FlyMQ.Broker.Consumption;
using FlyMQ.Broker.Fetching;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Topics;
using FlyMQ.Metadata;
using FlyMQ.Partitions;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Records;
using FlyMQ.TestKit.Logs;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Broker.Tests.Data;

/// <summary>The limit on the partitions that waiting fetches hold together.</summary>
public sealed class WaitingPartitionsTests
{
    private const int Wide = 2000, Ordinary = 1000, Small = 50;

    private readonly Scene[] _scenes = [.. Enumerable.Range(0, Wide).Select(p => new Scene(log: new MemoryLog { Id = new TopicIdPartition(new Guid("11111111-2222-3333-4444-555555555555"), p) }))];
    private readonly ConnectionMemory _memory = new(new NetworkLimits());
    private readonly FakeTimeProvider _time = new();
    private readonly FetchHandler _handler;

    public WaitingPartitionsTests()
    {
        var all = new PartitionSet();
        foreach (var scene in _scenes)
        {
            all.Add(scene.Partition);
        }

        var services = new FetchServices(
            new PartitionLookup(all, new InMemoryMetadataQuorum()), new PartitionOwners(), new FetchLimits(), new WaitingPartitions(Wide + 1, _memory), _time);
        _handler = new FetchHandler(services, new FetchSessions(1, TimeProvider.System, new Random(1)), tracing: null);
    }

    [Theory]
    [InlineData(Wide, 1, Ordinary)]
    [InlineData(Ordinary, 2, Wide)]
    [InlineData(Ordinary, 2, Small)]
    public async Task Fetch_that_finds_no_room_to_wait_is_answered_at_once_and_its_client_pauses_while_others_wait(int partitions, int fetches, int ofOthers)
    {
        List<Task<FetchResponse>> waiting = [.. Enumerable.Range(1, fetches).Select(i => FetchAsync(partitions, offset: 0, Context($"10.0.0.{i}")))];
        Assert.All(waiting, fetch => Assert.False(fetch.IsCompleted));
        var context = Context();
        var refused = await FetchAsync(partitions, offset: 0, context).WaitAsync(TimeSpan.FromSeconds(10), TestContext.Current.CancellationToken);
        Assert.Equal((0, 1000), (Bytes(refused), context.ThrottleMs));
        waiting.Add(FetchAsync(ofOthers, offset: 0));
        Assert.False(waiting[^1].IsCompleted);
        Assert.InRange(_memory.Used, (fetches * partitions) + ofOthers, _memory.Limit);

        var batch = Scene.Batch();
        Append(batch);
        Assert.All(await Task.WhenAll(waiting), answer => Assert.Equal((batch.Length, 0), (Bytes(answer), answer.ThrottleTimeMs)));
        Assert.Equal(0, _memory.Used);

        // The first ones have left their places.
        var next = FetchAsync(partitions, offset: 1);
        Assert.False(next.IsCompleted);
        Append(batch);
        Assert.Equal(batch.Length, Bytes(await next));
    }

    // One client could fill all places with partitions that do not exist, for 24 days.
    [Fact]
    public async Task One_address_leaves_places_to_others()
    {
        var hog = Context("10.0.0.1");
        List<Task<FetchResponse>> waiting = [];
        do
        {
            waiting.Add(FetchAsync(Small + 10, offset: 0, hog));
        }
        while (!waiting[^1].IsCompleted);

        Assert.InRange(waiting.Count, 2, Wide / (Small + 10));
        waiting.Add(FetchAsync(Ordinary / 2, offset: 0, Context("10.0.0.2")));
        Assert.False(waiting[^1].IsCompleted);
        Append(Scene.Batch());
        await Task.WhenAll(waiting);
        Assert.Equal(0, _memory.Used);
    }

    [Fact]
    public async Task A_fetch_that_holds_more_places_than_are_free_waits_for_some_seconds_only()
    {
        var many = FetchAsync(Wide, offset: 0);
        var few = FetchAsync(Small, offset: 0);
        _time.Advance(TimeSpan.FromSeconds(5));
        Assert.Equal((0, 0), (Bytes(await many.WaitAsync(TimeSpan.FromSeconds(10), TestContext.Current.CancellationToken)), (await many).ThrottleTimeMs));
        Assert.False(few.IsCompleted);
        Append(Scene.Batch());
        await few;
    }

    private void Append(byte[] batch)
    {
        _scenes[0].Appended(batch);
        _scenes[0].Log.Flush();
    }

    /// <summary>Fetches the first partition from an offset and others from their start, and waits for any record.</summary>
    private Task<FetchResponse> FetchAsync(int partitions, long offset, RequestContext? context = null)
    {
        var request = new FetchRequest
        {
            MinBytes = 1, MaxBytes = int.MaxValue, MaxWaitMs = 600_000, SessionEpoch = -1,
            Topics = [new() { Topic = "orders", Partitions = [.. Enumerable.Range(0, partitions).Select(p => new FetchRequest.FetchPartition { Partition = p, FetchOffset = p == 0 ? offset : 0, PartitionMaxBytes = 1000 })] }],
        };
        return _handler.HandleAsync(request, context ?? Context()).AsTask();
    }

    private static RequestContext Context(string address = "127.0.0.1") => new(new ClientInfo(1, "clients", new IPEndPoint(IPAddress.Parse(address), 4242)), 12, "client", CancellationToken.None);

    private static int Bytes(FetchResponse response) => response.Responses[0].Partitions.Sum(p => p.Records!.Length);
}
