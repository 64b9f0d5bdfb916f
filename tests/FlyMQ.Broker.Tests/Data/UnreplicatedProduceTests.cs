using FlyMQ.Broker.Tests.Running;
using FlyMQ.Partitions;
using FlyMQ.Partitions.Leader;
using FlyMQ.Partitions.Replication;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Records;
using FlyMQ.TestKit.Wire;
using static FlyMQ.TestKit.Wire.Words;

namespace FlyMQ.Broker.Tests.Data;

/// <summary>A leader whose one follower reports only when the test says so.</summary>
public sealed class UnreplicatedProduceTests(TestBroker broker) : IClassFixture<TestBroker>
{
    private const int Follower = 8;
    private const short Version = 12;

    // Five of these batches fill the smallest window.
    private static readonly byte[] Batch = Batches.OfSize(60_000);
    private static readonly LeaderEpoch Epoch = new(100);

    [Fact]
    public async Task A_producer_waits_for_the_follower_while_other_connections_go_on_and_keeps_its_order()
    {
        await using Client eager = await broker.ConnectAsync(),
            other = await broker.ConnectAsync();
        var partition = await CreateAsync(eager, "held");
        var sent = await SendAsync(eager, "held", acks: -1, requests: 6);
        await UntilAppendedAsync(partition, 5);

        var ofOther = await SendAsync(other, "held", acks: -1, requests: 1);
        await UntilAppendedAsync(partition, 6);
        Replicate(partition, 6);
        Assert.Equal([5], await OffsetsAsync(other, ofOther));

        await UntilAppendedAsync(partition, 7);
        Replicate(partition, 7);
        Assert.Equal([0, 1, 2, 3, 4, 6], await OffsetsAsync(eager, sent));
    }

    [Fact]
    public async Task A_producer_with_acks_1_does_not_wait_for_the_follower()
    {
        await using var client = await broker.ConnectAsync();
        await CreateAsync(client, "free");

        var sent = await SendAsync(client, "free", acks: 1, requests: 8);

        Assert.Equal([0, 1, 2, 3, 4, 5, 6, 7], await OffsetsAsync(client, sent));
    }

    [Fact]
    public async Task A_waiting_producer_gets_all_its_answers_when_the_leadership_ends()
    {
        await using var client = await broker.ConnectAsync();
        var partition = await CreateAsync(client, "ended");
        var sent = await SendAsync(client, "ended", acks: -1, requests: 6);
        await UntilAppendedAsync(partition, 5);

        partition.Resign(Epoch);

        foreach (var id in sent)
        {
            Assert.Equal(ErrorCode.NotLeaderOrFollower, (await AnswerAsync(client, id)).ErrorCode);
        }

        Assert.Equal(5, partition.View.EndOffset.Value);
    }

    private static async Task<List<int>> SendAsync(Client client, string topic, short acks, int requests)
    {
        var request = Produce(topic, Batch);
        (request.Acks, request.TimeoutMs) = (acks, 60_000);
        var frames = Enumerable.Range(0, requests).Select(_ => client.Encode(request, Version)).ToList();
        await client.SendBytesAsync(frames.SelectMany(frame => frame.Frame).ToArray());
        return frames.ConvertAll(frame => frame.CorrelationId);
    }

    private static async Task<List<long>> OffsetsAsync(Client client, List<int> sent)
    {
        List<long> offsets = [];
        foreach (var id in sent)
        {
            offsets.Add((await AnswerAsync(client, id)).BaseOffset);
        }

        return offsets;
    }

    private static async Task<ProduceResponse.PartitionProduceResponse> AnswerAsync(Client client, int id) =>
        (await client.ReceiveAsync<ProduceResponse>(id, Version)).Responses[0].PartitionResponses[0];

    private static Task UntilAppendedAsync(Partition partition, int records) =>
        Until.TrueAsync(() => Task.FromResult(partition.View.EndOffset.Value == records), $"{records} records");

    private static void Replicate(Partition partition, long records)
    {
        var end = new Offset(records);
        var position = new ReplicaPosition(partition.Id, FollowerState.Fetching, Epoch, Offset.Zero, end, end, Epoch);
        partition.Leader!.OnFetch(Follower, new FetchLink(), new(1, records, true), position, mayJoin: true, out _);
    }

    private async Task<Partition> CreateAsync(Client client, string topic)
    {
        const int Self = TestBroker.NodeId;
        var partition = broker.Broker.Partitions.Find(new TopicIdPartition(await client.CreateAsync(topic), 0))!;
        partition.Assign(new ReplicaAssignment(Self, Self, Epoch, 1, [Self, Follower], [Self, Follower], []));
        return partition;
    }
}
