using FlyMQ.Client.Admin;
using FlyMQ.Server.Running;
using FlyMQ.Server.Tests.Admin.Routes;

namespace FlyMQ.Server.Tests.Admin.Mirrors;

/// <summary>A broker in this process that can be restarted, with the clients that prepare and check it.</summary>
internal sealed class Site : IAsyncDisposable
{
    private readonly TempFolder _folder = new();
    private readonly int _guardedPort = Compatibility.Brokers.FreePorts.Take(1);
    private IRunningBroker? _broker;

    public Api Api { get; private set; } = null!;

    public Kafka Kafka { get; private set; } = null!;

    public IRunningBroker Broker => _broker!;

    public string Folder => _folder.Path;

    /// <summary>The address of the listener that needs a login.</summary>
    public string Guarded => $"127.0.0.1:{_guardedPort}";

    public async Task StartAsync(params (string, string)[] settings)
    {
        _broker = await SharedBroker.StartAsync(
            Folder,
            [
                ("listeners", $"clients=127.0.0.1:0,guarded={Guarded}"),
                ("security.protocols", "guarded=SASL_PLAINTEXT"),
                ("offsets.topic_num_partitions", "2"),
                .. settings,
            ]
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

/// <summary>A source with a user for the mirror, and the broker that copies it.</summary>
internal sealed class TwoBrokers : IAsyncDisposable
{
    public const string Password = "the-mirrors-secret";

    public Site Source { get; } = new();

    public Site Copy { get; } = new();

    public MirrorSource Login => new(Source.Guarded, Sasl: new("SCRAM-SHA-256", "mirror", Password));

    /// <param name="mayRead">Whether the mirror's user gets the rights that a mirror needs.</param>
    public static async Task<TwoBrokers> StartAsync(bool mayRead = true, params (string, string)[] settingsOfCopy)
    {
        var both = new TwoBrokers();
        await Task.WhenAll(both.Source.StartAsync(), both.Copy.StartAsync(settingsOfCopy));
        await both.Source.Api.ChangeAsync("PUT users/mirror", new SetPassword(Password));
        if (mayRead)
        {
            await both.Source.AllowAsync(
                new("User:mirror", "Topic", "*", "Read"),
                new("User:mirror", "Topic", "*", "DescribeConfigs"),
                new("User:mirror", "Group", "*", "Describe"),
                new("User:mirror", "Cluster", "kafka-cluster", "Describe"),
                new("User:mirror", "Cluster", "kafka-cluster", "DescribeConfigs")
            );
        }

        return both;
    }

    public Task<MirrorPlan> MirrorAsync(string topics = ".*") =>
        Copy.Api.AskAsync<MirrorPlan>("POST mirrors", new CreateMirror("old", Login, topics));

    public Task<MirrorStatus> UntilAsync(Func<MirrorStatus, bool> isWanted) =>
        Copy.Api.UntilAsync("mirrors/old", isWanted, pauseMs: 20);

    /// <summary>Waits until the copy's partitions end at these offsets, in the order of topics and partitions.</summary>
    public Task<MirrorStatus> CopiedAsync(params long?[] ends) =>
        UntilAsync(status =>
            status.Topics.SelectMany(t => t.Partitions).Select(p => p.CopiedOffset).SequenceEqual(ends)
        );

    /// <summary>Waits until a group has these offsets in the copy.</summary>
    public Task CommittedAsync(string group, params long[] offsets) =>
        Broker.Tests.Running.Until.TrueAsync(
            async () => (await Copy.Kafka.CommittedAsync(group)).SequenceEqual(offsets),
            $"{group} at {string.Join(", ", offsets)}"
        );

    /// <summary>Repeats a promotion until it is done.</summary>
    /// <returns>The warnings of all answers.</returns>
    public async Task<List<MirrorFinding>> PromoteAsync(PromoteMirror body)
    {
        List<MirrorFinding> warnings = [];
        for (var until = DateTime.UtcNow + Kafka.Patience; ; await Task.Delay(50))
        {
            var answer = await Copy.Api.AskAsync<MirrorPromotion>("POST mirrors/old/promotion", body);
            warnings.AddRange(answer.Warnings);
            if (answer.Done)
            {
                return warnings;
            }

            Assert.True(DateTime.UtcNow < until, string.Join('\n', answer.WaitingFor));
        }
    }

    public async ValueTask DisposeAsync()
    {
        await Copy.DisposeAsync();
        await Source.DisposeAsync();
    }
}
