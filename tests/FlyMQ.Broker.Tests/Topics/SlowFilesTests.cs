using FlyMQ.Broker.Tests.Running;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Topics;
using FlyMQ.Storage;
using FlyMQ.TestKit.Wire;

namespace FlyMQ.Broker.Tests.Topics;

/// <summary>Topics whose files take long or cannot be made, beside others.</summary>
public sealed class SlowFilesTests(SlowFilesTests.HoldingBroker broker) : IClassFixture<SlowFilesTests.HoldingBroker>
{
    [Fact]
    public async Task A_topic_whose_files_take_long_holds_up_no_other_and_is_answered_in_the_time_its_client_gave()
    {
        await using var client = await broker.ConnectAsync();
        var late = Assert.Single((await client.AskAsync(Creation(["held-large"], partitions: 250, timeoutMs: 20))).Topics);
        Assert.Equal(ErrorCode.RequestTimedOut, late.ErrorCode);
        await client.CreateAsync("quick", partitions: 3);
        Assert.Equal(0, await client.AppendAsync("quick", Batches.Of("a"), partition: 2));
        Assert.Equal(ErrorCode.None, (await client.AskAsync(new DeleteTopicsRequest { Topics = [new() { Name = "quick" }], TimeoutMs = 10_000 })).Responses[0].ErrorCode);

        // The work went on.
        broker.Logs.Release("held-large");
        await IsLedAsync("held-large", 249);
        Assert.Equal(0, await client.AppendAsync("held-large", Batches.Of("a"), partition: 249));
    }

    [Fact]
    public async Task A_request_with_many_topics_takes_turns_with_a_later_one()
    {
        await using var client = await broker.ConnectAsync();
        string[] many = [.. Enumerable.Range(10, 40).Select(i => $"held-many-{i}")];
        Assert.All((await client.AskAsync(Creation(many, partitions: 1, timeoutMs: 20))).Topics, t => Assert.Equal(ErrorCode.RequestTimedOut, t.ErrorCode));
        await Until.TrueAsync(() => Task.FromResult(broker.Metadata.Image.TopicOrNull(many[0]) is not null), "the first request in the image");
        var later = client.CreateAsync("after-many");
        await Until.TrueAsync(() => Task.FromResult(broker.Metadata.Image.TopicOrNull("after-many") is not null), "the later request in the image");

        // The first request still has more topics than run at once. Each round frees one place.
        foreach (var topic in many[..20])
        {
            broker.Logs.Release(topic);
            await Task.WhenAny(later, Task.Delay(200, TestContext.Current.CancellationToken));
        }

        await later;
        Assert.Equal(0, await client.AppendAsync("after-many", Batches.Of("a")));
        Array.ForEach(many, broker.Logs.Release);
        await IsLedAsync(many[^1], 0);
    }

    [Fact]
    public async Task Topics_whose_deletion_takes_long_hold_up_no_new_one()
    {
        await using var client = await broker.ConnectAsync();
        string[] leaving = [.. Enumerable.Range(0, 20).Select(i => $"lasting-{i}")];
        Assert.All((await client.AskAsync(Creation(leaving, partitions: 1))).Topics, t => Assert.Equal(ErrorCode.None, t.ErrorCode));
        var deleted = await client.AskAsync(new DeleteTopicsRequest { Topics = [.. leaving.Select(t => new DeleteTopicsRequest.DeleteTopicState { Name = t })], TimeoutMs = 20 });
        Assert.All(deleted.Responses, r => Assert.Equal(ErrorCode.RequestTimedOut, r.ErrorCode));

        await client.CreateAsync("new-beside-deletions");
        Assert.Equal(0, await client.AppendAsync("new-beside-deletions", Batches.Of("a")));
        broker.Logs.Release("lasting");
        // A new topic of a deleted one's name waits for the deletion.
        await client.CreateAsync("lasting-19");
        Assert.Equal(0, await client.AppendAsync("lasting-19", Batches.Of("a")));
    }

    [Fact]
    public async Task Records_of_a_topic_that_is_not_complete_outlive_the_failure_of_its_creation()
    {
        await using var admin = await broker.ConnectAsync();
        await using var producer = await broker.ConnectAsync();
        // The second topic keeps the answer back, so the producer finds the first one while its creation is under way.
        var creation = admin.AskAsync(Creation(["unlucky", "held-beside"], partitions: 2));
        await IsLedAsync("unlucky", 0);
        Assert.Equal(0, await producer.AppendAsync("unlucky", Batches.Of("a")));
        broker.Logs.Release("held-beside");

        var answers = (await creation).Topics.ToDictionary(t => t.Name!);
        Assert.Equal(["a"], (await producer.FetchAsync(Words.Fetch("unlucky", 0))).Values());
        Assert.Equal((ErrorCode.KafkaStorageError, ErrorCode.None), (answers["unlucky"].ErrorCode, answers["held-beside"].ErrorCode));
        Assert.Equal("The topic exists, but not all of its partitions can be used yet: No room in this test.", answers["unlucky"].ErrorMessage);

        broker.Logs.IsFullForThem = false;
        await IsLedAsync("unlucky", 1);
        Assert.Equal(0, await producer.AppendAsync("unlucky", Batches.Of("b"), partition: 1));
    }

    [Fact]
    public async Task A_partition_that_lacked_a_file_handle_takes_records_once_there_is_one()
    {
        await using var client = await broker.ConnectAsync();
        await client.CreateAsync("unreadable", partitions: 2);
        Assert.Equal(ErrorCode.NotLeaderOrFollower, (await client.ProduceAsync("unreadable", Batches.Of("a"), partition: 1, acks: 1)).ErrorCode);
        foreach (var log in broker.Logs.UnreadableLogs)
        {
            log.Failure = null;
        }

        await IsLedAsync("unreadable", 1);
        var producing = client.ProduceAsync("unreadable", Batches.Of("a"), partition: 1);
        var appended = broker.Logs.UnreadableLogs.Single(log => log.Id.Partition == 1);
        await Until.TrueAsync(() => Task.FromResult(appended.EndOffset.Value == 1), "the append");
        appended.Flush();
        Assert.Equal(0, (await producing).BaseOffset);
    }

    [Fact]
    public async Task Partitions_count_for_all_topics_of_a_request_together()
    {
        await using var client = await broker.ConnectAsync();
        await client.CreateAsync("first");
        await client.CreateAsync("second");
        var response = await client.AskAsync(new CreatePartitionsRequest { Topics = [new() { Name = "first", Count = 6000 }, new() { Name = "second", Count = 6000 }], ValidateOnly = true });
        Assert.Equal([ErrorCode.None, ErrorCode.PolicyViolation], response.Results.Select(r => r.ErrorCode));
    }

    private Task IsLedAsync(string topic, int partition) =>
        Until.TrueAsync(() => Task.FromResult(broker.Broker.Partitions.Find(topic, partition) is { View.IsLeader: true }), $"the leader of {topic}-{partition}");

    private static CreateTopicsRequest Creation(string[] topics, int partitions, int timeoutMs = 10_000) =>
        new() { Topics = [.. topics.Select(t => new CreateTopicsRequest.CreatableTopic { Name = t, NumPartitions = partitions, ReplicationFactor = 1 })], TimeoutMs = timeoutMs };

    public sealed class HoldingBroker : TestBroker
    {
        internal HeldLogs Logs { get; private set; } = null!;

        private protected override NodeContext Change(NodeContext node)
        {
            Logs = new HeldLogs((LogStore)node.Logs);
            return node with { Logs = Logs };
        }
    }
}
