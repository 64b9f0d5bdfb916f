using Confluent.Kafka;
using Confluent.Kafka.Admin;
using FlyMQ.Compatibility.Clients;
using FlyMQ.Compatibility.Scenarios;
using FlyMQ.TestKit.Clients;

namespace FlyMQ.Compatibility.Cluster;

/// <summary>What an operator and a client see of three nodes that replicate.</summary>
public sealed class Replication
{
    private const string Topic = "orders";
    private const int Keys = 10;

    private static readonly Dictionary<string, string> QuickBalance = new()
    {
        ["replication.leader_rebalance_delay_ms"] = "0",
    };

    [Fact]
    public async Task Topics_are_spread_and_outlive_any_node_and_too_few_replicas_refuse_writes()
    {
        await using var cluster = await ClusterProcesses.StartAsync(QuickBalance);
        await cluster.CreateTopicAsync(Topic, partitions: 3);
        var placed = await UntilPreferredAsync(cluster);
        Assert.Equal([1, 2, 3], placed.Select(p => p.Leader).Order());
        Assert.All(placed, partition => Assert.Equal([1, 2, 3], partition.Replicas.Order()));
        await using var client = new ConfluentClient(cluster.Bootstrap);
        Assert.Equal("2", (await client.DescribeTopicConfigsAsync(Topic))["min.insync.replicas"]);
        await SendAsync(client, 300);

        await cluster[1].KillAsync();
        await cluster.UntilAsync("node 1 is out", Topic, p => p.Leader > 1 && !p.InSyncReplicas.Contains(1));
        RecordAudit.AssertExactlyOnceInOrder(await client.ReadAsync(Topic, 300, ClientScenarios.ReadLimit), 300, Keys);

        // Both are made while a node is down, and get a replica there all the same.
        await cluster.Admin.CreateTopicsAsync([
            new()
            {
                Name = "strict",
                Configs = new() { ["min.insync.replicas"] = "3" },
            },
        ]);
        Assert.Empty(await client.CommittedAsync("billing", Topic));
        await cluster.UntilAsync("offsets have three replicas", "__consumer_offsets", p => p.Replicas.Length == 3);
        Assert.Equal(ErrorCode.NotEnoughReplicas, await ProduceOnceAsync(cluster, "strict", Acks.All));
        Assert.Equal(ErrorCode.NoError, await ProduceOnceAsync(cluster, "strict", Acks.Leader));

        await cluster[1].StartAgainAsync();
        await UntilPreferredAsync(cluster);
        await cluster.UntilInSyncAsync("strict");
        Assert.Equal(ErrorCode.NoError, await ProduceOnceAsync(cluster, "strict", Acks.All));
        Assert.Equal(
            ["Leader", "All"],
            (await client.ReadAsync("strict", 2, ClientScenarios.ReadLimit)).Select(r => r.ValueText)
        );
    }

    [Fact]
    [Trait("long", "cluster")]
    public async Task A_node_copies_again_what_it_has_lost_and_then_leads_with_all_records()
    {
        await using var cluster = await ClusterProcesses.StartAsync(QuickBalance);
        await cluster.CreateTopicAsync(Topic, partitions: 3);
        await using var client = new ConfluentClient(cluster.Bootstrap);
        await SendAsync(client, 600);
        var all = await client.ReadAsync(Topic, 600, ClientScenarios.ReadLimit);
        // Inside a batch, and so that the new copy has to begin later than offset 0.
        var busiest = all.CountBy(record => record.Partition!.Value).MaxBy(partition => partition.Value).Key;
        await cluster.Admin.DeleteRecordsAsync([new TopicPartitionOffset(Topic, busiest, 7)]);
        var left = Sorted(all.Where(record => record.Partition != busiest || record.Offset >= 7));
        var id = (await UntilPreferredAsync(cluster)).Single(p => p.PartitionId == busiest).Leader;
        var (node, log) = (cluster[id], Path.Combine(cluster[id].DataFolder, "topics", $"{Topic}-{busiest}"));
        (Action Damage, string Said)[] losses =
        [
            (() => FlipLastByte(Directory.GetFiles(log, "*.log").Max()!), "to copy it again"),
            (() => Directory.Delete(log, recursive: true), "Its records are not in"),
            (() => FlipLastByte(Path.Combine(node.DataFolder, "log-checkpoint"), back: 20), "They were moved to"),
        ];

        foreach (var (damage, said) in losses)
        {
            Assert.Equal(0, await node.StopAsync());
            await cluster.UntilAsync("the node is out", Topic, p => !p.InSyncReplicas.Contains(id));
            damage();
            await node.StartAgainAsync();
            await UntilPreferredAsync(cluster);

            Assert.Contains(said, await File.ReadAllTextAsync(node.LogFile), StringComparison.Ordinal);
            Assert.Equal(left, Sorted(await client.ReadAsync(Topic, left.Count, ClientScenarios.ReadLimit)));
        }
    }

    [Fact]
    [Trait("long", "cluster")]
    public async Task Any_node_takes_changes_and_all_nodes_show_them()
    {
        await using var cluster = await ClusterProcesses.StartAsync();
        await cluster.CreateTopicAsync(Topic, partitions: 1);
        await cluster.Admin.AlterUserScramCredentialsAsync([
            new UserScramCredentialUpsertion
            {
                User = "alice",
                Password = "correct horse battery"u8.ToArray(),
                ScramCredentialInfo = new() { Mechanism = ScramMechanism.ScramSha256, Iterations = 4096 },
            },
        ]);

        // A change of one broker's configuration is sent to that broker.
        foreach (var id in (int[])[1, 2, 3])
        {
            var broker = new ConfigResource { Type = ResourceType.Broker, Name = $"{id}" };
            var change = new ConfigEntry
            {
                Name = "log.retention.ms",
                Value = $"{id}000000",
                IncrementalOperation = AlterConfigOpType.Set,
            };
            await cluster.Admin.IncrementalAlterConfigsAsync(new() { [broker] = [change] });
            var described = await cluster.Admin.DescribeConfigsAsync([broker]);
            Assert.Equal($"{id}000000", described.Single().Entries["log.retention.ms"].Value);
        }

        var users = await cluster.Admin.DescribeUserScramCredentialsAsync([]);
        Assert.Equal(["admin", "alice"], users.UserScramCredentialsDescriptions.Select(user => user.User).Order());
    }

    private static List<(int?, long, string?)> Sorted(IEnumerable<TestRecord> records) =>
        [.. records.Select(record => (record.Partition, record.Offset, record.ValueText)).Order()];

    private static void FlipLastByte(string path, int back = 2)
    {
        var bytes = File.ReadAllBytes(path);
        bytes[^back] ^= 1;
        File.WriteAllBytes(path, bytes);
    }

    private static Task<List<PartitionMetadata>> UntilPreferredAsync(ClusterProcesses cluster) =>
        cluster.UntilAsync("the preferred replicas lead", Topic, p =>
            p.Leader == p.Replicas[0] && p.InSyncReplicas.Length == 3
        );

    private static async Task SendAsync(ConfluentClient client, int count)
    {
        await using var producer = await client.OpenProducerAsync(new ProducerSettings { Idempotent = true });
        await producer.SendManyAsync(Topic, count, Keys);
    }

    // Without retries, because the client would repeat a refused record for minutes.
    private static async Task<ErrorCode> ProduceOnceAsync(ClusterProcesses cluster, string topic, Acks acks)
    {
        var config = new ProducerConfig
        {
            BootstrapServers = cluster.Bootstrap,
            Acks = acks,
            MessageSendMaxRetries = 0,
        };
        var producer = new ProducerBuilder<Null, string>(config).SetLogHandler((_, _) => { }).Build();
        try
        {
            await producer.ProduceAsync(topic, new() { Value = acks.ToString() });
            return ErrorCode.NoError;
        }
        catch (ProduceException<Null, string> refused)
        {
            return refused.Error.Code;
        }
        finally
        {
            Librdkafka.Destroy(producer);
        }
    }
}
