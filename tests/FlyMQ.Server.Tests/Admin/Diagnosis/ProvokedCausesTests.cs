using System.Diagnostics;
using Confluent.Kafka;
using FlyMQ.Admin.Contracts;
using FlyMQ.Server.Tests.Admin.Routes;

namespace FlyMQ.Server.Tests.Admin.Diagnosis;

/// <summary>Real clients provoke each cause of lag in a cluster. Most causes take 15 seconds to be named.</summary>
[Trait("long", "diagnosis")]
public sealed class ProvokedCausesTests(ProvokedCausesTests.Cluster shared) : IClassFixture<ProvokedCausesTests.Cluster>
{
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(100);

    [Fact]
    public async Task A_member_that_does_not_fetch()
    {
        await using var group = await LateGroup.CreateAsync(shared.Nodes, "paused");
        await group.ProduceAsync(5);
        var consumer = group.Join("sleeper");
        consumer.Commit(consumer.Consume(Kafka.Patience));
        consumer.Pause(consumer.Assignment);
        group.Repeat(0, () => consumer.Consume(Poll), consumer);

        var cause = await group.CauseAsync("not_fetching");

        Assert.Equal("The member sleeper on 127.0.0.1 stays in the group, but does not fetch.", cause.Summary);
        Assert.StartsWith("Its last fetch was ", cause.Evidence[0], StringComparison.Ordinal);
        Assert.Equal(new RecordPlace("paused", 0, 1), cause.Record);
    }

    [Fact]
    public async Task A_member_that_fetches_and_does_not_commit()
    {
        await using var group = await LateGroup.CreateAsync(shared.Nodes, "forgetful");
        await group.ProduceAsync(5);
        var consumer = group.Join("reader");
        consumer.Commit(consumer.Consume(Kafka.Patience));
        group.Repeat(0, () => consumer.Consume(Poll), consumer);

        var cause = await group.CauseAsync("not_committing");

        Assert.Equal("The member reader on 127.0.0.1 fetches records, but does not commit them.", cause.Summary);
        Assert.Equal(
            "In partition 0 of forgetful it has fetched up to offset 5, and has committed only 1.",
            cause.Evidence[0]
        );
    }

    [Fact]
    public async Task A_record_that_a_member_seeks_back_to()
    {
        await using var group = await LateGroup.CreateAsync(shared.Nodes, "retrying");
        await group.ProduceAsync(6);
        var consumer = group.Join("retrier");
        group.Repeat(
            200,
            () =>
            {
                var record = consumer.Consume(Poll);
                if (record?.Offset.Value == 3)
                {
                    consumer.Seek(record.TopicPartitionOffset);
                    return;
                }

                CommitIfAny(consumer, record);
            },
            consumer
        );

        var cause = await group.CauseAsync("stuck_record");

        Assert.Equal("The group does not get past the record at offset 3 in partition 0 of retrying.", cause.Summary);
        Assert.Equal(
            [
                "flymq-cli consume retrying --partition 0 --from 3 --limit 3",
                "flymq-cli groups reset retrying --topic retrying:0 --to OFFSET",
            ],
            cause.Commands
        );
    }

    [Fact]
    public async Task A_record_that_ends_each_member_until_it_is_skipped()
    {
        await using var group = await LateGroup.CreateAsync(shared.Nodes, "poisoned", partitions: 2);
        await group.ProduceAsync(6, partition: 1);
        var stuck = group.UntilAsync(d => d.Causes is [{ Reason: "stuck_record" }, ..]);
        while (!stuck.IsCompleted)
        {
            using var consumer = group.Join("crasher");
            for (ConsumeResult<Ignore, Ignore> record; (record = consumer.Consume(Kafka.Patience)).Offset != 2; )
            {
                consumer.Commit(record);
            }

            consumer.Close();
            await Task.WhenAny(stuck, Task.Delay(1000, TestContext.Current.CancellationToken));
        }

        var cause = (await stuck).Causes[0];
        Assert.Equal(new RecordPlace("poisoned", 1, 2), cause.Record);
        Assert.Matches(
            @"^The group has fetched it \d+ times in .+, and has lost \d+ members meanwhile\.$",
            cause.Evidence[0]
        );

        await group.Api.AskAsync<ResetResult>(
            "POST groups/poisoned/reset",
            new ResetOffsets("offset", [new("poisoned", [1])], 3)
        );
        using var mended = group.Join("crasher");
        Assert.Equal(3, mended.Consume(Kafka.Patience).Offset.Value);
        Assert.DoesNotContain((await group.UntilAsync(_ => true)).Causes, c => c.Reason == "stuck_record");
        mended.Close();
    }

    [Fact]
    public async Task A_member_that_comes_and_goes()
    {
        await using var group = await LateGroup.CreateAsync(shared.Nodes, "restless", partitions: 2);
        await group.ProduceAsync(20);
        var steady = group.Join("steady");
        steady.Consume(Kafka.Patience);
        group.Repeat(0, () => steady.Consume(Poll), steady);
        group.Repeat(1500, () =>
        {
            using var flapper = group.Join("unsteady");
            while (flapper.Assignment.Count == 0)
            {
                flapper.Consume(Poll);
            }

            flapper.Close();
        });

        var cause = await group.CauseAsync("rebalancing");

        Assert.Matches(
            @"^The group keeps rebalancing, because unsteady on 127.0.0.1 left \d+ times in the last ",
            cause.Summary
        );
    }

    [Fact]
    public async Task A_rebalance_that_waits_for_a_busy_member()
    {
        await using var group = await LateGroup.CreateAsync(shared.Nodes, "blocked");
        await group.ProduceAsync(5);
        using var busy = group.Join("busy");
        busy.Consume(Kafka.Patience);
        var newcomer = group.Join("newcomer");
        group.Repeat(0, () => newcomer.Consume(Poll), newcomer);

        var cause = await group.CauseAsync("rebalancing");
        busy.Close();

        Assert.StartsWith("A rebalance has waited for busy on 127.0.0.1 for ", cause.Summary, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_open_transaction_until_it_ends()
    {
        await using var group = await LateGroup.CreateAsync(shared.Nodes, "held");
        await group.ProduceAsync(2);
        using var producer = group.Kafka.Producer(
            new() { TransactionalId = "payments-1", TransactionTimeoutMs = 600_000 }
        );
        producer.InitTransactions(Kafka.Patience);
        producer.BeginTransaction();
        await producer.ProduceAsync("held", new() { Value = [1] }, TestContext.Current.CancellationToken);
        await group.ProduceAsync(3);
        ReadAndCommit(group, group.Join("reader"));

        var cause = await group.CauseAsync("open_transaction");

        Assert.Equal(
            "The open transaction of payments-1 holds the group at offset 2 in partition 0 of held.",
            cause.Summary
        );
        Assert.Contains("its timeout aborts it in about ", cause.NextStep, StringComparison.Ordinal);
        producer.CommitTransaction(Kafka.Patience);
        await group.UntilAsync(d => d.Status == "ok");
    }

    [Fact]
    public async Task A_quota()
    {
        await using var group = await LateGroup.CreateAsync(shared.Nodes, "limited");
        await group.ProduceAsync(200, bytes: 2000);
        await group.Api.ChangeAsync(
            "PATCH quotas",
            """{"entity": {"client-id": "limited-reader"}, "values": {"consumer_byte_rate": 2000}}"""
        );
        ReadAndCommit(group, group.Join("limited-reader"));

        var cause = await group.CauseAsync("quota");

        Assert.Equal("The quota consumer_byte_rate slows the member limited-reader on 127.0.0.1 down.", cause.Summary);
        Assert.Equal("It allows 2,000 bytes a second for the client-id limited-reader.", cause.Evidence[0]);
        Assert.Equal(["flymq-cli quotas set --for client-id=limited-reader consumer_byte_rate=4000"], cause.Commands);
    }

    [Theory]
    [InlineData("whale", "hot_key", "The key \"whale\" sends more records to partition 2 of hot_key than one member")]
    [InlineData(null, "hot_partition", "Partition 2 of hot_partition gets 100% of the topic's records")]
    public async Task One_partition_with_most_records(string? key, string reason, string summary)
    {
        await using var group = await LateGroup.CreateAsync(shared.Nodes, reason, partitions: 4);
        Pace(group, group.Join("reader"), () => group.ProduceAsync(10, partition: 2, key), reads: 1);

        Assert.StartsWith(summary, (await group.CauseAsync(reason)).Summary, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Consumers_that_are_slower_than_the_producers()
    {
        await using var group = await LateGroup.CreateAsync(shared.Nodes, "slow", partitions: 8);
        // A member manages three and a half partitions.
        Pace(
            group,
            group.Join("reader"),
            () => Task.WhenAll(Enumerable.Range(0, 8).Select(p => group.ProduceAsync(2, p))),
            reads: 7
        );

        var cause = await group.CauseAsync("too_slow");

        Assert.StartsWith(
            "The consumers are slower than the producers: they read ",
            cause.Summary,
            StringComparison.Ordinal
        );
        Assert.Matches(@"^Add 2 members\. A member reads about .+, so 3 would catch up\.$", cause.NextStep);
    }

    [Fact]
    public async Task A_topic_that_no_member_reads_any_more()
    {
        await using var group = await LateGroup.CreateAsync(shared.Nodes, "moved-on");
        await ThreeNodes.CreateAsync(group.Kafka, "former", group.Leader);
        await group.Kafka.ProduceAsync("former", [(0, SharedBroker.Epoch, null, "left")]);
        await group.Api.AskAsync<ResetResult>(
            "POST groups/moved-on/reset",
            new ResetOffsets("earliest", [new("former")])
        );
        ReadAndCommit(group, group.Join("reader"));
        await group.UntilAsync(d => d.Causes.Count == 0);

        var cause = await group.CauseAsync("unassigned");

        Assert.Equal("No member reads the topic former, in which the group has offsets.", cause.Summary);
    }

    [Fact]
    public async Task An_offline_partition()
    {
        await using var cluster = await ThreeNodes.StartAsync();
        await using var group = await LateGroup.CreateAsync(cluster, "stranded");
        await group.ProduceAsync(1);
        var consumer = group.Join("reader");
        consumer.Commit(consumer.Consume(Kafka.Patience));
        group.Repeat(0, () => consumer.Consume(Poll), consumer);

        await cluster.StopAsync(group.Leader);
        await group.Api.UntilAsync<ClusterInfo>("cluster", c => c.OfflinePartitions == 1);

        var cause = await group.CauseAsync("offline_partition");
        Assert.Equal("Partition 0 of stranded is offline, so the group cannot read it.", cause.Summary);
        Assert.Equal($"Partition 0 of stranded waits for node {group.Leader}.", cause.Evidence[0]);
    }

    [Fact]
    public async Task A_group_that_catches_up_and_then_keeps_up_never_gets_a_cause()
    {
        await using var group = await LateGroup.CreateAsync(shared.Nodes, "healthy", partitions: 3);
        await Task.WhenAll(Enumerable.Range(0, 3).Select(p => group.ProduceAsync(100, p)));
        var consumer = group.Join("reader", config => config.EnableAutoCommit = true);
        consumer.Consume(Kafka.Patience);
        var rounds = 0;
        group.Repeat(
            200,
            () =>
            {
                group.ProduceAsync(1, Interlocked.Increment(ref rounds) % 3).GetAwaiter().GetResult();
                for (var i = 0; i < 3; i++)
                {
                    consumer.Consume(TimeSpan.Zero);
                }
            },
            consumer
        );
        var watched = Stopwatch.StartNew();
        HashSet<string> seen = [];

        var last = await group.UntilAsync(d =>
        {
            seen.Add(d.Status);
            return d.Causes.Count + d.Warnings.Count > 0 || (d.Status == "ok" && watched.Elapsed.TotalSeconds > 55);
        });

        Assert.Equal(("ok", 0), (last.Status, last.Causes.Count + last.Warnings.Count));
        Assert.Contains("catching_up", seen);
    }

    private static void ReadAndCommit(LateGroup group, IConsumer<Ignore, Ignore> consumer) =>
        group.Repeat(0, () => CommitIfAny(consumer, consumer.Consume(Poll)), consumer);

    /// <summary>One thread produces and reads by turns, so the ratio of the two does not depend on the machine.</summary>
    private static void Pace(LateGroup group, IConsumer<Ignore, Ignore> consumer, Func<Task> produce, int reads) =>
        group.Repeat(
            200,
            () =>
            {
                produce().GetAwaiter().GetResult();
                for (var i = 0; i < reads; i++)
                {
                    CommitIfAny(consumer, consumer.Consume(Kafka.Patience));
                }
            },
            consumer
        );

    private static void CommitIfAny(IConsumer<Ignore, Ignore> consumer, ConsumeResult<Ignore, Ignore>? record)
    {
        if (record is not null)
        {
            consumer.Commit(record);
        }
    }

    public sealed class Cluster : IAsyncLifetime
    {
        internal ThreeNodes Nodes { get; private set; } = null!;

        public async ValueTask InitializeAsync() => Nodes = await ThreeNodes.StartAsync();

        public ValueTask DisposeAsync() => Nodes.DisposeAsync();
    }
}
