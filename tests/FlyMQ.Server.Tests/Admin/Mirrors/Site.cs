using FlyMQ.Admin.Contracts;
using FlyMQ.Base.Files;
using FlyMQ.Broker.Logging;
using FlyMQ.Hosting.Composition;
using FlyMQ.Hosting.Options;
using FlyMQ.Hosting.Running;
using FlyMQ.Observability.Health;
using FlyMQ.Server.Tests.Admin.Routes;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Server.Tests.Admin.Mirrors;

/// <summary>A broker in this process that can be restarted, with the clients that prepare and check it.</summary>
internal sealed class Site : IAsyncDisposable
{
    private readonly TempFolder _folder = new();
    private IRunningBroker? _broker;

    public Api Api { get; private set; } = null!;

    public Kafka Kafka { get; private set; } = null!;

    public IRunningBroker Broker => _broker!;

    public string Folder => _folder.Path;

    /// <summary>The address of the listener that needs a login.</summary>
    public string Guarded => $"127.0.0.1:{GuardedPort}";

    public int GuardedPort { get; } = FlyMQ.TestKit.Processes.FreePorts.Take(1);

    /// <summary>The clock of the next start.</summary>
    public TimeProvider Time { get; set; } = TimeProvider.System;

    /// <summary>Gives the next start values that no setting allows.</summary>
    public Func<BrokerOptions, BrokerOptions> Change { get; set; } = options => options;

    public async Task StartAsync(params (string, string)[] settings)
    {
        var options = SharedBroker.OptionsOf(
            Folder,
            [
                ("listeners", $"clients=127.0.0.1:0,guarded={Guarded}"),
                ("security.protocols", "guarded=SASL_PLAINTEXT"),
                ("offsets.topic_num_partitions", "2"),
                .. settings,
            ]
        );
        _broker = await BrokerHost.StartAsync(
            Change(options),
            NullLoggerFactory.Instance,
            new LogLevels(LogLevel.None),
            new BrokerWatch(TimeProvider.System),
            Assert.Fail,
            Time,
            OsFiles.Instance,
            CancellationToken.None
        );
        (Api, Kafka) = (new Api(_broker.AdminPort), new Kafka(_broker.Listeners[0].Advertised.Port));
    }

    public Task CreateAsync(string topic, int partitions, params (string Key, string Value)[] configs) =>
        Api.AskAsync<CreatedTopic>(
            "POST topics",
            new CreateTopic(topic, partitions, Configs: configs.ToDictionary(c => c.Key, c => c.Value))
        );

    public Task ProduceAsync(string topic, int partition, params string[] values) =>
        Kafka.ProduceAsync(topic, values.Select(value => (partition, SharedBroker.Epoch, (string?)value, value)));

    /// <summary>The first records of a partition, as "offset=value".</summary>
    public IEnumerable<string> Read(string topic, int partition, int count) =>
        Kafka
            .Read(topic, partition, count)
            .Select(r => $"{r.Offset}={System.Text.Encoding.UTF8.GetString(r.Message.Value!)}");

    public Task AllowAsync(params AclInfo[] rules) => Api.AskAsync<AclChange>("POST acls", new CreateAcls(rules));

    public async Task<HashSet<string>> MetricsAsync()
    {
        using var http = new HttpClient();
        return [.. (await http.GetStringAsync($"http://127.0.0.1:{await Broker.MetricsPort}/metrics")).Split('\n')];
    }

    public async Task StopAsync()
    {
        if (_broker is { } running)
        {
            _broker = null;
            Api.Dispose();
            Kafka.Dispose();
            await running.StopAsync(CancellationToken.None);
            await running.DisposeAsync();
        }
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        _folder.Dispose();
    }
}
