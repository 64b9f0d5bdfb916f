using System.Text;
using Confluent.Kafka;
using FlyMQ.TestKit.Clients;

namespace FlyMQ.Server.Tests.Admin.Routes;

/// <summary>librdkafka, which prepares and checks what the admin API does.</summary>
public sealed class Kafka : IDisposable
{
    public static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    private readonly string _servers;

    public Kafka(int port)
    {
        Librdkafka.EnsureLoaded();
        _servers = $"127.0.0.1:{port}";
        Admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = _servers })
            .SetLogHandler((_, _) => { })
            .Build();
    }

    public IAdminClient Admin { get; }

    public IProducer<byte[]?, byte[]?> Producer(ProducerConfig? config = null) =>
        new ProducerBuilder<byte[]?, byte[]?>(
            new ProducerConfig(config ?? new ProducerConfig()) { BootstrapServers = _servers }
        ).Build();

    public IConsumer<byte[]?, byte[]?> Consumer(string group) =>
        new ConsumerBuilder<byte[]?, byte[]?>(
            new ConsumerConfig
            {
                BootstrapServers = _servers,
                GroupId = group,
                ClientId = $"reader-of-{group}",
                EnableAutoCommit = false,
                AutoOffsetReset = AutoOffsetReset.Earliest,
                FetchWaitMaxMs = 50,
            }
        ).Build();

    /// <summary>Null if there is no such topic.</summary>
    public int? PartitionsOf(string topic) =>
        Admin.GetMetadata(Patience).Topics.Find(t => t.Topic == topic)?.Partitions.Count;

    public async Task ProduceAsync(
        string topic,
        IEnumerable<(int Partition, long Timestamp, string? Key, string Value)> records,
        ProducerConfig? config = null
    )
    {
        using var producer = Producer(config);
        await Task.WhenAll(
            records.Select(r =>
                producer.ProduceAsync(
                    new TopicPartition(topic, r.Partition),
                    new Message<byte[]?, byte[]?>
                    {
                        Key = r.Key is null ? null : Encoding.UTF8.GetBytes(r.Key),
                        Value = Encoding.UTF8.GetBytes(r.Value),
                        Timestamp = new Timestamp(r.Timestamp, TimestampType.CreateTime),
                    }
                )
            )
        );
    }

    /// <summary>The first records of one partition.</summary>
    public List<ConsumeResult<byte[]?, byte[]?>> Read(string topic, int partition, int count)
    {
        using var consumer = Consumer("checker");
        consumer.Assign(new TopicPartitionOffset(topic, partition, Offset.Beginning));
        return [.. Enumerable.Range(0, count).Select(_ => consumer.Consume(Patience))];
    }

    public Task CommitAsync(string group, string topic, params long[] offsets) =>
        Admin.AlterConsumerGroupOffsetsAsync([
            new(group, [.. offsets.Select((offset, p) => new TopicPartitionOffset(topic, p, offset))]),
        ]);

    public async Task<List<long>> CommittedAsync(string group)
    {
        var found = await Admin.ListConsumerGroupOffsetsAsync([new(group, null)]);
        return [.. found[0].Partitions.OrderBy(p => p.Partition.Value).Select(p => p.Offset.Value)];
    }

    public void Dispose() => Admin.Dispose();
}
