using FlyMQ.Broker.Tests.Running;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Groups;
using FlyMQ.Protocol.Messages.Topics;
using FlyMQ.TestKit.Wire;

namespace FlyMQ.Broker.Tests.Groups;

/// <summary>A client created <c>__consumer_offsets</c> with 2,000 partitions, and asked each shard for member ids until the broker had no memory.</summary>
public sealed class ManyShardsTests(TestBroker broker) : IClassFixture<TestBroker>
{
    private const string Offsets = "__consumer_offsets";

    [Fact]
    public async Task A_client_gets_200_shards_at_most_and_they_share_the_memory_for_unused_ids()
    {
        await using var client = await broker.ConnectAsync();
        var refused = Assert.Single((await client.AskAsync(new CreateTopicsRequest { Topics = [new() { Name = Offsets, NumPartitions = 201, ReplicationFactor = 1 }] })).Topics);
        Assert.Equal(ErrorCode.InvalidPartitions, refused.ErrorCode);
        Assert.StartsWith("The number of partitions is 201; accepted for __consumer_offsets: at most 200 ", refused.ErrorMessage, StringComparison.Ordinal);
        await client.CreateAsync(Offsets, 200);

        var first = "";
        await Until.TrueAsync(async () => (first = (await JoinAsync("")).MemberId).Length > 0, "the shard");
        // One of 50 shards would remember some 480.
        for (var i = 0; i < 200; i++)
        {
            Assert.Equal(ErrorCode.MemberIdRequired, (await JoinAsync("")).ErrorCode);
        }

        Assert.Equal(ErrorCode.UnknownMemberId, (await JoinAsync(first)).ErrorCode);

        Task<JoinGroupResponse> JoinAsync(string member) => client.AskAsync(
            new JoinGroupRequest { GroupId = "readers", MemberId = member, SessionTimeoutMs = 60_000, RebalanceTimeoutMs = 1000, ProtocolType = "consumer", Protocols = [new() { Name = "range" }] }, 5);
    }
}
