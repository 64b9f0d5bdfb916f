using System.Buffers;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Tests.Running;
using FlyMQ.Broker.Tests.Security;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Protocol.Messages.Configs;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Protocol.Messages.Groups;
using FlyMQ.TestKit.Wire;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using static FlyMQ.TestKit.Wire.Words;

namespace FlyMQ.Broker.Tests.Guarding;

/// <summary>Clients of a broker whose memory is as full as the test says.</summary>
public sealed class LowMemoryTests : IAsyncLifetime
{
    private const string Topic = "orders";

    private readonly GuardedBroker _broker = new();
    private Client _client = null!;

    public async ValueTask InitializeAsync()
    {
        await _broker.InitializeAsync();
        _client = await _broker.ConnectAsync();
        await _client.CreateAsync(Topic, 40, ("max.message.bytes", "10000000"));
    }

    public async ValueTask DisposeAsync()
    {
        await _client.DisposeAsync();
        await _broker.DisposeAsync();
    }

    [Theory]
    [InlineData(1, 3_000_000)]
    [InlineData(40, 100_000)]
    public async Task A_large_produce_waits_for_memory(int batches, int bytes)
    {
        var request = Produce(Topic, []);
        request.TopicData[0].PartitionData = [.. Enumerable.Range(0, batches).Select(i => new ProduceRequest.PartitionProduceData { Index = i, Records = new ReadOnlySequence<byte>(Batches.OfSize(bytes)) })];

        var answer = await WaitsForMemoryAsync(client => client.AskAsync(request, 12));

        Assert.Equal(Enumerable.Range(0, batches).Select(i => (i, ErrorCode.None)), answer.Responses[0].PartitionResponses.Select(p => (p.Index, p.ErrorCode)));
    }

    [Fact]
    public async Task A_request_with_many_elements_waits_for_memory()
    {
        // Repeated names are answered once, so the answer is small.
        var request = new MetadataRequest { Topics = [.. Enumerable.Range(0, 20_000).Select(_ => new MetadataRequest.MetadataRequestTopic { Name = Topic })] };

        var answer = await WaitsForMemoryAsync(client => client.AskAsync(request, 9));

        Assert.Equal(40, Assert.Single(answer.Topics).Partitions.Count);
    }

    [Fact]
    public async Task A_large_answer_to_a_small_request_waits_for_memory()
    {
        await _client.CommitAsync("readers", Topic, 1);
        for (var i = 0; i < 2; i++)
        {
            await _client.CreateAsync($"more{i}", 40);
            Assert.Equal(ErrorCode.None, await CommitAsync(_client, "readers", $"more{i}"));
        }

        var answer = await WaitsForMemoryAsync(client => client.AskAsync(new OffsetFetchRequest { GroupId = "readers", Topics = null }, 7));

        Assert.Equal(80, answer.Topics.SelectMany(t => t.Partitions).Count(p => p.Metadata?.Length == 4000));
    }

    [Fact]
    public async Task A_search_by_time_waits_for_memory()
    {
        var now = Batches.NowMs();
        await _client.AppendAsync(Topic, Batches.At(now - 2, now - 1, now));

        var found = await WaitsForMemoryAsync(client => client.ListOffsetAsync(Topic, now - 1));

        Assert.Equal((ErrorCode.None, 1), (found.ErrorCode, found.Offset));
    }

    /// <summary>Every search claimed the same. So a batch from a larger broker took memory that nobody had claimed, and the system killed the broker.</summary>
    [Fact]
    public async Task A_search_claims_what_its_batch_needs()
    {
        var now = Batches.NowMs();
        await _client.AppendAsync(Topic, Batches.InOneSnappyBlock(now, valueBytes: 40 << 20));
        await _client.AppendAsync(Topic, Batches.At(now - 1, now), partition: 1);
        var request = new ListOffsetsRequest
        {
            Topics = [new() { Name = Topic, Partitions = [.. Enumerable.Range(0, 2).Select(i => new ListOffsetsRequest.ListOffsetsPartition { PartitionIndex = i, CurrentLeaderEpoch = -1, Timestamp = now })] }],
        };

        Assert.Equal([(ErrorCode.OffsetNotAvailable, -1), (ErrorCode.None, 1)], await SearchAsync(freeMb: 39));
        Assert.Matches(@"^Refusing a search by time from 127\.0\.0\.1:\d+: No memory for a request that may take 64 MiB", Assert.Single(_broker.Warnings.Lines, line => line.Contains("search", StringComparison.Ordinal)));
        Assert.Equal([(ErrorCode.None, 0), (ErrorCode.None, 1)], await SearchAsync(freeMb: 64));

        async Task<IEnumerable<(ErrorCode, long)>> SearchAsync(int freeMb)
        {
            _broker.Process.NeededMb = 1300 - freeMb;
            var answering = _client.AskAsync(request, 7);
            await _broker.PassTimeUntilAsync(answering);
            return (await answering).Topics[0].Partitions.Select(p => (p.ErrorCode, p.Offset));
        }
    }

    /// <summary>The connection was closed instead. Then the client repeated the batch before, which was stored four times.</summary>
    [Fact]
    public async Task A_batch_that_gets_no_memory_is_put_off_and_the_small_ones_around_it_are_appended()
    {
        _broker.Process.NeededMb = 1300;
        var request = Produce(Topic, Batches.Of("small"));
        var large = Batches.OfProducer(producerId: 1, sequence: 0, [new string('v', 3_000_000)]);
        request.TopicData[0].PartitionData.Add(new() { Index = 1, Records = new ReadOnlySequence<byte>(large) });
        request.TopicData[0].PartitionData.Add(new() { Index = 2, Records = new ReadOnlySequence<byte>(Batches.Of("behind")) });

        var answering = _client.AskAsync(request, 12);
        await _broker.PassTimeUntilAsync(answering);

        var answers = (await answering).Responses[0].PartitionResponses;
        Assert.Equal([ErrorCode.None, ErrorCode.RequestTimedOut, ErrorCode.None], answers.Select(answer => answer.ErrorCode));
        Assert.StartsWith("No memory for a request", answers[1].ErrorMessage, StringComparison.Ordinal);
        // The producer's next batch does not overtake it.
        var next = Batches.OfProducer(producerId: 1, sequence: 1, ["next"]);
        Assert.NotEqual(ErrorCode.None, (await _client.ProduceAsync(Topic, next, partition: 1)).ErrorCode);
        _broker.Process.NeededMb = 0;
        Assert.Equal((0, 1), (await _client.AppendAsync(Topic, large, partition: 1), await _client.AppendAsync(Topic, next, partition: 1)));
    }

    [Fact]
    public async Task Metadata_is_slowed_down_and_answered_while_memory_stays_full()
    {
        _broker.Process.NeededMb = 1300;

        var answering = _client.AskAsync(new MetadataRequest { Topics = null }, 9);

        await Until.TrueAsync(() => Task.FromResult(_broker.Guard.IsLow), "the claim");
        Assert.False(answering.IsCompleted);
        await _broker.PassTimeUntilAsync(answering);
        Assert.Equal(Topic, Assert.Single((await answering).Topics).Name);
    }

    [Fact]
    public async Task A_listing_waits_for_memory()
    {
        var request = new DescribeConfigsRequest { Resources = [new() { ResourceType = 2, ResourceName = Topic, ConfigurationKeys = ["max.message.bytes"] }] };

        var answer = await WaitsForMemoryAsync(client => client.AskAsync(request));

        Assert.Equal("10000000", Assert.Single(answer.Results[0].Configs).Value);
    }

    /// <summary>Large batches of other clients made memory low. Then new groups skipped records, and clients could not reconnect.</summary>
    [Fact]
    public async Task Low_memory_keeps_no_group_and_no_client_out()
    {
        await _client.CommitAsync("readers", Topic, 1);
        await BecomeLowAsync();

        for (var i = 0; i < 5; i++)
        {
            Assert.Equal(ErrorCode.None, await CommitAsync(_client, $"group{i}", Topic));
        }

        var clients = new List<Client>();
        for (var i = 0; i < 20; i++)
        {
            clients.Add(await _broker.ConnectAsync());
            Assert.Equal(1 + i, await clients[i].AppendAsync(Topic, Batches.Of("newcomer")));
        }

        await Task.WhenAll(clients.Select(client => client.DisposeAsync().AsTask()));
    }

    /// <summary>The offsets take 320 kB.</summary>
    private static async Task<ErrorCode> CommitAsync(Client client, string group, string topic)
    {
        var partitions = Enumerable.Range(0, 40).Select(i => new OffsetCommitRequest.OffsetCommitRequestPartition { PartitionIndex = i, CommittedMetadata = new string('m', 4000) });
        var response = await client.AskAsync(new OffsetCommitRequest { GroupId = group, Topics = [new() { Name = topic, Partitions = [.. partitions] }] }, 9);
        return response.Topics[0].Partitions[^1].ErrorCode;
    }

    private async Task BecomeLowAsync()
    {
        _broker.Process.NeededMb = 1001;
        _broker.Time.Advance(MemoryGuard.LookInterval);
        await _client.AppendAsync(Topic, Batches.Of("any request"));
        Assert.True(_broker.Guard.IsLow);
    }

    [Fact]
    public async Task Small_requests_are_slowed_down_while_the_memory_is_exhausted()
    {
        await _client.CommitAsync("readers", Topic, 1);
        _broker.Process.NeededMb = 1301;
        _broker.Guard.Start();
        await _broker.PassTimeUntilAsync(Until.TrueAsync(() => Task.FromResult(_broker.Guard.IsExhausted), "exhausted memory"));

        // The guard's clock stands still, and this request has more bytes than one step of the brake.
        await using var flooding = await _broker.ConnectAsync();
        var committing = flooding.AskAsync(
            new OffsetCommitRequest
            {
                GroupId = "readers", GenerationIdOrMemberEpoch = -1,
                Topics = [new() { Name = Topic, Partitions = [.. Enumerable.Range(0, 14).Select(i => new OffsetCommitRequest.OffsetCommitRequestPartition { PartitionIndex = i, CommittedOffset = 2, CommittedMetadata = new string('m', 4000) })] }],
            },
            8);
        for (var i = 0; i < 20; i++)
        {
            await _client.AppendAsync(Topic, Batches.Of("a"));
        }

        Assert.False(committing.IsCompleted);
        await _broker.PassTimeUntilAsync(committing);
        Assert.All((await committing).Topics[0].Partitions, partition => Assert.Equal(ErrorCode.None, partition.ErrorCode));
        Assert.True(_broker.Guard.IsExhausted);
        Assert.True(_broker.Guard.HasRefused);
        Assert.Contains(_broker.Warnings.Lines, line => line.StartsWith("Memory is exhausted: 1301 of 1600 MiB", StringComparison.Ordinal));

        _broker.Process.NeededMb = 1300;
        await _broker.PassTimeUntilAsync(Until.TrueAsync(() => Task.FromResult(!_broker.Guard.IsExhausted), "the end of exhaustion"));
    }

    /// <summary>Asks while memory is full, sees that ordinary clients go on meanwhile, and then frees the memory.</summary>
    private async Task<T> WaitsForMemoryAsync<T>(Func<Client, Task<T>> ask)
    {
        // The guard's clock stands still, so only a claim that waits makes memory low.
        _broker.Process.NeededMb = 1300;
        await using var asking = await _broker.ConnectAsync();
        var answering = ask(asking);
        await Until.TrueAsync(() => Task.FromResult(_broker.Guard.IsLow || answering.IsCompleted), "the claim");

        await _client.CreateAsync("ordinary");
        await _client.AppendAsync("ordinary", Batches.Of("a", "b"));
        Assert.Equal(["a", "b"], (await _client.FetchAsync(Fetch("ordinary", 0))).Values());
        Assert.False(answering.IsCompleted);

        _broker.Process.NeededMb = 0;
        await _broker.PassTimeUntilAsync(answering);
        return await answering;
    }

    private sealed class GuardedBroker : TestBroker
    {
        public GuardedBroker() => Guard = new MemoryGuard(FakeMemory.Limit, Process, Time, Warnings);

        public WarningLog Warnings { get; } = new(NullLogger.Instance);

        public FakeMemory Process { get; } = new();

        /// <summary>The clock of the guard only.</summary>
        public FakeTimeProvider Time { get; } = new();

        public MemoryGuard Guard { get; }

        public async Task PassTimeUntilAsync(Task done)
        {
            await Until.TrueAsync(
                () =>
                {
                    Time.Advance(TimeSpan.FromMilliseconds(250));
                    return Task.FromResult(done.IsCompleted);
                },
                "the guard");
            await done;
        }

        private protected override NodeContext Change(NodeContext node) => node with { Guard = Guard };

        private protected override BrokerSettings Change(BrokerSettings settings) => settings with { Groups = settings.Groups with { OffsetMemoryBytes = 2 << 20 }, Network = settings.Network with { ConnectionMemoryBytes = 1 << 20 } };
    }
}
