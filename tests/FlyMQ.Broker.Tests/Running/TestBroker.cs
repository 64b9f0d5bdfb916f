using System.Net;
using FlyMQ.Base.Files;
using FlyMQ.Base.Jobs;
using FlyMQ.Broker.ClientMetrics;
using FlyMQ.Broker.Fetching;
using FlyMQ.Broker.Groups;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Logging;
using FlyMQ.Broker.Network;
using FlyMQ.Broker.Tiering;
using FlyMQ.Broker.Topics;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Configs;
using FlyMQ.Mirroring;
using FlyMQ.Mirroring.Source;
using FlyMQ.Partitions;
using FlyMQ.Records;
using FlyMQ.ShareGroups;
using FlyMQ.Storage;
using FlyMQ.TestKit.Wire;
using FlyMQ.Tiering;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Broker.Tests.Running;

/// <summary>
/// A broker in this process with a folder of its own, shared by the tests of a class: real sockets and a real journal, metadata in memory. At its end it fails
/// when a handler threw, for that is a defect whatever the client saw.
/// </summary>
public class TestBroker : IAsyncLifetime
{
    /// <summary>Neither 0 nor 1, so that a field that was left at its default does not pass for the node.</summary>
    public const int NodeId = 7;

    private const string Listener = "clients";
    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-broker-").FullName;
    private readonly FaultLog _faults = new();
    private LogStore _logs = null!;
    private KafkaBroker _broker = null!;

    public NetworkLoad Load => _broker.NetworkLoad;

    /// <summary>Memory that records lie in before they are in segments.</summary>
    public TailLoad Tail => _logs.TailLoad;

    public IPEndPoint Address => _broker.Bound[0][0];

    internal KafkaBroker Broker => _broker;

    internal ShareServices Sharing { get; private set; } = null!;

    internal TieringFeature Tiering { get; private set; } = null!;

    internal MirrorsFeature Mirrors { get; private set; } = null!;

    internal LogLevels LogLevels { get; } = new(LogLevel.Information);

    internal InMemoryMetadataQuorum Metadata { get; } = new(NodeId);

    /// <summary>The settings of this broker's configuration file, under Kafka's names.</summary>
    protected virtual IReadOnlyDictionary<string, string> StaticConfigs => new Dictionary<string, string>();

    /// <summary>False: nothing that is produced reaches the disk.</summary>
    protected virtual bool Flushes => true;

    protected virtual System.Collections.Immutable.ImmutableSortedDictionary<string, short> Features => ClusterFeatures.Levels;

    public async ValueTask InitializeAsync()
    {
        await Metadata.ProposeAsync(new InitializeCluster(Guid.NewGuid(), Guid.NewGuid(), Features));
        var options = new LogStoreOptions { DataDir = _folder, MinFreeBytes = 0, JournalFileBytes = 1 << 20, JournalBytes = 4 << 20, ChunkBytes = 256 << 10, Threads = Flushes };
        _logs = LogStore.Open(OsFiles.Instance, Change(options), _ => new LogConfig(), TimeProvider.System, _faults.CreateLogger("FlyMQ.Storage"));
        var node = Change(new NodeContext
        {
            NodeId = NodeId,
            DataDir = _folder,
            Metadata = Metadata,
            Logs = _logs,
            Configs = new ConfigResolver(NodeId, StaticConfigs),
            Time = TimeProvider.System,
            Jobs = JobsOn(TimeProvider.System),
            Loggers = _faults,
            Failed = _faults.Add,
        });
        var settings = Change(new BrokerSettings
        {
            Rack = "rack-a",
            Listeners = [new ListenerBinding(Listener, IPAddress.Loopback, [], 0)],
            Advertised = new Dictionary<string, (string, int?)> { [Listener] = ("broker.test", null) },
            Network = new NetworkLimits(),
            Fetch = new FetchLimits(),
            Topics = new TopicDefaults { OffsetsPartitions = 1, TransactionPartitions = 1 },
            Groups = new CoordinatorOptions(),
            Producers = new ProducerOptions(),
            Measuring = MeasuringLimits.None,
            Telemetry = new TelemetryLimits(),
            LogLevels = LogLevels,
        });
        var tiers = Change(new TierSettings(NodeId, null, new(StoreKind.S3, "", ""), new(), settings.Producers, node.Time, node.Loggers.CreateLogger("FlyMQ.Tiering")) { Configs = node.Configs });
        var core = new BrokerCore(node with { Jobs = JobsOn(node.Time) }, settings, new NodeStart());
        var sharing = new ShareGroupsFeature(core);
        (Sharing, Tiering, Mirrors) = (sharing.Services, new TieringFeature(core, tiers), new MirrorsFeature(core, new SourceSeal(null)));
        _broker = new KafkaBroker(core, [sharing, Tiering, Mirrors]);
        await _broker.StartAsync(CancellationToken.None);

        JobBoard JobsOn(TimeProvider time) => new(time, (job, error) => _faults.Add($"{job}: {error}"), _faults.Add);
    }

    /// <inheritdoc cref="FaultLog.Take"/>
    public string? TakeFault() => _faults.Take();

    public virtual async ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        using (var patience = new CancellationTokenSource(TimeSpan.FromSeconds(10)))
        {
            await _broker.StopAsync(patience.Token);
        }

        await _broker.DisposeAsync();
        await _logs.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
        _faults.RequireNone();
    }

    /// <summary>Returns once the records of a topic's first partition are in its segment, where reads go to the file.</summary>
    internal async Task SettledAsync(Guid topicId)
    {
        // A deletion wakes the settler, which has its own time else.
        var other = new TopicIdPartition(Guid.NewGuid(), 0);
        await _logs.CreateAsync(other, "wakes-the-settler", new LogConfig());
        await _logs.DeleteAsync(other);
        var log = _logs.Find(new TopicIdPartition(topicId, 0))!;
        await Until.TrueAsync(() => Task.FromResult(log.TailStartOffset >= log.EndOffset), "the records in their segment");
    }

    /// <summary>The broker registers as if its process had begun anew: every partition loses its leader, which is an epoch, and gets it again, which is the next.</summary>
    internal async Task BeginNewLifeAsync()
    {
        var broker = Metadata.Image.BrokerOrNull(NodeId)!;
        await Metadata.ProposeAsync(new RegisterBroker(Guid.NewGuid(), NodeId, Guid.NewGuid(), broker.Endpoints, broker.Rack, StartFenced: false));
    }

    /// <summary>The end of a topic's first partition, flushed or not.</summary>
    internal long EndOffsetOf(Guid topicId) => _logs.Find(new TopicIdPartition(topicId, 0))!.EndOffset.Value;

    /// <summary>For a broker that does not flush by itself.</summary>
    internal void Flush() => _logs.FlushOnce();

    internal Task<Client> ConnectAsync() => Client.ConnectAsync(Address);

    private protected virtual NodeContext Change(NodeContext node) => node;

    private protected virtual BrokerSettings Change(BrokerSettings settings) => settings;

    private protected virtual TierSettings Change(TierSettings tiers) => tiers;

    /// <summary>Lets a test class change the options of its logs.</summary>
    protected virtual LogStoreOptions Change(LogStoreOptions options) => options;
}
