using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Tests.Running;
using FlyMQ.Protocol.Messages.Groups;
using FlyMQ.TestKit.Wire;
using static FlyMQ.TestKit.Wire.Words;

namespace FlyMQ.Broker.Tests.Groups;

/// <summary>Members that say goodbye and close their connection without waiting for the answers.</summary>
public sealed class ClosingMemberTests(ClosingMemberTests.HurriedBroker broker) : IClassFixture<ClosingMemberTests.HurriedBroker>
{
    // Some clients have one connection for everything, so their last requests may be behind a fetch that waits.
    [Theory]
    [InlineData(false, 20)]
    [InlineData(true, 2)]
    public async Task Member_that_commits_leaves_and_closes_at_once_has_committed_and_left(bool waitsForRecords, int groups)
    {
        await using var observer = await broker.ConnectAsync();
        var topic = $"left-{waitsForRecords}";
        await observer.CreateAsync(topic);
        for (var i = 1; i <= groups; i++)
        {
            var group = $"{topic}-{i}";
            await observer.CommitAsync(group, topic, offset: 0);
            await using (var client = await broker.ConnectAsync())
            {
                var member = (await client.AskAsync(
                    new JoinGroupRequest { GroupId = group, SessionTimeoutMs = 60_000, RebalanceTimeoutMs = 60_000, ProtocolType = "consumer", Protocols = [new() { Name = "range", Metadata = [] }] }, 3)).MemberId;
                await client.AskAsync(
                    new SyncGroupRequest { GroupId = group, GenerationId = 1, MemberId = member, Assignments = [new() { MemberId = member, Assignment = [] }] }, 3);
                var fetch = Fetch(topic, 0);
                (fetch.MinBytes, fetch.MaxWaitMs) = (1, int.MaxValue);
                await client.SendBytesAsync(
                    (byte[])[
                        .. waitsForRecords ? client.Encode(fetch, 12).Frame : [],
                        .. client.Encode(
                            new OffsetCommitRequest
                            {
                                GroupId = group, GenerationIdOrMemberEpoch = 1, MemberId = member,
                                Topics = [new() { Name = topic, Partitions = [new() { PartitionIndex = 0, CommittedOffset = i }] }],
                            },
                            8).Frame,
                        .. client.Encode(new LeaveGroupRequest { GroupId = group, Members = [new() { MemberId = member }] }, 4).Frame,
                    ]);
            }

            await Until.TrueAsync(async () => (await observer.AskAsync(new DescribeGroupsRequest { Groups = [group] }, 5)).Groups[0].GroupState == "Empty", $"group {i} without its member");
            var fetched = await observer.AskAsync(new OffsetFetchRequest { Groups = [new() { GroupId = group, Topics = [new() { Name = topic, PartitionIndexes = [0] }] }] }, 9);
            Assert.Equal(i, fetched.Groups[0].Topics[0].Partitions[0].CommittedOffset);
        }
    }

    public sealed class HurriedBroker : TestBroker
    {
        private protected override BrokerSettings Change(BrokerSettings settings) => settings with { Network = new NetworkLimits { RequestStallMs = 300 } };
    }
}
