using FlyMQ.Hosting.Running;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Protocol.Messages.Groups;
using FlyMQ.Protocol.Messages.Topics;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Server.Tests.Admin.Routes;
using FlyMQ.TestKit.Wire;
using KafkaClient = FlyMQ.TestKit.Wire.Client;

namespace FlyMQ.Server.Tests.Running;

/// <summary>Three nodes: one coordinates, one leads a healthy topic, and one takes its topic offline.</summary>
public sealed class OfflinePartitionTests : IAsyncLifetime
{
    private const int Blocked = 72,
        Rounds = 5;

    private readonly TempFolder _folder = new();
    private readonly Dictionary<int, IRunningBroker> _brokers = [];
    private readonly List<KafkaClient> _clients = [];

    public async ValueTask InitializeAsync()
    {
        int[] ids = [1, 2, 3];
        var nodes = string.Join(',', ids.Select(id => $"{id}=127.0.0.1:{FlyMQ.TestKit.Processes.FreePorts.Take(1)}"));
        var secret = ClusterSecret.New();
        var started = await Task.WhenAll(
            ids.Select(id =>
                SharedBroker.StartAsync(
                    Path.Combine(_folder.Path, $"{id}"),
                    ("node.id", $"{id}"),
                    ("cluster.nodes", nodes),
                    ("cluster.secret", secret),
                    ("listeners", "clients=127.0.0.1:0"),
                    ("transactions.topic_num_partitions", "1")
                )
            )
        );
        Array.ForEach(ids, id => _brokers[id] = started[id - 1]);
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_clients.Select(client => client.DisposeAsync().AsTask()));
        await Task.WhenAll(_brokers.Values.Select(broker => broker.DisposeAsync().AsTask()));
        _folder.Dispose();
    }

    [Fact]
    [Trait("long", "cluster")]
    public async Task A_transaction_on_a_healthy_topic_overtakes_the_producers_that_wait_for_an_offline_partition()
    {
        var node = await CoordinatorAsync();
        var (healthy, offline) = ((node % 3) + 1, ((node + 1) % 3) + 1);
        var (coordinator, leader) = (await ConnectAsync(node), await ConnectAsync(healthy));
        await CreateAsync(coordinator, "healthy", healthy);
        await CreateAsync(coordinator, "offline", offline);
        _brokers.Remove(offline, out var stopped);
        await stopped!.DisposeAsync();
        List<Func<Task<ErrorCode>>> blocked = [];
        foreach (var id in Enumerable.Range(0, Blocked).Select(i => $"blocked-{i}"))
        {
            var producer = await new WireProducer(coordinator, id, version2: false).InitAsync();
            Assert.Equal(ErrorCode.None, await producer.AddAsync("offline"));
            Assert.Equal(ErrorCode.None, await producer.EndAsync(commits: true));
            var own = await ConnectAsync(healthy);
            blocked.Add(() => ProduceAsync(own, id, producer, "blocked"));
        }

        // A busy machine may lose a round. If the waits hold connections, every round is lost.
        var free = await new WireProducer(coordinator, "free", version2: true).InitAsync();
        List<string> committed = [];
        for (var hasOvertaken = false; !hasOvertaken; )
        {
            Assert.True(committed.Count < Rounds, "The healthy transaction has waited behind the others each time.");
            var waiting = blocked.ConvertAll(produce => produce());
            await Task.Delay(200);
            committed.Add($"round {committed.Count}");
            await Until.TrueAsync(
                async () => await ProduceAsync(leader, "free", free, committed[^1]) == ErrorCode.None,
                "the healthy record"
            );
            await free.FinishAsync(commits: true);
            hasOvertaken = !waiting.Exists(produce => produce.IsCompleted);
            Assert.All(await Task.WhenAll(waiting), error => Assert.Equal(ErrorCode.NotEnoughReplicas, error));
        }

        Assert.Equal(committed, await WireProducer.ReadCommittedAsync(leader, "healthy"));
    }

    private static async Task<ErrorCode> ProduceAsync(KafkaClient to, string id, WireProducer producer, string value)
    {
        var request = Words.Produce("healthy", WireProducer.Batch(producer.Identity, sequence: 0, value));
        request.TransactionalId = id;
        return (await to.AskAsync(request, 12)).Responses[0].PartitionResponses[0].ErrorCode;
    }

    private async Task CreateAsync(KafkaClient client, string topic, int node)
    {
        var request = new CreateTopicsRequest
        {
            Topics =
            [
                new()
                {
                    Name = topic,
                    NumPartitions = -1,
                    ReplicationFactor = -1,
                    Assignments = [new() { BrokerIds = [node] }],
                },
            ],
        };
        Assert.Equal(ErrorCode.None, (await client.AskAsync(request)).Topics[0].ErrorCode);
        var leader = await ConnectAsync(node);
        await Until.TrueAsync(
            async () => (await leader.ListOffsetAsync(topic, -1)).ErrorCode == ErrorCode.None,
            $"the leader of {topic}"
        );
    }

    private async Task<int> CoordinatorAsync()
    {
        var (client, node) = (await ConnectAsync(1), -1);
        await Until.TrueAsync(
            async () => (await client.AskAsync(new MetadataRequest { Topics = [] })).Brokers.Count == 3,
            "three brokers"
        );
        var find = new FindCoordinatorRequest { KeyType = 1, CoordinatorKeys = ["any"] };
        await Until.TrueAsync(
            async () => (node = (await client.AskAsync(find)).Coordinators[0].NodeId) > 0,
            "a coordinator"
        );
        return node;
    }

    private async Task<KafkaClient> ConnectAsync(int node)
    {
        var port = _brokers[node].Listeners[0].Advertised.Port;
        _clients.Add(await KafkaClient.ConnectAsync(new System.Net.IPEndPoint(System.Net.IPAddress.Loopback, port)));
        return _clients[^1];
    }
}
