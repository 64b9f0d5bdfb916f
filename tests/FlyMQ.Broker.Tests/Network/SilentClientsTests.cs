using FlyMQ.Broker.Tests.Dispatch;
using FlyMQ.Broker.Tests.Running;
using FlyMQ.Broker.Tests.Sharing;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Protocol.Messages.Groups;
using FlyMQ.Protocol.Messages.ShareGroups;
using FlyMQ.TestKit.Wire;
using static FlyMQ.TestKit.Wire.Words;

namespace FlyMQ.Broker.Tests.Network;

/// <summary>A client may fall silent at any point, for minutes. What its connection keeps then is counted, or else a crowd of them ends the broker.</summary>
/// <remarks>Runs alone, because it measures the heap.</remarks>
[CollectionDefinition(nameof(SilentClientsTests), DisableParallelization = true)]
[Collection(nameof(SilentClientsTests))]
[Trait("long", "limits")]
public sealed class SilentClientsTests(SampleBroker broker) : IClassFixture<SampleBroker>
{
    private const int Minutes = 300_000;

    public static TheoryData<ApiKey> Apis => new(Samples.All.Keys);

    // Short answers fit into the socket, and the connection is idle then. Those that repeat a long string do not.
    [Theory, MemberData(nameof(Apis))]
    public async Task Clients_that_send_the_longest_strings_and_read_nothing_keep_little(ApiKey api)
    {
        foreach (var (longest, frame) in Samples.All[api].WithLongestStrings(broker, ApiTable.All.Single(a => a.Key == api).StableVersions.Max))
        {
            await FallSilentAsync($"{api} with the longest {longest}", [.. frame, .. frame, .. frame]);
        }
    }

    [Fact]
    public async Task Clients_that_fetch_a_large_answer_keep_little()
    {
        await using var client = await broker.ConnectAsync();
        await client.CreateAsync("large");
        await client.AppendAsync("large", Batches.Of(new string('v', 250_000)));
        var frame = client.Encode(Fetch("large", 0), 12).Frame;

        await FallSilentAsync("Unread records", frame);
        await FallSilentAsync("Read records", frame, readAnswers: 1);
    }

    [Fact]
    public async Task Clients_that_have_had_many_requests_in_flight_keep_little()
    {
        const int each = 1000;
        await using var client = await broker.ConnectAsync();
        // The broker must have counted this connection before the crowd's are counted.
        await client.AskAsync(new ApiVersionsRequest(), 0);
        var (produce, versions) = (client.Encode(Produce(SampleBroker.Topic, Batches.Of("a")), 9).Frame, client.Encode(new ApiVersionsRequest(), 0).Frame);
        byte[] frames = [.. Enumerable.Repeat(produce, each).Concat(Enumerable.Repeat(versions, each)).SelectMany(f => f)];

        await SilentCrowd.KeepsWhatIsCountedAsync(
            broker,
            "Many requests",
            async crowd =>
            {
                await Task.WhenAll(crowd.SendAsync(_ => frames), crowd.ReadAsync(2 * each));
                // The tail's list of these batches takes up to 2.6 MB. If the settler freed it during the measurement, the crowd would be blamed.
                await broker.SettledAsync(broker.TopicId);
            },
            receiveBytes: 16 << 10);
    }

    [Fact]
    public async Task Fetches_that_wait_keep_little()
    {
        await using var client = await broker.ConnectAsync();
        await client.CreateAsync("empty");
        foreach (var (longest, frame) in LongestStrings.Variants<FetchRequest, FetchResponse>(Waiting, version: 12))
        {
            await FallSilentAsync($"A fetch with the longest {longest}", frame);
        }

        static FetchRequest Waiting()
        {
            var fetch = Fetch("empty", 0);
            (fetch.MinBytes, fetch.MaxWaitMs) = (1, Minutes);
            fetch.ForgottenTopicsData = [new() { Topic = "forgotten", Partitions = [0] }];
            return fetch;
        }
    }

    // Each has a session of its own, and has named its partition and a forgotten one a thousand times.
    [Fact]
    public async Task Share_fetches_that_wait_keep_little()
    {
        await using var scene = await ShareScene.OpenAsync(broker);
        var worker = await scene.JoinAsync();
        byte[][] frames = [.. Enumerable.Range(0, SilentCrowd.Size).Select(number => LongestStrings.FrameOf(Waiting(number), 2))];

        await SilentCrowd.KeepsWhatIsCountedAsync(
            broker,
            "A share fetch that waits",
            async crowd =>
            {
                await crowd.SendAsync(number => frames[number]);
                await Until.TrueAsync(() => Task.FromResult(broker.Load.RequestsInFlight >= SilentCrowd.Size), "fetches that wait");
            });

        ShareFetchRequest Waiting(int number)
        {
            var fetch = worker.NextFetch(waitMs: Minutes);
            (fetch.MemberId, fetch.ShareSessionEpoch) = ($"silent-{number}", 0);
            fetch.Topics[0].Partitions = [.. Enumerable.Repeat(fetch.Topics[0].Partitions[0], 1000)];
            fetch.ForgottenTopicsData = [new() { TopicId = scene.TopicId, Partitions = [.. Enumerable.Repeat(1, 1000)] }];
            return fetch;
        }
    }

    // All wait for the leader. They are members before the crowd comes, so the group does not keep the crowd's client ids.
    [Theory]
    [InlineData(ApiKey.JoinGroup)]
    [InlineData(ApiKey.SyncGroup)]
    public async Task Members_that_wait_for_their_group_keep_little(ApiKey api)
    {
        var group = $"{api}";
        await using var client = await broker.ConnectAsync();
        // The leader comes alone. As in Kafka, a group without an initial delay does not wait for others who have only been given an id.
        var leader = await client.AskAsync(Join(""), 3);
        Assert.Equal(ErrorCode.None, leader.ErrorCode);
        List<byte[]> frames = [];
        while (frames.Count < SilentCrowd.Size)
        {
            await using var member = await broker.ConnectAsync();
            var given = await member.AskAsync(Join(""));
            Assert.Equal(ErrorCode.MemberIdRequired, given.ErrorCode);
            await member.SendAsync(Join(given.MemberId), 9);
            frames.Add(api == ApiKey.JoinGroup ? LongestStrings.FrameOf(Join(given.MemberId), 9) : LongestStrings.FrameOf(Sync(given.MemberId), 5));
            await Until.TrueAsync(async () => (await client.AskAsync(new DescribeGroupsRequest { Groups = [group] })).Groups[0].Members.Count > frames.Count, "the new member");
        }

        if (api == ApiKey.SyncGroup)
        {
            Assert.Equal(SilentCrowd.Size + 1, (await client.AskAsync(Join(leader.MemberId))).Members.Count);
        }

        await SilentCrowd.KeepsWhatIsCountedAsync(
            broker,
            $"A {api} that waits",
            async crowd =>
            {
                await crowd.SendAsync(number => frames[number]);
                await Until.TrueAsync(() => Task.FromResult(broker.Load.RequestsInFlight >= SilentCrowd.Size), "members that wait");
            });

        JoinGroupRequest Join(string member) => new()
        {
            GroupId = group, MemberId = member, SessionTimeoutMs = Minutes, RebalanceTimeoutMs = Minutes, ProtocolType = "consumer", Protocols = [new() { Name = "range" }],
        };

        SyncGroupRequest Sync(string member) => new()
        {
            GroupId = group, MemberId = member, GenerationId = leader.GenerationId + 1, ProtocolType = "consumer", ProtocolName = "range",
            Assignments = [new() { MemberId = member, Assignment = new byte[25_000] }],
        };
    }

    private Task FallSilentAsync(string what, byte[] sent, int readAnswers = 0) => SilentCrowd.KeepsWhatIsCountedAsync(
        broker, what, crowd => Task.WhenAll(crowd.SendAsync(_ => sent), crowd.ReadAsync(readAnswers)), receiveBytes: readAnswers > 0 ? 16 << 10 : 1);
}
