using FlyMQ.Queues.Tests.Brokers;
using FlyMQ.Testing;
using FlyMQ.TestKit.Processes;

namespace FlyMQ.Queues.Tests;

public sealed class LeaderChangeTests
{
    [Fact]
    [Trait("scaled", "queues")]
    public async Task A_consumer_follows_leaders_and_its_coordinator_through_a_rolling_restart()
    {
        await using var cluster = await FlyMQCluster.StartAsync();

        await RollAsync(
            cluster.BootstrapServers,
            TestSize.Of(1, 3),
            id => cluster.StopNodeAsync(id),
            id => cluster.StartNodeAsync(id)
        );
    }

    [Fact]
    [Trait("long", "queues")]
    public async Task New_leaders_write_the_dead_letters_while_no_consumer_runs()
    {
        await using var cluster = await FlyMQCluster.StartAsync();
        var admin = new Administrator(cluster.BootstrapServers);
        var options = await admin.NewQueueAsync(
            partitions: 3,
            ("errors.deadletterqueue.topic.name", "dlq.late"),
            ("errors.deadletterqueue.copy.record.enable", "true")
        );
        await using (var worker = await Worker.StartAsync(options))
        {
            for (var partition = 0; partition < 3; partition++)
            {
                await admin.ProduceAsync(options.Group, [$"{partition}"], partition);
                Assert.True(await (await worker.NextAsync()).RejectAsync());
            }
        }

        foreach (var node in cluster.NodeIds)
        {
            await cluster.StopNodeAsync(node);
            await cluster.StartNodeAsync(node);
        }

        await cluster.CreateTopicAsync(
            new FlyMQTopic("dlq.late") { Configs = { ["errors.deadletterqueue.group.enable"] = "true" } }
        );

        await Administrator.UntilAsync(async () =>
            (await cluster.ReadToEndAsync("dlq.late")).Select(letter => letter.ValueText).Distinct().Order().ToList()
                is ["0", "1", "2"]
        );
    }

    [Fact]
    [Trait("long", "queues")]
    public async Task A_consumer_follows_Kafka_when_a_leader_is_killed()
    {
        Installed.RequireKafka();
        var first = FreePorts.Take(6);
        int PortOf(int id) => first + (2 * (id - 1));
        int[] ids = [1, 2, 3];
        KafkaProcess NodeOf(int id) =>
            new(
                PortOf(id),
                $"node.id={id}",
                $"controller.quorum.voters={string.Join(',', ids.Select(voter => $"{voter}@127.0.0.1:{PortOf(voter) + 1}"))}",
                "default.replication.factor=3",
                "offsets.topic.replication.factor=3",
                "offsets.topic.num.partitions=1",
                "share.coordinator.state.topic.replication.factor=3",
                "share.coordinator.state.topic.num.partitions=1"
            );
        await using KafkaProcess one = NodeOf(1),
            two = NodeOf(2),
            three = NodeOf(3);
        KafkaProcess[] nodes = [one, two, three];
        Array.ForEach(nodes, node => node.Start());
        foreach (var id in ids)
        {
            await new Administrator($"127.0.0.1:{PortOf(id)}").NewGroupAsync();
        }

        var servers = string.Join(',', ids.Select(id => $"127.0.0.1:{PortOf(id)}"));
        await RollAsync(servers, rounds: 1, id => nodes[id - 1].KillAsync(), _ => Task.CompletedTask);
    }

    /// <summary>In each round the worker has a job of each partition in hand, while one node is down.</summary>
    private static async Task RollAsync(string servers, int rounds, Func<int, Task> stop, Func<int, Task> start)
    {
        var admin = new Administrator(servers);
        var options = await admin.NewQueueAsync(partitions: 3);
        await using var worker = await Worker.StartAsync(options);
        HashSet<string> open = [],
            done = [];

        async Task ProduceAsync(string prefix)
        {
            for (var partition = 0; partition < 3; partition++)
            {
                open.Add($"{prefix} {partition}");
                await admin.ProduceAsync(options.Group, [$"{prefix} {partition}"], partition);
            }
        }

        // An answer without confirmation may have been stored, so only jobs that are never answered must come again.
        async Task AcceptAsync(QueueJob job)
        {
            Assert.DoesNotContain(job.ValueText!, done);
            open.Remove(job.ValueText!);
            if (await job.AcceptAsync())
            {
                done.Add(job.ValueText!);
            }
        }

        async Task DrainAsync()
        {
            while (open.Count > 0)
            {
                await AcceptAsync(await worker.NextAsync());
            }
        }

        // The coordinator goes first, so that one round changes it too.
        var coordinator = await admin.CoordinatorOfAsync(options.Group);
        foreach (var node in Enumerable.Range(0, rounds).Select(round => ((coordinator - 1 + round) % 3) + 1))
        {
            await ProduceAsync($"before {node}");
            await DrainAsync();
            await ProduceAsync($"held {node}");
            var held = await worker.NextAsync(3);
            var leaders = await Task.WhenAll(held.Select(job => admin.LeaderOfAsync(job.Topic, job.Partition)));

            await stop(node);

            foreach (var (job, _) in held.Zip(leaders).Where(pair => pair.Second.Node != node))
            {
                await AcceptAsync(job);
            }

            await ProduceAsync($"after {node}");
            await DrainAsync();
            await Task.WhenAll(held.Where((_, index) => leaders[index].Node == node).Select(Worker.LostAsync));
            await start(node);
        }

        Assert.Contains(done, value => value.StartsWith("after", StringComparison.Ordinal));
        await Administrator.UntilAsync(async () => (await admin.MembersAsync(options.Group)).Count == 1);
        await worker.DisposeAsync();
        Assert.Empty(await admin.MembersAsync(options.Group));
    }
}
