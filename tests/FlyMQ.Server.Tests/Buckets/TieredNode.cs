using System.Net;
using System.Text;
using Confluent.Kafka;
using FlyMQ.Broker.Logging;
using FlyMQ.Hosting.Composition;
using FlyMQ.Hosting.Options;
using FlyMQ.Hosting.Running;
using FlyMQ.Metadata;
using FlyMQ.Observability.Health;
using FlyMQ.Server.Commands;
using FlyMQ.Server.Tests.Admin.Routes;
using FlyMQ.Server.Tests.Options;
using FlyMQ.TestKit.Processes;
using FlyMQ.TestKit.Wire;
using FlyMQ.Tiering;
using FlyMQ.Tiering.Catalogs;
using FlyMQ.Tiering.Restoring;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Wire = FlyMQ.TestKit.Wire.Client;

namespace FlyMQ.Server.Tests.Buckets;

/// <summary>A whole broker in this process that uploads each batch at once, as a range of its own.</summary>
internal sealed class TieredNode : IAsyncDisposable
{
    public const string Prefix = "s3://records/flymq";

    public static readonly BucketAddress Address = BucketAddress.ParseOrNull(Prefix)!;

    public static readonly (string, string)[] Tiered = [("remote.storage.enable", "true"), ("retention.ms", "-1")];

    private readonly TempFolder _folder = new();
    private readonly WatchedStore _store;
    private IRunningBroker? _broker;

    public TieredNode(WatchedStore store, params (string, string)[] settings)
    {
        _store = store;
        var options = Loading.Accepted(
            null,
            [
                ("data_dir", _folder.Path),
                ("listeners", "clients=127.0.0.1:0"),
                ("observability.metrics.enabled", "false"),
                ("storage.journal_file_bytes", $"{1 << 20}"),
                ("admin.listen", "127.0.0.1:0"),
                ("security.admin_password", Api.Password),
                ("authorization.enabled", "true"),
                ("authorization.super_users", "User:admin;User:ANONYMOUS"),
                ("offsets.topic_num_partitions", "3"),
                ("transactions.topic_num_partitions", "1"),
                ("tiering.s3.bucket", "records"),
                ("tiering.s3.region", "here"),
                ("tiering.s3.access_key_id", "id"),
                ("tiering.s3.secret_access_key", "secret"),
                .. settings,
            ]
        );
        Options = options with
        {
            OpenBucket = _ => store,
            Tiering = options.Tiering with
            {
                MaxLagMs = 0,
                CatalogIntervalMs = 20,
                RoundMs = 10,
                RetentionIntervalMs = 0,
                RetryMs = 5,
                RangeBytes = 1,
                RangesOfUpload = 1,
                RangesOfPage = 2,
            },
        };
    }

    public BrokerOptions Options { get; set; }

    public Api Api { get; private set; } = null!;

    public Kafka Kafka { get; private set; } = null!;

    public Wire Client { get; private set; } = null!;

    public int Port => _broker!.Listeners[0].Advertised.Port;

    public int? AdminPort => _broker!.AdminPort;

    public NodeTiers Tiers => ((BrokerHost)_broker!).Features.Tiering.Tiers!;

    public string? IncompleteTiers =>
        ((BrokerHost)_broker!).Look().FeatureProblems.SingleOrDefault(p => p.Reason == "tiering_incomplete")?.Message;

    public ClusterImage Image => Tiers.Parts.Image();

    public string Root => Tiers.Bucket.Keys.Root;

    public static Task UntilAsync(Func<bool> condition, string what) =>
        Until.TrueAsync(() => Task.FromResult(condition()), what);

    public async Task<TieredNode> StartAsync()
    {
        var (levels, watch) = (new LogLevels(LogLevel.None), new BrokerWatch(TimeProvider.System));
        _broker = await BrokerHost.StartAsync(Options, NullLoggerFactory.Instance, levels, watch, Assert.Fail, default);
        var port = _broker.Listeners[0].Advertised.Port;
        (Api, Kafka) = (new Api(_broker.AdminPort), new Kafka(port));
        Client = await Wire.ConnectAsync(new IPEndPoint(IPAddress.Loopback, port));
        return this;
    }

    /// <summary>Runs <c>flymq restore</c> on this node's folder.</summary>
    public Task<(int Code, string Text)> RestoreAsync(string from = Prefix, bool isDryRun = false) =>
        RestoreAsync(new RestoreArguments { From = from, IsDryRun = isDryRun });

    public async Task<(int Code, string Text)> RestoreAsync(RestoreArguments arguments)
    {
        arguments = arguments with { From = arguments.From is "" ? Prefix : arguments.From };
        using var text = new StringWriter();
        var output = new CommandOutput(text, text, new Dictionary<string, string>());
        return (await RestoreCommand.RunAsync(Options, _store, arguments, output), text.ToString());
    }

    public Task<ProgramRun> CliAsync(string line) =>
        ProgramRun.OfAsync(
            Path.Combine(Repository.Root, "src/FlyMQ.Cli/bin/Release/net11.0/flymq-cli"),
            [.. line.Split(' '), $"--url=http://127.0.0.1:{AdminPort}", $"--password={Api.Password}"],
            limit: TimeSpan.FromMinutes(2)
        );

    public async Task WriteAsync(string topic, params string[] values)
    {
        foreach (var value in values)
        {
            await Client.AppendAsync(topic, Batches.Of(value));
        }
    }

    /// <summary>Waits until a catalog has the first partition's records up to an offset, and all earlier changes.</summary>
    public async Task UntilSavedAsync(string topic, long end)
    {
        await UntilAsync(() => Image.Topics[topic].Pointers[0].End.Value == end, "the uploads");
        var version = Image.Version;
        // A mirrored topic takes only changes of tiering.
        var key = Image.Topics[topic].Mirror is null ? "segment.ms" : "local.retention.bytes";
        await Api.ChangeAsync(
            $"PATCH topics/{topic}/configs",
            $$$"""{"configs":{"{{{key}}}":"{{{1_000_000 + version}}}"}}"""
        );
        await UntilAsync(() => Image.Tiers!.Catalog?.Version > version, "a catalog");
    }

    /// <summary>Waits for a catalog whose savepoint has all that has happened so far, and gives its time.</summary>
    public async Task<string> MomentAsync()
    {
        var history = new CatalogHistory(Tiers.Bucket, []);
        LoadedCatalog? found = null;
        var version = (await Tiers.Parts.ProposeAsync(new Metadata.Tiers.RequestBackup(Guid.NewGuid(), []))).IsOk
            ? Image.Tiers!.BackupAt
            : throw new InvalidOperationException("No catalog can be asked for.");
        await Until.TrueAsync(
            async () =>
            {
                history = new(
                    Tiers.Bucket,
                    (await Tiers.Bucket.ListCatalogsAsync()).FindAll(each => each.Id.Version >= version)
                );
                found = await history.FindAsync(0, step: 1, catalog => IsWhole(catalog));
                return found is not null;
            },
            "a savepoint"
        );
        // No later catalog may have the same time.
        await UntilAsync(() => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() > found!.WrittenAtMs, "the clock");
        return CatalogHistory.TextOf(found!.WrittenAtMs);

        static bool IsWhole(LoadedCatalog catalog) =>
            catalog.Content.Savepoint is { IsBetweenCommits: true } point
            && point.Ends.Count(end => catalog.Image.PointerOrNull(end.Id) is not null)
                == catalog.Image.Topics.Values.Sum(topic => topic.Pointers.Length)
            && point.Groups.Length == (catalog.Image.TopicOrNull("__consumer_offsets")?.Partitions.Length ?? 0);
    }

    /// <summary>Before the start.</summary>
    public void Change(Func<TieringOptions, TieringOptions> change) =>
        Options = Options with { Tiering = change(Options.Tiering) };

    public Task UntilLedAsync(string topic) => UntilAsync(() => Leads(topic), "the leaders");

    /// <summary>All partitions of the topic. Tiering starts only with the first tiered topic, which a mirror creates late.</summary>
    public bool Leads(string topic) =>
        ((BrokerHost)_broker!).Features.Tiering.Tiers is not null
        && Tiers.Logs().Count(log => log.Partition is { View.IsLeader: true } led && led.Topic == topic)
            == Image.TopicOrNull(topic)?.Partitions.Length;

    /// <summary>Fences the uploads, and returns an image by which a sweep may run at any later time.</summary>
    public async Task<ClusterImage> FenceAsync()
    {
        Assert.True((await Tiers.Parts.ProposeAsync(new Metadata.Tiers.FenceUploads(Guid.NewGuid()))).IsOk);
        // Version 0 spares the catalogs, none of which has this very image.
        return Image with { Version = 0 };
    }

    public async Task SweepAsync(ClusterImage? catalog = null) =>
        await new Sweep(Tiers, catalog ?? await FenceAsync()).RunAsync();

    /// <summary>All values of a partition, as librdkafka gives them with <c>read_committed</c>.</summary>
    public List<string> Read(string topic, int partition = 0)
    {
        var config = new ConsumerConfig
        {
            BootstrapServers = $"127.0.0.1:{_broker!.Listeners[0].Advertised.Port}",
            GroupId = "checker",
            EnableAutoCommit = false,
            EnablePartitionEof = true,
            FetchWaitMaxMs = 10,
        };
        using var consumer = new ConsumerBuilder<Ignore, byte[]>(config).SetLogHandler((_, _) => { }).Build();
        consumer.Assign(new TopicPartitionOffset(topic, partition, Offset.Beginning));
        List<string> values = [];
        while (consumer.Consume(Kafka.Patience) is { IsPartitionEOF: false } read)
        {
            values.Add(Encoding.UTF8.GetString(read.Message.Value));
        }

        return values;
    }

    /// <summary>Ends the broker without a clean stop. The folder stays.</summary>
    public async Task EndAsync()
    {
        if (_broker is not null)
        {
            Api.Dispose();
            Kafka.Dispose();
            await Client.DisposeAsync();
            await _broker.DisposeAsync();
            _broker = null;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await EndAsync();
        _folder.Dispose();
    }
}
