using Confluent.Kafka;
using Confluent.Kafka.Admin;
using FlyMQ.Compatibility.Cluster;
using FlyMQ.Compatibility.Scenarios;
using FlyMQ.TestKit.Clients;

namespace FlyMQ.Compatibility.Browser;

/// <summary>The broker as librdkafka sees it. Tests prepare data with it, and check what the console has done.</summary>
internal sealed class KafkaView(string bootstrap) : IDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    public IAdminClient Admin { get; } = ClusterProcesses.AdminOf(bootstrap);

    public Task CreateAsync(string topic, int partitions = 1) =>
        Admin.CreateTopicsAsync([new() { Name = topic, NumPartitions = partitions }]);

    /// <summary>Null if there is no such topic.</summary>
    public int? PartitionsOf(string topic) =>
        Admin.GetMetadata(Patience).Topics.Find(t => t.Topic == topic)?.Partitions.Count;

    public async Task<string> ConfigOfAsync(string topic, string key) =>
        (await Admin.DescribeConfigsAsync([new() { Type = ResourceType.Topic, Name = topic }]))[0].Entries[key].Value;

    public Task ProduceAsync(string topic, params IEnumerable<string> values) =>
        ProduceAsync(
            topic,
            values.Select(value => new Message<byte[], byte[]> { Value = System.Text.Encoding.UTF8.GetBytes(value) })
        );

    /// <summary>Produces to partition 0.</summary>
    public async Task ProduceAsync(string topic, IEnumerable<Message<byte[], byte[]>> records)
    {
        var config = new ProducerConfig { BootstrapServers = bootstrap, EnableIdempotence = true };
        using var producer = new ProducerBuilder<byte[], byte[]>(config).SetLogHandler((_, _) => { }).Build();
        await Task.WhenAll(records.Select(record => producer.ProduceAsync(new TopicPartition(topic, 0), record)));
    }

    /// <summary>All records of one partition.</summary>
    public List<Message<byte[], byte[]>> Read(string topic, int partition = 0)
    {
        var config = new ConsumerConfig
        {
            BootstrapServers = bootstrap,
            GroupId = "unused",
            EnableAutoCommit = false,
            EnablePartitionEof = true,
            FetchWaitMaxMs = 10,
        };
        using var consumer = new ConsumerBuilder<byte[], byte[]>(config).Build();
        consumer.Assign(new TopicPartitionOffset(topic, partition, Offset.Beginning));
        List<Message<byte[], byte[]>> records = [];
        while (
            (consumer.Consume(Patience) ?? throw new TimeoutException($"no end of {topic}"))
                is { IsPartitionEOF: false } read
        )
        {
            records.Add(read.Message);
        }

        return records;
    }

    /// <summary>Commits an offset in partition 0, for a group without members.</summary>
    public Task CommitAsync(string group, string topic, long offset)
    {
        var refusal = "";
        return Until.TrueAsync($"{group} has committed", TryAsync, Patience, () => refusal);

        // The coordinator of a new broker may not be ready yet.
        async Task<bool> TryAsync()
        {
            try
            {
                await Admin.AlterConsumerGroupOffsetsAsync([new(group, [new(topic, 0, offset)])]);
                return true;
            }
            catch (AlterConsumerGroupOffsetsException error)
            {
                refusal = string.Join(", ", error.Results.SelectMany(result => result.Partitions));
                return false;
            }
        }
    }

    public async Task<long> CommittedAsync(string group, string topic) =>
        (await Admin.ListConsumerGroupOffsetsAsync([new ConsumerGroupTopicPartitions(group, [new(topic, 0)])]))[0]
            .Partitions[0]
            .Offset
            .Value;

    public void Dispose() => Librdkafka.Destroy(Admin);
}
