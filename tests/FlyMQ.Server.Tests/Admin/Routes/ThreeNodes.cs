using FlyMQ.Admin.Contracts;
using FlyMQ.Hosting.Running;
using FlyMQ.Quorum.Nodes;
using FlyMQ.TestKit.Processes;

namespace FlyMQ.Server.Tests.Admin.Routes;

/// <summary>A cluster of the nodes 1 to 3 in this process.</summary>
internal sealed class ThreeNodes : IAsyncDisposable
{
    private readonly TempFolder _folder = new();
    private readonly Dictionary<int, (IRunningBroker Broker, Api Api)> _running = [];
    private readonly string _secret = ClusterSecret.New();
    private readonly string _voters = string.Join(
        ',',
        Enumerable.Range(1, 3).Select(id => $"{id}=127.0.0.1:{FreePorts.Take(1)}")
    );

    public Api this[int node] => _running[node].Api;

    public static async Task<ThreeNodes> StartAsync()
    {
        var cluster = new ThreeNodes();
        await cluster.StartAsync(1, 2, 3);
        return cluster;
    }

    public int PortOf(int node) => _running[node].Broker.Listeners[0].Advertised.Port;

    /// <summary>Completes when all three are up.</summary>
    public async Task StartAsync(params int[] nodes)
    {
        var brokers = await Task.WhenAll(
            nodes.Select(id =>
                SharedBroker.StartAsync(
                    Path.Combine(_folder.Path, $"{id}"),
                    ("node.id", $"{id}"),
                    ("cluster.nodes", _voters),
                    ("cluster.secret", _secret),
                    ("listeners", "clients=127.0.0.1:0"),
                    // A busy machine must not get a node fenced.
                    ("replication.session_timeout_ms", "60000")
                )
            )
        );
        foreach (var (id, broker) in nodes.Zip(brokers))
        {
            _running[id] = (broker, new Api(broker.AdminPort));
        }

        await this[nodes[0]].UntilAsync<ClusterInfo>("cluster", c => c.Nodes.All(n => n.State == "up"));
    }

    /// <summary>Creates a topic whose partitions have one replica each, on these nodes.</summary>
    public static Task CreateAsync(Kafka kafka, string topic, params int[] nodes) =>
        kafka.Admin.CreateTopicsAsync([
            new()
            {
                Name = topic,
                NumPartitions = nodes.Length,
                ReplicasAssignments = nodes.Index().ToDictionary(p => p.Index, p => (List<int>)[p.Item]),
            },
        ]);

    public async Task StopAsync(int node)
    {
        _running.Remove(node, out var running);
        running.Api.Dispose();
        await running.Broker.StopAsync(CancellationToken.None);
        await running.Broker.DisposeAsync();
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var (_, api) in _running.Values)
        {
            api.Dispose();
        }

        await Task.WhenAll(_running.Values.Select(node => node.Broker.DisposeAsync().AsTask()));
        _folder.Dispose();
    }
}
