using Confluent.Kafka;
using Confluent.Kafka.Admin;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Telemetry;
using FlyMQ.Compatibility.Wire;
using FlyMQ.TestKit.Logins;

namespace FlyMQ.Compatibility.Metrics;

/// <summary>
/// A broker that has something to show on every panel: it recovered from a crash; a group keeps up, one is behind and gone and has lost a record and an offset, one never commits, and somebody reads for no group;
/// a producer repeats its batches, others lose one; requests fail, and half of them are traced;
/// clients are asked for their own metrics. An endpoint takes both, and the broker's metrics too. Somebody logs in again and again, over TLS, and the audit trail tells it.
/// One producer is held to a quota. One commits transactions to a compacted topic, and one leaves its transaction open.
/// </summary>
internal sealed class DashboardLoad : IAsyncDisposable
{
    public const string Topics = "orders|payments", Groups = "late|readers|stuck";
    private const string Orders = "orders", Payments = "payments", Ledger = "ledger", Password = "a-secret", Hurried = "hurried";
    private const long BeyondEnd = 1_000_000_000_000;
    private static readonly TimeSpan Retention = TimeSpan.FromDays(1);
    private readonly CancellationTokenSource _end = new();
    private readonly OtlpReceiver _endpoint;
    private readonly TestCertificates _certificates;
    private Task[] _tasks = [];

    private DashboardLoad(BrokerProcess broker, OtlpReceiver endpoint, TestCertificates certificates) => (Broker, _endpoint, _certificates) = (broker, endpoint, certificates);

    public BrokerProcess Broker { get; }

    public static async Task<DashboardLoad> StartAsync()
    {
        var endpoint = new OtlpReceiver();
        var certificates = new TestCertificates();
        var broker = await BrokerProcess.StartAsync(new BrokerSettings
        {
            Flags = port => new Dictionary<string, string>
            {
                ["listeners"] = $"clients=127.0.0.1:{port},guarded=127.0.0.1:{port + 4}",
                ["advertised_listeners"] = "guarded=localhost",
                ["security.protocols"] = "guarded=SASL_SSL",
                ["security.admin_password"] = Password,
                ["security.tls.certificate_file"] = certificates.BrokerFile,
                ["security.tls.key_file"] = certificates.BrokerKeyFile,
            },
            FlyMQ = new Dictionary<string, string>
            {
                ["observability.clients.forward_endpoint"] = endpoint.Address,
                ["storage.cleaner_backoff_ms"] = "500",
                ["transactions.topic_num_partitions"] = "1",
                ["observability.tracing.enabled"] = "true",
                ["observability.tracing.endpoint"] = endpoint.Address,
                ["observability.tracing.protocol"] = "http/protobuf",
                ["observability.tracing.sample_rate"] = "0.5",
                ["observability.tracing.batch_delay_ms"] = "500",
                ["observability.metrics.otlp.enabled"] = "true",
                ["observability.metrics.otlp.endpoint"] = endpoint.Address,
                ["observability.metrics.otlp.protocol"] = "http/protobuf",
                ["observability.metrics.otlp.interval_ms"] = "2000",
            },
        });
        var load = new DashboardLoad(broker, endpoint, certificates);
        try
        {
            await load.PrepareAsync();
            load._tasks =
            [
                .. new Func<Task>[]
                {
                    load.ProduceAsync, load.RepeatAsync, load.FailAsync, () => load.ReadAsync("readers", commits: true), () => load.ReadAsync("stuck", commits: false), load.ReadForNobodyAsync,
                    load.LogInAsync, load.HurryAsync, load.TransactAsync,
                }.Select(Task.Run),
            ];
            return load;
        }
        catch
        {
            await load.DisposeAsync();
            throw;
        }
    }

    public void IsStillOn() => Assert.All(_tasks, task => Assert.False(task.IsCompleted, $"the load ended: {task.Exception}"));

    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        try
        {
            await Task.WhenAll(_tasks);
        }
        finally
        {
            await Broker.DisposeAsync();
            await _endpoint.DisposeAsync();
            _certificates.Dispose();
            _end.Dispose();
        }
    }

    private async Task PrepareAsync()
    {
        using (var admin = Admin())
        {
            var keep = new Dictionary<string, string> { ["retention.ms"] = $"{Retention.TotalMilliseconds:F0}" };
            await admin.CreateTopicsAsync(
            [
                new TopicSpecification { Name = Orders, NumPartitions = 2, ReplicationFactor = 1, Configs = keep },
                new TopicSpecification { Name = Payments, NumPartitions = 1, ReplicationFactor = 1, Configs = keep },
                new TopicSpecification { Name = Ledger, NumPartitions = 1, ReplicationFactor = 1, Configs = new() { ["cleanup.policy"] = "compact", ["max.compaction.lag.ms"] = "1000" } },
            ]);
        }

        using (var producer = Producer())
        {
            foreach (var partition in Partitions)
            {
                await producer.ProduceAsync(partition, new Message<Null, byte[]> { Value = new byte[100] });
            }
        }

        await Broker.KillAsync();
        await Broker.StartAgainAsync();
        using var late = new ConsumerBuilder<Ignore, byte[]>(Consumer("late")).SetLogHandler((_, _) => { }).Build();
        late.Commit([new(Partitions[0], 0), new(Partitions[1], 0), new(Partitions[2], BeyondEnd)]);
        using (var admin = Admin())
        {
            // The group has not read it.
            await admin.DeleteRecordsAsync([new TopicPartitionOffset(Partitions[0], 1)]);
        }

        using var raw = await RawConnection.OpenAsync(Broker.Port, CancellationToken.None);
        await AskAsync(raw, Frames.SubscribeToClientMetrics("all", "*", 250));
        await AskAsync(raw, Frames.LimitProducer(Hurried, 200));
    }

    private async Task ProduceAsync()
    {
        using var producer = Producer();
        for (var i = 0; !_end.IsCancellationRequested; i++)
        {
            await producer.ProduceAsync(Partitions[i % Partitions.Length], new Message<Null, byte[]> { Value = new byte[100] });
            await Task.Delay(5);
        }
    }

    /// <summary>Produces as fast as its quota allows.</summary>
    private async Task HurryAsync()
    {
        using var producer = Producer(Hurried);
        while (!_end.IsCancellationRequested)
        {
            await producer.ProduceAsync(Partitions[0], new Message<Null, byte[]> { Value = new byte[100] });
        }
    }

    private async Task TransactAsync()
    {
        using var forgetful = Transactional("forgetful");
        forgetful.BeginTransaction();
        await forgetful.ProduceAsync(Payments, new Message<string, string> { Key = "key", Value = "open" });
        using var producer = Transactional("accountant");
        while (!_end.IsCancellationRequested)
        {
            producer.BeginTransaction();
            await producer.ProduceAsync(Ledger, new Message<string, string> { Key = "key", Value = "committed" });
            producer.CommitTransaction();
            await Task.Delay(100);
        }

        IProducer<string, string> Transactional(string id)
        {
            var config = new ProducerConfig { BootstrapServers = Broker.Address, TransactionalId = id, TransactionTimeoutMs = 900_000, EnableMetricsPush = false };
            var made = new ProducerBuilder<string, string>(config).SetLogHandler((_, _) => { }).Build();
            made.InitTransactions(TimeSpan.FromMinutes(1));
            return made;
        }
    }

    private async Task RepeatAsync()
    {
        const long producer = 4711;
        using var raw = await RawConnection.OpenAsync(Broker.Port, CancellationToken.None);
        for (var sequence = 0; !_end.IsCancellationRequested; sequence++)
        {
            var batch = Frames.IdempotentBatch(producer, 1, sequence, new byte[100]);
            await AskAsync(raw, Frames.ProduceTo(1, Orders, 0, Frames.AcksAll, batch));
            await AskAsync(raw, Frames.ProduceTo(1, Orders, 0, Frames.AcksAll, batch));
            await AskAsync(raw, Frames.ProduceTo(1, Orders, 0, Frames.AcksAll, Frames.IdempotentBatch(producer, 1, sequence + 5, new byte[100])));
            await AskAsync(raw, Frames.ProduceTo(1, Orders, 0, Frames.AcksAll, Frames.IdempotentBatch(producer, 0, sequence, new byte[100])));
            await Task.Delay(200);
        }
    }

    private async Task FailAsync()
    {
        using var admin = Admin();
        while (!_end.IsCancellationRequested)
        {
            await Assert.ThrowsAsync<DeleteTopicsException>(() => admin.DeleteTopicsAsync(["is-not-there"]));
            using var comesAndGoes = await RawConnection.OpenAsync(Broker.Port, CancellationToken.None);
            await Task.Delay(200);
        }
    }

    private Task ReadAsync(string group, bool commits)
    {
        var config = Consumer(group);
        config.EnableAutoCommit = commits;
        using var consumer = new ConsumerBuilder<Ignore, byte[]>(config).SetLogHandler((_, _) => { }).Build();
        consumer.Subscribe([Orders, Payments]);
        while (!_end.IsCancellationRequested)
        {
            consumer.Consume(TimeSpan.FromMilliseconds(100));
        }

        consumer.Close();
        return Task.CompletedTask;
    }

    private Task ReadForNobodyAsync()
    {
        var config = Consumer("nobody");
        config.EnableAutoCommit = false;
        using var consumer = new ConsumerBuilder<Ignore, byte[]>(config).SetLogHandler((_, _) => { }).Build();
        consumer.Assign(Partitions);
        while (!_end.IsCancellationRequested)
        {
            consumer.Consume(TimeSpan.FromMilliseconds(100));
        }

        return Task.CompletedTask;
    }

    private async Task LogInAsync()
    {
        var config = new AdminClientConfig
        {
            BootstrapServers = $"localhost:{Broker.Port + 4}", SecurityProtocol = SecurityProtocol.SaslSsl, SslCaLocation = _certificates.AuthorityFile,
            SaslMechanism = SaslMechanism.ScramSha256, SaslUsername = "admin", SaslPassword = Password, EnableMetricsPush = false,
        };
        while (!_end.IsCancellationRequested)
        {
            using var admin = new AdminClientBuilder(config).SetLogHandler((_, _) => { }).Build();
            Assert.NotEmpty(admin.GetMetadata(TimeSpan.FromSeconds(30)).Brokers);
            await Task.Delay(200);
        }
    }

    private static TopicPartition[] Partitions => [new(Orders, 0), new(Orders, 1), new(Payments, 0)];

    private static async Task AskAsync(RawConnection raw, byte[] request)
    {
        await raw.SendAsync(request, CancellationToken.None);
        await raw.ReceiveAsync(CancellationToken.None);
    }

    private IAdminClient Admin() => new AdminClientBuilder(new AdminClientConfig { BootstrapServers = Broker.Address, EnableMetricsPush = false }).SetLogHandler((_, _) => { }).Build();

    private IProducer<Null, byte[]> Producer(string clientId = "writer") => new ProducerBuilder<Null, byte[]>(
        new ProducerConfig { BootstrapServers = Broker.Address, ClientId = clientId, Acks = Acks.All, EnableIdempotence = true, LingerMs = 1 }).SetLogHandler((_, _) => { }).Build();

    // Each group's consumer has a name of its own, so that the broker can tell whose a fetch is.
    private ConsumerConfig Consumer(string group) => new()
    {
        BootstrapServers = Broker.Address, GroupId = group, ClientId = $"{group}-1", AutoOffsetReset = AutoOffsetReset.Earliest, AutoCommitIntervalMs = 500,
        IsolationLevel = IsolationLevel.ReadUncommitted,
    };
}
