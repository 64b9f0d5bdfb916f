using FlyMQ.Broker.Tests.Running;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Protocol.Messages.Topics;
using FlyMQ.TestKit.Wire;

namespace FlyMQ.Broker.Tests.Topics;

/// <summary>Which leaders clients are told while partitions are created.</summary>
public sealed class NamedLeadersTests(SlowFilesTests.HoldingBroker broker) : IClassFixture<SlowFilesTests.HoldingBroker>
{
    private const int Led = TestBroker.NodeId, NotLed = -1;

    [Fact]
    public async Task Idempotent_producer_that_sends_once_there_is_a_leader_loses_no_batch()
    {
        await using var client = await broker.ConnectAsync();
        await CreateSlowlyAsync(client, "held-orders", partitions: 2);
        Assert.Equal([NotLed, NotLed], await LeadersAsync(client, "held-orders"));

        broker.Logs.Release("held-orders");
        await AreLedAsync(client, "held-orders", partitions: 2);
        // Both are on their way before the first is answered.
        var (first, firstId) = client.Encode(Words.Produce("held-orders", Batches.OfProducer(4711, 0, ["a", "b"])), 12);
        var (second, secondId) = client.Encode(Words.Produce("held-orders", Batches.OfProducer(4711, 2, ["c"])), 12);
        await client.SendBytesAsync((byte[])[.. first, .. second]);
        foreach (var id in new[] { firstId, secondId })
        {
            var answer = await client.ReceiveAsync<ProduceResponse>(id, 12);
            Assert.Equal(ErrorCode.None, answer.Responses[0].PartitionResponses[0].ErrorCode);
        }

        Assert.Equal(["a", "b", "c"], (await client.FetchAsync(Words.Fetch("held-orders", 0))).Values());
    }

    [Fact]
    public async Task Added_partition_has_no_leader_until_it_takes_records()
    {
        await using var client = await broker.ConnectAsync();
        broker.Logs.Release("held-growing");
        await client.CreateAsync("held-growing");
        Assert.Equal([Led], await LeadersAsync(client, "held-growing"));

        broker.Logs.Hold("held-growing");
        var late = await client.AskAsync(new CreatePartitionsRequest { Topics = [new() { Name = "held-growing", Count = 2 }], TimeoutMs = 20 });
        Assert.Equal(ErrorCode.RequestTimedOut, Assert.Single(late.Results).ErrorCode);
        Assert.Equal([Led, NotLed], await LeadersAsync(client, "held-growing"));

        broker.Logs.Release("held-growing");
        await AreLedAsync(client, "held-growing", partitions: 2);
        Assert.Equal(0, await client.AppendAsync("held-growing", Batches.Of("a"), partition: 1));
    }

    [Fact]
    public async Task Topic_that_is_created_again_does_not_have_the_leader_of_the_deleted_one()
    {
        await using var client = await broker.ConnectAsync();
        broker.Logs.Release("held-again");
        await client.CreateAsync("held-again");
        await client.DeleteAsync("held-again");

        broker.Logs.Hold("held-again");
        await CreateSlowlyAsync(client, "held-again", partitions: 1);
        Assert.Equal([NotLed], await LeadersAsync(client, "held-again"));

        broker.Logs.Release("held-again");
        await AreLedAsync(client, "held-again", partitions: 1);
        Assert.Equal(0, await client.AppendAsync("held-again", Batches.Of("a")));
    }

    [Fact]
    public async Task Partition_whose_log_could_not_be_created_has_a_leader_once_that_succeeds()
    {
        await using var client = await broker.ConnectAsync();
        var created = await client.AskAsync(new CreateTopicsRequest { Topics = [new() { Name = "unlucky", NumPartitions = 2, ReplicationFactor = 1 }] });
        Assert.Equal(ErrorCode.KafkaStorageError, Assert.Single(created.Topics).ErrorCode);
        Assert.Equal([Led, NotLed], await LeadersAsync(client, "unlucky"));
        Assert.Equal([Led, NotLed], await DescribedLeadersAsync(client, "unlucky"));

        broker.Logs.IsFullForThem = false;
        await AreLedAsync(client, "unlucky", partitions: 2);
        Assert.Equal(0, await client.AppendAsync("unlucky", Batches.Of("a"), partition: 1));
    }

    private static async Task CreateSlowlyAsync(Client client, string topic, int partitions)
    {
        var late = await client.AskAsync(new CreateTopicsRequest { Topics = [new() { Name = topic, NumPartitions = partitions, ReplicationFactor = 1 }], TimeoutMs = 20 });
        Assert.Equal(ErrorCode.RequestTimedOut, Assert.Single(late.Topics).ErrorCode);
    }

    private static Task AreLedAsync(Client client, string topic, int partitions) =>
        Until.TrueAsync(async () => (await LeadersAsync(client, topic)).SequenceEqual(Enumerable.Repeat(Led, partitions)), $"the leaders of {topic}");

    private static async Task<IEnumerable<int>> LeadersAsync(Client client, string topic)
    {
        var answer = Assert.Single((await client.AskAsync(new MetadataRequest { Topics = [new() { Name = topic }], AllowAutoTopicCreation = true })).Topics);
        Assert.Equal(ErrorCode.None, answer.ErrorCode);
        Assert.All(answer.Partitions, p => Assert.Equal(p.LeaderId == NotLed ? (ErrorCode.LeaderNotAvailable, -1) : (ErrorCode.None, 0), (p.ErrorCode, p.LeaderEpoch)));
        return answer.Partitions.Select(p => p.LeaderId);
    }

    private static async Task<IEnumerable<int>> DescribedLeadersAsync(Client client, string topic)
    {
        var answer = Assert.Single((await client.AskAsync(new DescribeTopicPartitionsRequest { Topics = [new() { Name = topic }], ResponsePartitionLimit = 100 })).Topics);
        return answer.Partitions.Select(p => p.LeaderId);
    }
}
