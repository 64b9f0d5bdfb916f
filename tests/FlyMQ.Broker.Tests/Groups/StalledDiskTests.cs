using FlyMQ.Broker.Groups;
using FlyMQ.Broker.Tests.Running;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Groups;
using FlyMQ.TestKit.Wire;

namespace FlyMQ.Broker.Tests.Groups;

/// <summary>Groups whose records do not reach the disk in time.</summary>
public sealed class StalledDiskTests(StalledDiskTests.StalledBroker broker) : IClassFixture<StalledDiskTests.StalledBroker>
{
    // Kafka's consumers before 3.9 end at COORDINATOR_NOT_AVAILABLE, but only in this answer. After NOT_COORDINATOR, librdkafka never asks again and reads nothing.
    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(9)]
    public async Task Consumers_that_fetch_offsets_meanwhile_are_told_to_ask_again(short version)
    {
        await using var committing = await broker.ConnectAsync();
        await using var fetching = await broker.ConnectAsync();
        await committing.CreateAsync($"stalled-{version}");
        var group = $"stalled-{version}";
        while ((await committing.AskAsync(new FindCoordinatorRequest { Key = group }, 3)).ErrorCode != ErrorCode.None)
        {
            await Task.Delay(10, TestContext.Current.CancellationToken);
        }

        var commit = new OffsetCommitRequest
        {
            GroupId = group, GenerationIdOrMemberEpoch = -1, Topics = [new() { Name = group, Partitions = [new() { CommittedOffset = 1 }] }],
        };
        var answer = committing.AskAsync(commit, 8);
        OffsetFetchResponse fetched;
        do
        {
            // Before the commit arrives there is nothing to wait for.
            fetched = await fetching.AskAsync(
                version < 8
                    ? new OffsetFetchRequest { GroupId = group, Topics = [new() { Name = group, PartitionIndexes = [0] }] }
                    : new OffsetFetchRequest { Groups = [new() { GroupId = group, Topics = [new() { Name = group, PartitionIndexes = [0] }] }] },
                version);
        }
        while ((version < 8 ? fetched.ErrorCode : fetched.Groups[0].ErrorCode) == ErrorCode.None);

        Assert.Equal(ErrorCode.CoordinatorLoadInProgress, version < 8 ? fetched.ErrorCode : fetched.Groups[0].ErrorCode);
        Assert.Equal(version < 8 ? [ErrorCode.CoordinatorLoadInProgress] : [], fetched.Topics.SelectMany(topic => topic.Partitions).Select(partition => partition.ErrorCode));
        Assert.Equal(ErrorCode.CoordinatorNotAvailable, (await answer).Topics[0].Partitions[0].ErrorCode);
    }

    public sealed class StalledBroker : TestBroker
    {
        protected override bool Flushes => false;

        private protected override BrokerSettings Change(BrokerSettings settings) => settings with { Groups = new CoordinatorOptions { CommitTimeoutMs = 300, ExpirationCheckIntervalMs = long.MaxValue } };
    }
}
