using System.Text;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using FlyMQ.Broker.Logging;
using FlyMQ.Hosting.Composition;
using FlyMQ.Hosting.Options;
using FlyMQ.Hosting.Running;
using FlyMQ.Observability.Health;
using FlyMQ.TestKit.Clients;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Cli.Tests;

/// <summary>One broker for all tests, with <c>flymq-cli</c> on one side and librdkafka on the other.</summary>
[CollectionDefinition(nameof(SharedBroker))]
public sealed class SharedBroker : IAsyncLifetime, ICollectionFixture<SharedBroker>
{
    public const string Password = "the admin's password";

    public static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("flymq-cli-");
    private IRunningBroker _broker = null!;

    public string Folder => _folder.FullName;

    public string Url => $"http://127.0.0.1:{_broker.AdminPort}";

    public string RegistryUrl => $"http://127.0.0.1:{_broker.SchemaRegistryPort}";

    public async Task<string> MetricsUrlAsync() => $"http://127.0.0.1:{await _broker.MetricsPort}/metrics";

    /// <summary>The port of a listener whose clients may do everything.</summary>
    public int Port => PortOf("clients");

    public string Address => $"127.0.0.1:{Port}";

    /// <summary>A listener that asks for passwords.</summary>
    public string GuardedAddress => $"127.0.0.1:{PortOf("guarded")}";

    public IAdminClient Admin { get; private set; } = null!;

    public IProducer<byte[]?, byte[]?> Producer { get; private set; } = null!;

    public async ValueTask InitializeAsync()
    {
        Dictionary<string, string> flags = new()
        {
            ["data_dir"] = Path.Combine(Folder, "data"),
            ["listeners"] = "clients=127.0.0.1:0,guarded=127.0.0.1:0",
            ["metadata.listen"] = "127.0.0.1:0",
            ["admin.listen"] = "127.0.0.1:0",
            ["schemas.listen"] = "127.0.0.1:0",
            ["observability.metrics.listen"] = "127.0.0.1:0",
            ["security.protocols"] = "guarded=SASL_PLAINTEXT",
            ["security.admin_password"] = Password,
            ["authorization.enabled"] = "true",
            ["authorization.super_users"] = "User:admin;User:ANONYMOUS",
            ["topics.auto_create"] = "false",
        };
        var config = OptionsLoader.Load(flags, [], file: null);
        Assert.Empty(config.Problems);
        _broker = await BrokerHost.StartAsync(
            config.Options!,
            NullLoggerFactory.Instance,
            new LogLevels(LogLevel.None),
            new BrokerWatch(TimeProvider.System),
            Assert.Fail,
            CancellationToken.None
        );
        Librdkafka.EnsureLoaded();
        Producer = new ProducerBuilder<byte[]?, byte[]?>(
            new ProducerConfig
            {
                BootstrapServers = Address,
                ClientId = "shared-producer",
                LingerMs = 0,
            }
        ).Build();
        Admin = new DependentAdminClientBuilder(Producer.Handle).Build();
    }

    public async ValueTask DisposeAsync()
    {
        Admin?.Dispose();
        Producer?.Dispose();
        await (_broker?.DisposeAsync() ?? ValueTask.CompletedTask);
        _folder.Delete(recursive: true);
    }

    public string[] Arguments(string line) => ["--url", Url, "--password", Password, .. CliRun.Split(line)];

    public Task<CliRun> TryAsync(string line, string input = "", bool atTerminal = false) =>
        TryAsync(line, Encoding.UTF8.GetBytes(input), atTerminal);

    public Task<CliRun> TryAsync(string line, byte[] input, bool atTerminal = false) =>
        CliRun.OfAsync(Arguments(line), new MemoryStream(input), atTerminal);

    /// <summary>Runs a command that must succeed.</summary>
    public async Task<CliRun> RunAsync(string line, string input = "", bool atTerminal = false) =>
        (await TryAsync(line, input, atTerminal)).Succeeded();

    /// <summary>Creates a topic through the Kafka protocol, with values in its first partition.</summary>
    public async Task CreateAsync(string topic, int partitions = 1, params string[] values)
    {
        await Admin.CreateTopicsAsync([
            new TopicSpecification
            {
                Name = topic,
                NumPartitions = partitions,
                ReplicationFactor = 1,
            },
        ]);
        await Task.WhenAll(values.Select(value => WriteAsync(topic, value)));
    }

    /// <param name="time">Milliseconds since 1970; 0 for now.</param>
    public Task WriteAsync(
        string topic,
        string value,
        string? key = null,
        int partition = 0,
        long time = 0,
        Headers? headers = null
    ) =>
        Producer.ProduceAsync(
            new TopicPartition(topic, partition),
            new()
            {
                Key = key is null ? null : Encoding.UTF8.GetBytes(key),
                Value = Encoding.UTF8.GetBytes(value),
                Timestamp = new Timestamp(time, TimestampType.CreateTime),
                Headers = headers,
            }
        );

    public IConsumer<byte[]?, byte[]?> Consumer(string group) =>
        new ConsumerBuilder<byte[]?, byte[]?>(
            new ConsumerConfig
            {
                BootstrapServers = Address,
                GroupId = group,
                ClientId = "reader",
                EnableAutoCommit = false,
                EnablePartitionEof = true,
                FetchWaitMaxMs = 10,
                AutoOffsetReset = AutoOffsetReset.Earliest,
            }
        ).Build();

    /// <summary>All records of a topic, ordered by partition and offset.</summary>
    public List<ConsumeResult<byte[]?, byte[]?>> Read(string topic)
    {
        using var consumer = Consumer("no-commits");
        var partitions = PartitionsOf(topic);
        consumer.Assign(
            Enumerable
                .Range(0, partitions)
                .Select(partition => new TopicPartitionOffset(topic, partition, Offset.Beginning))
        );
        List<ConsumeResult<byte[]?, byte[]?>> read = [];
        for (HashSet<int> ended = []; ended.Count < partitions; )
        {
            var result = consumer.Consume(Patience) ?? throw new TimeoutException($"{topic} has no end.");
            if (result.IsPartitionEOF)
            {
                ended.Add(result.Partition);
            }
            else
            {
                read.Add(result);
            }
        }

        return [.. read.OrderBy(record => record.Partition.Value)];
    }

    public string[] Values(string topic) =>
        [.. Read(topic).Select(record => Encoding.UTF8.GetString(record.Message.Value!))];

    /// <summary>0 if there is no such topic.</summary>
    public int PartitionsOf(string topic) => Admin.GetMetadata(topic, Patience).Topics.Single().Partitions.Count;

    private int PortOf(string listener) => _broker.Listeners.Single(bound => bound.Name == listener).Bound[0].Port;
}
