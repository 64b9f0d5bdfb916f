using Confluent.Kafka;
using Confluent.Kafka.Admin;
using FlyMQ.Compatibility.Browser;
using FlyMQ.TestKit.Clients;

namespace FlyMQ.Compatibility.Cluster;

[Trait("long", "cluster")]
public sealed class MovedCoordinator
{
    private const string Topic = "orders";
    private const string Group = "billing";
    private const string Offsets = "__consumer_offsets";

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    [Fact]
    public async Task A_consumer_that_asks_the_former_coordinator_for_its_offset_goes_on_from_there()
    {
        await using var cluster = await ClusterProcesses.StartAsync(
            new Dictionary<string, string>
            {
                ["offsets.topic_num_partitions"] = "1",
                ["replication.leader_rebalance"] = "false",
                // A busy machine must not get a node fenced.
                ["replication.session_timeout_ms"] = "30000",
            }
        );
        await cluster.CreateTopicAsync(Topic, partitions: 1);
        using (var kafka = new KafkaView(cluster.Bootstrap))
        {
            await kafka.ProduceAsync(Topic, "done", "next", "last");
            await kafka.CommitAsync(Group, Topic, offset: 1);
        }

        var preferred = (await cluster.UntilInSyncAsync(Offsets))[0].Replicas[0];
        await cluster[preferred].StopAsync();
        await cluster[preferred].StartAgainAsync();
        await cluster.UntilAsync("another node coordinates", Offsets, p =>
            p.Leader != preferred && p.InSyncReplicas.Length == 3
        );
        // Without heartbeats or commits, the consumer does not learn of the move before it asks for its offset.
        ConsumerConfig config = new()
        {
            BootstrapServers = cluster.Bootstrap,
            GroupId = Group,
            EnableAutoCommit = false,
        };
        using var scope = Librdkafka.DestroyAtEnd(new ConsumerBuilder<Null, string>(config).Build(), out var consumer);
        TopicPartition partition = new(Topic, 0);
        Assert.Equal(1, consumer.Committed([partition], Patience)[0].Offset.Value);

        await cluster.Admin.ElectLeadersAsync(ElectionType.Preferred, [new TopicPartition(Offsets, 0)]);
        await cluster.UntilAsync("the preferred node coordinates", Offsets, p => p.Leader == preferred);
        consumer.Assign(partition);

        Assert.Equal("next", consumer.Consume(Patience)?.Message.Value);
    }
}
