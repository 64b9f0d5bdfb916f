using Confluent.Kafka;

namespace FlyMQ.Testing.Tests;

public sealed class ClusterTests
{
    [Fact]
    [Trait("long", "cluster")]
    public async Task Transactions_and_groups_go_on_while_the_leader_is_stopped_and_after_it_is_back()
    {
        await using var cluster = await FlyMQCluster.StartAsync(3, new() { Topics = { new("orders") } });
        using var clients = new Clients(cluster);
        var producer = clients.Producer(new() { TransactionalId = "shop" });
        producer.InitTransactions(Clients.Patience);
        await CommitAsync(producer, "all three");

        var first = await cluster.LeaderOfAsync("orders");
        await cluster.StopNodeAsync(first);
        var second = await cluster.LeaderOfAsync("orders");
        Assert.Contains(second, cluster.NodeIds.Except([first]));
        await CommitAsync(producer, "without the first");
        await cluster.StartNodeAsync(first);
        await cluster.StopNodeAsync(second);
        await CommitAsync(producer, "without the second");

        List<string?> sent = ["all three", "without the first", "without the second"];
        Assert.Equal(sent, await Clients.ValuesAsync(cluster, "orders"));
        var consumer = clients.Consumer("billing", "orders");
        var read = sent.ConvertAll(_ => consumer.Consume(Clients.Patience));
        Assert.Equal(sent, read.Select(record => record.Message.Value));
        consumer.Commit(read[^1]);
        await cluster.WaitUntilConsumedAsync("billing", "orders");
    }

    [Fact]
    [Trait("long", "cluster")]
    public async Task A_cluster_of_four_comes_back_with_its_records_after_all_nodes_were_stopped()
    {
        await using var cluster = await FlyMQCluster.StartAsync(
            4,
            new() { Topics = { new("orders") { ReplicationFactor = 4 } } }
        );
        using var clients = new Clients(cluster);
        var producer = clients.Producer(new() { EnableIdempotence = true });
        cluster.SlowDisk(4, Timeout.InfiniteTimeSpan);
        var waiting = producer.ProduceAsync("orders", new() { Value = "before" });
        await Task.Delay(500);
        Assert.False(waiting.IsCompleted, "The fourth node has not written the record.");
        cluster.DropConnections(await cluster.LeaderOfAsync("orders"));
        cluster.SlowDisk(4, TimeSpan.Zero);
        await waiting;

        foreach (var id in cluster.NodeIds.Reverse())
        {
            await cluster.StopNodeAsync(id);
        }

        await Task.WhenAll(cluster.NodeIds.Select(id => cluster.StartNodeAsync(id)));

        await producer.ProduceAsync("orders", new() { Value = "after" });
        Assert.Equal(["before", "after"], await Clients.ValuesAsync(cluster, "orders"));
        await Assert.ThrowsAsync<ArgumentOutOfRangeException>("nodeId", () => cluster.StopNodeAsync(5));
    }

    private static async Task CommitAsync(IProducer<string?, string?> producer, string value)
    {
        producer.BeginTransaction();
        await producer.ProduceAsync("orders", new() { Value = value });
        producer.CommitTransaction();
    }
}
