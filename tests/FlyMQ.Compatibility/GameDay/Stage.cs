using Confluent.Kafka;
using Confluent.Kafka.Admin;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Health;
using FlyMQ.Compatibility.Metrics;
using FlyMQ.Compatibility.Wire;
using FlyMQ.TestKit.Clients;

namespace FlyMQ.Compatibility.GameDay;

/// <summary>
/// The broker of one situation, with a disk of its own, and the clients that the situation can use. All stages have the same topic and the same group, so a rule that mixes unrelated
/// brokers fails the game.
/// </summary>
internal sealed class Stage(Situation situation, BrokerProcess broker, PrivateDisk disk, GameClock clock, CancellationToken end) : IAsyncDisposable
{
    public const string Topic = "orders", Group = "billing";
    public const int Partitions = 3, ReserveMegabytes = 16;

    /// <summary>The real time between two records of a producer.</summary>
    public static readonly TimeSpan Pace = TimeSpan.FromMilliseconds(400);

    private const double ForEver = double.PositiveInfinity;

    public Situation Situation => situation;

    public BrokerProcess Broker => broker;

    public PrivateDisk Disk => disk;

    public GameClock Clock => clock;

    public CancellationToken End => end;

    /// <summary>The broker's name in Prometheus.</summary>
    public string Instance => $"127.0.0.1:{broker.MetricsPort}";

    /// <summary>The port at which clients find the broker.</summary>
    public int ClientsPort => ClientsPortOf(situation, broker.Port);

    private string Address => $"127.0.0.1:{ClientsPort}";

    public static async Task<Stage> BuildAsync(Situation situation, GameClock clock, CancellationToken end)
    {
        var disk = await PrivateDisk.MountAsync();
        try
        {
            var broker = await BrokerProcess.StartAsync(new BrokerSettings
            {
                // Two dozen brokers that compile their code a second time, or spin while they wait, would leave two cores no time for the game.
                Wrapper = [.. disk.Enter, "env", "DOTNET_TC_CallCounting=0", "DOTNET_TieredPGO=0", "DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0"],
                FlyMQ = situation.Flags,
                Flags = port => new Dictionary<string, string>
                {
                    ["data_dir"] = disk.Folder,
                    ["advertised_listeners"] = $"clients=127.0.0.1:{ClientsPortOf(situation, port)}",
                    ["topics.num_partitions"] = $"{Partitions}",
                    ["offsets.topic_num_partitions"] = "1",
                    ["storage.min_free_bytes"] = $"{ReserveMegabytes << 20}",
                    ["storage.journal_file_bytes"] = $"{4 << 20}",
                    ["topics.segment_bytes"] = "1GiB",
                    ["storage.journal_bytes"] = $"{8 << 20}",
                    ["storage.retention_check_interval_ms"] = $"{clock.Real(5).TotalMilliseconds:F0}",
                },
            });
            return new Stage(situation, broker, disk, clock, end);
        }
        catch
        {
            await disk.DisposeAsync();
            throw;
        }
    }

    /// <summary>Creates the topic, and has .NET compile what the first minute needs.</summary>
    public async Task RehearseAsync()
    {
        using var connection = await RawConnection.OpenAsync(broker.Port, end);
        await WordProducer.CreateAsync(connection, Topic);
        using var producer = await WordProducer.OpenAsync(broker);
        await producer.UntilAsync(WordProducer.None);
        await Scrape.OfAsync(broker.MetricsPort);
    }

    /// <exception cref="OperationCanceledException">The game is over.</exception>
    public Task AtAsync(double minute) => Task.Delay(double.IsFinite(minute) ? clock.Real(Math.Max(0, minute - clock.Minute)) : Timeout.InfiniteTimeSpan, end);

    /// <summary>A producer and a group that keeps up, beside what happens.</summary>
    public Task InServiceAsync(Func<Task> happens) => Task.WhenAll(WriteAsync(), ReadAsync(), WhenHarmedAsync(happens));

    public async Task WhenHarmedAsync(Func<Task> happens)
    {
        await AtAsync(situation.At);
        await happens();
    }

    /// <param name="age">How old the records' timestamps are.</param>
    public async Task WriteAsync(double from = 0, double until = ForEver, int bytes = 100, TimeSpan age = default)
    {
        await AtAsync(from);
        using var scope = Librdkafka.DestroyAtEnd(new ProducerBuilder<Null, byte[]>(new ProducerConfig(Client()) { LingerMs = 0, EnableDeliveryReports = false }).SetLogHandler((_, _) => { }).Build(), out var producer);
        for (var i = 0; clock.Minute < until; i++)
        {
            producer.Produce(new TopicPartition(Topic, i % Partitions), new Message<Null, byte[]> { Value = new byte[bytes], Timestamp = new Timestamp(DateTimeOffset.UtcNow - age) });
            await Task.Delay(Pace, end);
        }
    }

    /// <summary>A consumer of the group, on a thread of its own.</summary>
    /// <param name="work">Returns the real time that the next record takes.</param>
    /// <param name="change">Changes its configuration.</param>
    /// <param name="assignsItself">True for one that is no member.</param>
    public async Task ReadAsync(double from = 0, double until = ForEver, Func<TimeSpan>? work = null, Action<ConsumerConfig>? change = null, bool assignsItself = false)
    {
        await AtAsync(from);
        var config = new ConsumerConfig(Client())
        {
            GroupId = Group, AutoOffsetReset = AutoOffsetReset.Earliest, AutoCommitIntervalMs = 1000, HeartbeatIntervalMs = 500, MaxPollIntervalMs = 86_400_000, FetchWaitMaxMs = 1000,
        };
        change?.Invoke(config);
        await Task.Factory.StartNew(Read, end, TaskCreationOptions.LongRunning, TaskScheduler.Default);

        void Read()
        {
            using var scope = Librdkafka.DestroyAtEnd(new ConsumerBuilder<Ignore, byte[]>(config).SetLogHandler((_, _) => { }).Build(), out var consumer);
            if (assignsItself)
            {
                consumer.Assign(Enumerable.Range(0, Partitions).Select(partition => new TopicPartition(Topic, partition)));
            }
            else
            {
                consumer.Subscribe(Topic);
            }

            while (clock.Minute < until)
            {
                end.ThrowIfCancellationRequested();
                if (consumer.Consume(TimeSpan.FromMilliseconds(200)) is not null && work is not null)
                {
                    end.WaitHandle.WaitOne(work());
                }
            }

            consumer.Close();
        }
    }

    public async Task AdministerAsync(Func<IAdminClient, Task> change)
    {
        using var scope = Librdkafka.DestroyAtEnd(new AdminClientBuilder(Client()).SetLogHandler((_, _) => { }).Build(), out var admin);
        await change(admin);
    }

    public Task ConfigureAsync(params (string Key, double Value)[] configs) => AdministerAsync(admin => admin.AlterConfigsAsync(new Dictionary<ConfigResource, List<ConfigEntry>>
    {
        [new ConfigResource { Type = ResourceType.Topic, Name = Topic }] = [.. configs.Select(config => new ConfigEntry { Name = config.Key, Value = $"{config.Value:F0}" })],
    }));

    /// <summary>Another program writes to the broker's disk.</summary>
    public Task FillAsync(int megabytes) => File.AppendAllBytesAsync(Path.Combine(disk.FromOutside, "ballast"), new byte[megabytes << 20], end);

    public async ValueTask DisposeAsync()
    {
        await broker.DisposeAsync();
        await disk.DisposeAsync();
    }

    // The two ports after that of the metrics are free.
    private static int ClientsPortOf(Situation situation, int port) => situation.HasNetwork ? port + 4 : port;

    private ClientConfig Client() => new() { BootstrapServers = Address, ReconnectBackoffMaxMs = 500, EnableMetricsPush = false };
}
