using System.Net;
using System.Net.Sockets;

namespace FlyMQ.Testing.Tests;

public sealed class BadOptionsTests
{
    [Theory]
    [InlineData("auto.create.topics.enable", "false", "the nearest known key is topics.auto_create")]
    [InlineData("topics.num_partitions", "many", "accepted: a whole number, 1 to 100000")]
    [InlineData("topics.num_partitions", null, "topics.num_partitions has no value")]
    [InlineData("data_dir", "/", "data_dir cannot be set")]
    [InlineData("cluster.nodes", "1=127.0.0.1:1", "cluster.nodes cannot be set")]
    [InlineData("health.enabled", "true", "health.enabled cannot be set")]
    public async Task A_wrong_setting_is_named(string key, string? value, string expected)
    {
        var error = await Assert.ThrowsAsync<ArgumentException>(() =>
            FlyMQBroker.StartAsync(new() { Settings = { [key] = value! } })
        );
        Assert.Contains(expected, error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Wrong_topics_and_arguments_are_refused()
    {
        await using var broker = await FlyMQBroker.StartAsync(new() { Topics = { new("orders") } });
        (FlyMQTopic Topic, string Error)[] wrong =
        [
            (new("orders"), "TOPIC_ALREADY_EXISTS"),
            (new("a b"), "INVALID_TOPIC_EXCEPTION"),
            (new("none", partitions: 0), "INVALID_PARTITIONS"),
            (new("three") { ReplicationFactor = 3 }, "INVALID_REPLICATION_FACTOR"),
            (new("odd") { Configs = { ["cleanup.policy"] = "never" } }, "INVALID_CONFIG"),
        ];
        foreach (var (topic, expected) in wrong)
        {
            var error = await Assert.ThrowsAsync<ArgumentException>(() => broker.CreateTopicAsync(topic));
            Assert.StartsWith(
                $"The topic {topic.Name} is refused with {expected}",
                error.Message,
                StringComparison.Ordinal
            );
        }

        var missing = await Assert.ThrowsAsync<InvalidOperationException>(() =>
            broker.WaitUntilConsumedAsync("g", "odrers")
        );
        Assert.Equal("There is no topic odrers.", missing.Message);
        Assert.Throws<ArgumentOutOfRangeException>("error", () => broker.FailNextProduce(0));
        Assert.Throws<ArgumentOutOfRangeException>("count", () =>
            broker.FailNextProduce(ProduceError.InvalidRecord, count: 0)
        );
        Assert.Throws<ArgumentOutOfRangeException>("delay", () => broker.SlowDisk(TimeSpan.FromSeconds(-1)));
        Assert.Throws<ArgumentException>("listener", () => broker.BootstrapServersOf("other"));
        await Assert.ThrowsAsync<ArgumentOutOfRangeException>("nodes", () => FlyMQCluster.StartAsync(2));
        await Assert.ThrowsAsync<ArgumentException>(() => FlyMQBroker.StartAsync(new() { Timeout = TimeSpan.Zero }));
        await Assert.ThrowsAsync<OperationCanceledException>(() =>
            FlyMQBroker.StartAsync(null, new CancellationToken(canceled: true))
        );
    }

    [Fact]
    public async Task A_port_that_is_taken_ends_the_start_of_a_broker_and_of_a_cluster()
    {
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();
        var options = new FlyMQOptions { Settings = { ["listeners"] = $"clients={taken.LocalEndpoint}" } };

        foreach (
            var start in new Func<Task>[]
            {
                () => FlyMQBroker.StartAsync(options),
                () => FlyMQCluster.StartAsync(3, options),
            }
        )
        {
            var error = await Assert.ThrowsAsync<InvalidOperationException>(start);
            Assert.Matches($"^Node . cannot start: .*{taken.LocalEndpoint}.*in use", error.Message);
        }
    }

    [Fact]
    public async Task A_timeout_says_what_was_awaited()
    {
        // A busy machine may need the whole time for an earlier step. Then the test tries again with more.
        for (var timeout = TimeSpan.FromSeconds(1); ; timeout *= 4)
        {
            var error = await Assert.ThrowsAsync<TimeoutException>(async () =>
            {
                await using var broker = await FlyMQBroker.StartAsync(
                    new() { Topics = { new("orders") }, Timeout = timeout }
                );
                using var clients = new Clients(broker);
                await clients.Producer().ProduceAsync("orders", new() { Value = "unread" });
                await broker.WaitUntilConsumedAsync("idle", "orders");
            });
            if (error.Message.StartsWith("The group", StringComparison.Ordinal) || timeout > Clients.Patience)
            {
                Assert.Equal(
                    "The group idle has not consumed offset 0 in partition 0 of orders. It has committed nothing there, "
                        + $"and the partition ends at 1. The timeout is {timeout}.",
                    error.Message
                );
                return;
            }
        }
    }
}
