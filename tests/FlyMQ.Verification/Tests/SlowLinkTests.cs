using Confluent.Kafka;
using FlyMQ.TestKit.Clients;
using FlyMQ.Verification.Clusters;
using FlyMQ.Verification.Measuring;

namespace FlyMQ.Verification.Tests;

/// <summary>librdkafka at its defaults sends far more than the links between three healthy nodes carry.</summary>
[Trait("needs", "processes")]
[Trait("long", "faults")]
[Collection(FaultScene.Collection)]
public sealed class SlowLinkTests
{
    private const int Records = 60;
    private const int BytesPerSecond = 2_000_000;
    private static readonly string Padding = new('.', 900_000);

    [Fact]
    public Task A_burst_of_one_producer_is_stored_once_and_no_follower_leaves_the_ISR() =>
        BurstAsync(producers: 1, partitions: 1);

    [Fact]
    public Task Ten_producers_share_a_partition() => BurstAsync(producers: 10, partitions: 1);

    [Fact]
    public Task Five_producers_share_three_partitions() => BurstAsync(producers: 5, partitions: 3);

    /// <summary>Partitions take turns on the link, so a record may wait for several requests of each producer.</summary>
    [Fact]
    public Task Ten_producers_share_five_partitions() => BurstAsync(producers: 10, partitions: 5);

    private static Task BurstAsync(int producers, int partitions) =>
        FaultScene.RunAsync(async scene =>
        {
            var (cluster, leader) = (scene.Cluster, scene.NotController);
            var topic = await scene.CreateAsync([.. Enumerable.Repeat(scene.LedBy(leader), partitions)]);
            foreach (var from in cluster.Members)
            {
                foreach (var to in cluster.OthersThan(from))
                {
                    await cluster.Network!.SlowAsync(from, to, BytesPerSecond);
                }
            }

            scene.NoteFault("slow links between all nodes");
            var bootstrap = $"{cluster[leader].Host}:{cluster[leader].Port}";
            var reports = await Task.WhenAll(
                Enumerable
                    .Range(0, producers)
                    .Select(producer => ProduceAsync(bootstrap, topic, $"producer {producer}", Records / producers))
            );

            cluster.Note("all records are acknowledged");
            foreach (var (index, partition) in topic.Partitions.Index())
            {
                // The reports are in the order of sending, so each producer's offsets must rise.
                var sent = reports.Select(own => own.Where(report => report.Partition == index)).ToList();
                Assert.All(sent, own => Assert.Equal(own.OrderBy(report => report.Offset.Value), own));
                var acknowledged = sent.SelectMany(own => own)
                    .Select(report => (report.Offset.Value, NameOf(report.Value)));
                Assert.Equal(acknowledged.Order(), await ReadAllAsync(partition));
            }

            Assert.Equal((Elections: 0, IsrChanges: 0), cluster.Routes.Changes.Counts);
        });

    private static async Task<DeliveryResult<Null, string>[]> ProduceAsync(
        string bootstrap,
        MeasuredTopic topic,
        string name,
        int records
    )
    {
        Librdkafka.EnsureLoaded();
        var builder = new ProducerBuilder<Null, string>(new ProducerConfig { BootstrapServers = bootstrap });
        using var scope = Librdkafka.DestroyAtEnd(builder.Build(), out var producer);
        var deliveries = Enumerable
            .Range(0, records)
            .Select(number =>
                producer.ProduceAsync(
                    new TopicPartition(topic.Name, number % topic.Partitions.Count),
                    new() { Value = $"{name} record {number}{Padding}" }
                )
            );
        return await Task.WhenAll(deliveries).WaitAsync(FaultScene.Interrupt!.Value);
    }

    private static async Task<List<(long, string)>> ReadAllAsync(PartitionClient partition)
    {
        List<(long, string)> stored = [];
        partition.RequestTimeout = TimeSpan.FromSeconds(30);
        while (await partition.ReadAsync(stored.Count) is (_, { Count: > 0 } records))
        {
            stored.AddRange(records.Select(record => (record.Offset, NameOf(record.Value))));
        }

        return stored;
    }

    private static string NameOf(string value)
    {
        Assert.True(value.EndsWith(Padding, StringComparison.Ordinal), "A record has lost a part of its value.");
        return value[..^Padding.Length];
    }
}
