using System.Collections.Concurrent;
using System.Text;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using FlyMQ.TestKit.Clients;

namespace FlyMQ.Verification.Mirrors;

/// <summary>A record as a consumer sees it.</summary>
internal sealed record Seen(int Partition, long Offset, string Key, string? Value, long Timestamp);

/// <summary>
/// An application on librdkafka at one cluster: producers of a plain topic in each codec, of a compacted and of a
/// transactional topic, and a group that reads the plain one. Disposing ends it at once, as a disaster would.
/// </summary>
/// <param name="site">Goes into its values.</param>
internal sealed class MirroredApplication(string bootstrap, string site) : IAsyncDisposable
{
    public const string Plain = "plain",
        Compacted = "compacted",
        Transactional = "transactional",
        Group = "billing",
        Aborted = "aborted";

    public const int Partitions = 3;

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    /// <summary>librdkafka sends a batch uncompressed if that is shorter.</summary>
    private static readonly string Padding = new('x', 200);

    private readonly CancellationTokenSource _stopping = new();
    private readonly List<Task> _clients = [];
    private int _transactions;

    /// <summary>What the group has got, in order.</summary>
    public ConcurrentQueue<Seen> Consumed { get; } = [];

    /// <summary>The group's last acknowledged commits, by partition.</summary>
    public ConcurrentDictionary<int, long> Committed { get; } = [];

    /// <summary>The number of committed transactions.</summary>
    public int Transactions => Volatile.Read(ref _transactions);

    /// <summary>The compacted topic has one partition and one idempotent producer, so the offset decides the record.</summary>
    public static (string Key, string? Value) CompactedAt(long offset) =>
        ($"key {offset % 40}", offset % 7 == 3 ? null : $"value {offset}");

    public static void AssertCompacted(List<Seen> records)
    {
        Assert.All(records, record => Assert.Equal(CompactedAt(record.Offset), (record.Key, record.Value)));
        var end = records[^1].Offset + 1;
        var newest = Enumerable
            .Range(0, (int)end)
            .GroupBy(offset => CompactedAt(offset).Key)
            .Select(key => (long)key.Max());
        Assert.Empty(newest.Except(records.Select(record => record.Offset)));
        Assert.True(records.Count < end, "Nothing was compacted.");
    }

    public static List<Seen> Read(string bootstrap, string topic, IsolationLevel isolation, int? partitions = null) =>
        ReadBytes(bootstrap, topic, isolation, partitions ?? (topic == Compacted ? 1 : Partitions))
            .ConvertAll(record => new Seen(
                record.Partition,
                record.Offset,
                record.Message.Key,
                record.Message.Value is { } value ? Encoding.UTF8.GetString(value) : null,
                record.Message.Timestamp.UnixTimestampMs
            ));

    public static List<ConsumeResult<string, byte[]?>> ReadBytes(
        string bootstrap,
        string topic,
        IsolationLevel isolation,
        int partitions
    )
    {
        ConsumerConfig config = new()
        {
            BootstrapServers = bootstrap,
            GroupId = "checker",
            EnableAutoCommit = false,
            EnablePartitionEof = true,
            CheckCrcs = true,
            IsolationLevel = isolation,
        };
        using var scope = Librdkafka.DestroyAtEnd(
            new ConsumerBuilder<string, byte[]?>(config).Build(),
            out var consumer
        );
        var open = Enumerable.Range(0, partitions).ToHashSet();
        consumer.Assign(open.Select(partition => new TopicPartitionOffset(topic, partition, Offset.Beginning)));
        List<ConsumeResult<string, byte[]?>> seen = [];
        while (open.Count > 0)
        {
            var next = consumer.Consume(Patience) ?? throw new TimeoutException($"{topic} does not end.");
            if (next.IsPartitionEOF)
            {
                open.Remove(next.Partition);
            }
            else
            {
                seen.Add(next);
            }
        }

        return seen;
    }

    public async Task CreateTopicsAsync()
    {
        Librdkafka.EnsureLoaded();
        using var admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = bootstrap }).Build();
        Dictionary<string, string> compaction = new()
        {
            ["cleanup.policy"] = "compact",
            ["segment.ms"] = "1000",
            ["min.cleanable.dirty.ratio"] = "0.01",
        };
        await admin.CreateTopicsAsync(
            new[] { Plain, Compacted, Transactional }.Select(topic => new TopicSpecification
            {
                Name = topic,
                NumPartitions = topic == Compacted ? 1 : Partitions,
                ReplicationFactor = 3,
                Configs = topic == Compacted ? compaction : [],
            })
        );
    }

    /// <param name="compactedEnd">The end of the compacted topic.</param>
    public void Start(long compactedEnd)
    {
        Action[] clients =
        [
            .. Enum.GetValues<CompressionType>()
                .Select(codec =>
                    (Action)(() => Produce(Plain, codec, n => ($"key {n}", $"{site} {codec} {n} {Padding}")))
                ),
            () => Produce(Compacted, CompressionType.Zstd, n => CompactedAt(compactedEnd + n)),
            Transact,
            Consume,
        ];
        _clients.AddRange(
            clients.Select(client =>
                Task.Factory.StartNew(
                    client,
                    CancellationToken.None,
                    TaskCreationOptions.LongRunning,
                    TaskScheduler.Default
                )
            )
        );
    }

    /// <summary>Throws the failure of a client.</summary>
    public Task CheckAsync() => Task.WhenAll(_clients.Where(client => client.IsCompleted));

    /// <summary>Tells the clients to end, and does not wait.</summary>
    public void Abandon() => _stopping.Cancel();

    public async ValueTask DisposeAsync()
    {
        Abandon();
        await Task.WhenAll(_clients);
    }

    private static Seen SeenOf(ConsumeResult<string, string?> record) =>
        new(
            record.Partition,
            record.Offset,
            record.Message.Key,
            record.Message.Value,
            record.Message.Timestamp.UnixTimestampMs
        );

    private IDisposable NewProducer(ProducerConfig config, out IProducer<string, string?> producer)
    {
        (config.BootstrapServers, config.ReconnectBackoffMaxMs) = (bootstrap, 500);
        return Librdkafka.DestroyAtEnd(
            new ProducerBuilder<string, string?>(config).SetLogHandler((_, _) => { }).Build(),
            out producer
        );
    }

    private void Produce(string topic, CompressionType codec, Func<long, (string Key, string? Value)> recordOf)
    {
        using var scope = NewProducer(
            new()
            {
                EnableIdempotence = true,
                CompressionType = codec,
                LingerMs = 30,
            },
            out var producer
        );
        Error? failure = null;
        for (var n = 0L; !_stopping.Token.WaitHandle.WaitOne(10); n++)
        {
            var (key, value) = recordOf(n);
            producer.Produce(topic, new() { Key = key, Value = value }, report =>
                failure ??= report.Error.IsError ? report.Error : null
            );
            Assert.Null(failure);
        }
    }

    private void Transact()
    {
        using var scope = NewProducer(
            new()
            {
                TransactionalId = "writer",
                CompressionType = CompressionType.Gzip,
                TransactionTimeoutMs = 300_000,
            },
            out var producer
        );
        Repeat(producer.InitTransactions);
        for (var n = 0; !_stopping.IsCancellationRequested; n++)
        {
            var isAborted = n % 3 == 2;
            producer.BeginTransaction();
            try
            {
                for (var partition = 0; partition < Partitions; partition++)
                {
                    Message<string, string?> record = new() { Key = $"{site} {n}", Value = isAborted ? Aborted : site };
                    producer.Produce(new TopicPartition(Transactional, partition), record);
                }

                // The transaction is open for most of the time.
                _stopping.Token.WaitHandle.WaitOne(200);
                Flush(producer);
                Repeat(isAborted ? producer.AbortTransaction : producer.CommitTransaction);
                Interlocked.Add(ref _transactions, isAborted ? 0 : 1);
            }
            catch (KafkaTxnRequiresAbortException)
            {
                Repeat(producer.AbortTransaction);
            }
        }
    }

    /// <summary>librdkafka would else abort a transaction that a killed coordinator has never begun, which is fatal to the producer (docs/clients.md).</summary>
    private void Flush(IProducer<string, string?> producer)
    {
        var unsent = 1;
        while (unsent > 0 && !_stopping.IsCancellationRequested)
        {
            unsent = producer.Flush(TimeSpan.FromSeconds(2));
        }
    }

    private void Repeat(Action<TimeSpan> step)
    {
        while (!_stopping.IsCancellationRequested)
        {
            try
            {
                step(TimeSpan.FromSeconds(2));
                return;
            }
            catch (KafkaRetriableException)
            {
                // A coordinator was killed.
            }
        }
    }

    private void Consume()
    {
        ConsumerConfig config = new()
        {
            BootstrapServers = bootstrap,
            GroupId = Group,
            AutoOffsetReset = AutoOffsetReset.Earliest,
            AutoCommitIntervalMs = 300,
            SessionTimeoutMs = 10_000,
            ReconnectBackoffMaxMs = 500,
        };
        var builder = new ConsumerBuilder<string, string?>(config)
            .SetLogHandler((_, _) => { })
            .SetOffsetsCommittedHandler(
                (_, commit) =>
                {
                    foreach (
                        var offset in commit.Offsets.Where(o =>
                            !commit.Error.IsError && !o.Error.IsError && o.Offset >= 0
                        )
                    )
                    {
                        Committed[offset.Partition] = offset.Offset;
                    }
                }
            );
        using var scope = Librdkafka.DestroyAtEnd(builder.Build(), out var consumer);
        consumer.Subscribe(Plain);
        while (!_stopping.IsCancellationRequested)
        {
            if (consumer.Consume(100) is { } record)
            {
                Consumed.Enqueue(SeenOf(record));
            }
        }
    }
}
