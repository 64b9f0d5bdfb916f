using FlyMQ.Admin.Contracts;
using FlyMQ.Broker.Logging;
using FlyMQ.Hosting.Composition;
using FlyMQ.Hosting.Options;
using FlyMQ.Hosting.Running;
using FlyMQ.Observability.Health;
using FlyMQ.Server.Tests.Options;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Server.Tests.Admin.Routes;

/// <summary>One broker with access rules for the tests of all routes. Each test has names of its own.</summary>
[CollectionDefinition(nameof(SharedBroker))]
public sealed class SharedBroker : IAsyncLifetime, ICollectionFixture<SharedBroker>
{
    private readonly TempFolder _folder = new();

    public IRunningBroker Broker { get; private set; } = null!;

    public Api Api { get; private set; } = null!;

    public Kafka Kafka { get; private set; } = null!;

    /// <summary>An hour ago, in whole seconds. Retention would delete records from 1970.</summary>
    public static long Epoch { get; } = DateTimeOffset.UtcNow.AddHours(-1).ToUnixTimeSeconds() * 1000;

    public static string TimeAt(long timestamp) =>
        $"{DateTimeOffset.FromUnixTimeMilliseconds(timestamp):yyyy-MM-ddTHH:mm:ss.fff}Z";

    public static BrokerOptions OptionsOf(string folder, params (string, string)[] settings) =>
        Loading.Accepted(
            null,
            [
                ("data_dir", folder),
                ("observability.metrics.enabled", "false"),
                ("storage.journal_file_bytes", $"{8 << 20}"),
                ("admin.listen", "127.0.0.1:0"),
                ("security.admin_password", Api.Password),
                ("authorization.enabled", "true"),
                ("authorization.super_users", "User:admin;User:ANONYMOUS"),
                .. settings,
            ]
        );

    public static Task<IRunningBroker> StartAsync(string folder, params (string, string)[] settings) =>
        StartAsync(folder, NullLoggerFactory.Instance, settings);

    public static Task<IRunningBroker> StartAsync(
        string folder,
        ILoggerFactory loggers,
        params (string, string)[] settings
    ) => StartAsync(folder, loggers, new LogLevels(LogLevel.None), settings);

    public static Task<IRunningBroker> StartAsync(
        string folder,
        ILoggerFactory loggers,
        LogLevels levels,
        params (string, string)[] settings
    ) =>
        BrokerHost.StartAsync(
            OptionsOf(folder, settings),
            loggers,
            levels,
            new BrokerWatch(TimeProvider.System),
            Assert.Fail,
            CancellationToken.None
        );

    public async ValueTask InitializeAsync()
    {
        Broker = await StartAsync(
            _folder.Path,
            ("listeners", "clients=127.0.0.1:0,guarded=127.0.0.1:0"),
            ("security.protocols", "guarded=SASL_PLAINTEXT"),
            ("storage.cleaner_backoff_ms", "100"),
            ("metadata.listen", "127.0.0.1:0"),
            // The API has to show the groups that the metrics count together.
            ("observability.metrics.max_groups", "1")
        );
        (Api, Kafka) = (new Api(Broker.AdminPort), new Kafka(Broker.Listeners[0].Advertised.Port));
    }

    public Task CreateAsync(string topic, int partitions) =>
        Api.AskAsync<CreatedTopic>("POST topics", new CreateTopic(topic, partitions));

    public async ValueTask DisposeAsync()
    {
        Api.Dispose();
        Kafka.Dispose();
        await Broker.DisposeAsync();
        _folder.Dispose();
    }
}
