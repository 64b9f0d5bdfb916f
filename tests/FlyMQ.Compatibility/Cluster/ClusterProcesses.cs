using Confluent.Kafka;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Scenarios;
using FlyMQ.TestKit.Clients;

namespace FlyMQ.Compatibility.Cluster;

/// <summary>Three brokers of one cluster, as processes on loopback. Their node ids are 1, 2 and 3.</summary>
internal sealed class ClusterProcesses : IAsyncDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(120);

    private string _secret = Convert.ToHexString(System.Security.Cryptography.RandomNumberGenerator.GetBytes(32));
    private IAdminClient? _admin;

    private ClusterProcesses(IReadOnlyDictionary<string, string> flags) =>
        Nodes = [
            .. Enumerable
                .Range(1, 3)
                .Select(id =>
                    BrokerProcess.Create(
                        new BrokerSettings
                        {
                            Target = BrokerTarget.FlyMQ,
                            StartLimit = Patience,
                            Flags = _ => FlagsOf(id, flags),
                        }
                    )
                ),
        ];

    /// <summary>In the order of their ids.</summary>
    public IReadOnlyList<BrokerProcess> Nodes { get; }

    public string Bootstrap => string.Join(',', Nodes.Select(node => node.Address));

    public IAdminClient Admin => _admin ??= AdminOf(Bootstrap);

    public BrokerProcess this[int id] => Nodes[id - 1];

    /// <summary>Returns when all three serve.</summary>
    /// <param name="flags">Further flags of every node, without the leading dashes.</param>
    public static async Task<ClusterProcesses> StartAsync(IReadOnlyDictionary<string, string>? flags = null)
    {
        SuiteEnvironment.OnlyFlyMQ();
        var cluster = new ClusterProcesses(flags ?? new Dictionary<string, string>());
        try
        {
            await Task.WhenAll(cluster.Nodes.Select(node => node.StartAgainAsync()));
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>Three more nodes with the same secret, on other ports. None is started.</summary>
    public ClusterProcesses Beside() => new(new Dictionary<string, string>()) { _secret = _secret };

    public static IAdminClient AdminOf(string bootstrap)
    {
        Librdkafka.EnsureLoaded();
        return new AdminClientBuilder(new AdminClientConfig { BootstrapServers = bootstrap })
            .SetLogHandler((_, _) => { })
            .Build();
    }

    /// <summary>Creates a topic with the cluster's default number of replicas, and waits until all are in sync.</summary>
    public async Task CreateTopicAsync(string topic, int partitions, Dictionary<string, string>? configs = null)
    {
        await Admin.CreateTopicsAsync([
            new()
            {
                Name = topic,
                NumPartitions = partitions,
                Configs = configs,
            },
        ]);
        await UntilInSyncAsync(topic);
    }

    /// <summary>Waits until a topic's partitions are as wanted, in the eyes of some node.</summary>
    public async Task<List<PartitionMetadata>> UntilAsync(
        string what,
        string topic,
        Func<PartitionMetadata, bool> holds
    )
    {
        List<PartitionMetadata> partitions = [];
        await Until.TrueAsync(
            what,
            async () => (partitions = await Task.Run(() => PartitionsOf(topic))) is [_, ..] && partitions.All(holds),
            Patience,
            () => $"{string.Join(' ', partitions)}\n{LogTails}"
        );
        return partitions;
    }

    public Task<List<PartitionMetadata>> UntilInSyncAsync(string topic) =>
        UntilAsync($"{topic} has leaders and full in-sync sets", topic, partition =>
            partition.Leader > 0 && partition.InSyncReplicas.Length == partition.Replicas.Length
        );

    public string LogTails => string.Join('\n', Nodes.Select((node, i) => $"---- node {i + 1}\n{node.LogTail}"));

    public async ValueTask DisposeAsync()
    {
        if (TestContext.Current.TestState?.Result is not TestResult.Passed)
        {
            TestContext.Current.TestOutputHelper?.WriteLine(LogTails);
        }

        if (_admin is not null)
        {
            Librdkafka.Destroy(_admin);
        }

        await Task.WhenAll(Nodes.Select(node => node.DisposeAsync().AsTask()));
    }

    private List<PartitionMetadata> PartitionsOf(string topic)
    {
        try
        {
            // All topics, because asking for one would create it.
            return Admin.GetMetadata(TimeSpan.FromSeconds(5)).Topics.Find(t => t.Topic == topic)?.Partitions ?? [];
        }
        catch (KafkaException)
        {
            // The node that was asked has gone.
            return [];
        }
    }

    private Dictionary<string, string> FlagsOf(int id, IReadOnlyDictionary<string, string> flags)
    {
        Dictionary<string, string> all = new()
        {
            ["node.id"] = $"{id}",
            ["cluster.nodes"] = string.Join(',', Nodes.Select((node, i) => $"{i + 1}=127.0.0.1:{node.Port + 1}")),
            ["cluster.secret"] = _secret,
            ["offsets.topic_num_partitions"] = "6",
        };
        foreach (var (key, value) in flags)
        {
            all[key] = value;
        }

        return all;
    }
}
