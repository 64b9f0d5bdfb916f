using System.Security.Cryptography;
using System.Text;
using Confluent.Kafka.Admin;
using FlyMQ.Compatibility.Audit;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Browser;
using FlyMQ.Compatibility.Scenarios;
using FlyMQ.TestKit.Processes;

namespace FlyMQ.Compatibility.Cluster;

/// <summary><c>flymq-cli</c> moves replicas, and a Kafka client checks where they are.</summary>
[Trait("long", "cluster")]
public sealed class Balancing
{
    internal const string Topic = "orders";

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);

    internal static IReadOnlyDictionary<string, string> Flags { get; } =
        new Dictionary<string, string>(ConsoleTab.Flags)
        {
            ["cluster.secret"] = RandomNumberGenerator.GetHexString(64),
        };

    /// <summary>A busy machine must not get a node fenced.</summary>
    private static IReadOnlyDictionary<string, string> PatientFlags { get; } =
        new Dictionary<string, string>(Flags) { ["replication.session_timeout_ms"] = "30000" };

    [Fact]
    public async Task Moves_can_be_cancelled_outlast_a_death_and_leave_no_throttle_behind()
    {
        await using var cluster = await ClusterProcesses.StartAsync(Flags);
        var values = await FillFirstNodeAsync(cluster);
        Says(await CliAsync(cluster[2], "can-stop 1"), 1, "only replica in sync of orders-0");
        Says(await CliAsync(cluster[2], "balance --dry-run"), 0, "balance --replicas 3");
        Says(await CliAsync(cluster[2], "balance"), 2, "Add --yes");
        await cluster.UntilAsync("nothing has moved", Topic, p => p.Replicas is [1]);

        var cancelled = CliAsync(cluster[2], "balance --replicas 2 --throttle 1KiB --yes");
        await UntilSaysAsync(cluster[3], "moves", "throttle 1 KiB/s");
        Says(await CliAsync(cluster[3], "moves --cancel --yes"), 0, "was cancelled");
        Says(await cancelled, 1, "Not all of the plan");
        await cluster.UntilAsync("the full partition is back", Topic, p => p.PartitionId > 0 || p.Replicas is [1]);
        await UntilUnthrottledAsync(cluster);

        var moving = CliAsync(cluster[2], "balance --replicas 3 --throttle 1KiB --yes");
        await UntilSaysAsync(cluster[3], "moves", "throttle 1 KiB/s");
        await cluster[2].KillAsync();
        await UntilSaysAsync(cluster[3], "moves", "Moves wait for node 2");
        Says(await CliAsync(cluster[3], "can-stop 3"), 1, "Voters that are not up: 2");
        var safe = CliAsync(cluster[3], "can-stop 1 --wait");
        await cluster[2].StartAgainAsync();
        Says(await CliAsync(cluster[3], "moves --throttle 1GiB"), 0, "was set");
        Says(await moving, 0, "All moves are complete");
        Says(await safe, 0, "can be stopped");
        await cluster.UntilAsync("all have copies", Topic, p => p.InSyncReplicas.Length == 3);
        await UntilUnthrottledAsync(cluster);

        await cluster[1].StopAsync();
        Assert.Equal(values, Read(cluster[3]));
    }

    [Fact]
    public async Task A_new_node_gets_its_share_and_is_drained_and_removed_when_it_is_dead()
    {
        await using var cluster = await ClusterProcesses.StartAsync(PatientFlags);
        var values = await FillFirstNodeAsync(cluster);
        await using var fourth = await JoinAsync(cluster, 4);
        Says(await CliAsync(fourth, "balance --replicas 3 --yes"), 0, "All moves are complete");
        var placed = await cluster.UntilAsync("preferred replicas lead", Topic, p =>
            p.Replicas.Length == 3 && p.Leader == p.Replicas[0]
        );
        Assert.Equal([1, 2, 3, 4], placed.Select(p => p.Leader).Distinct().Order());
        Says(await CliAsync(cluster[1], "balance"), 0, "nothing to move");
        Says(await CliAsync(cluster[1], "status"), 0, "observer");

        // A list gives a node five seconds. A plan waits longer.
        fourth.Hang();
        var planning = CliAsync(cluster[1], "balance --dry-run");
        await Task.Delay(TimeSpan.FromSeconds(7), TestContext.Current.CancellationToken);
        fourth.Wake();
        Says(await planning, 0, "nothing to move");

        await using var full = await JoinAsync(cluster, 5, minFree: "900TiB");
        Says(await CliAsync(cluster[1], "drain 3 4 --yes"), 2, "The disk of node 5");
        Says(await CliAsync(cluster[1], "remove 5 --yes"), 2, "is running");

        await fourth.KillAsync();
        await cluster.UntilAsync("node 4 is out", Topic, p => !p.InSyncReplicas.Contains(4));
        Says(await CliAsync(cluster[1], "remove 4 --yes"), 2, "still has replicas");
        Says(await CliAsync(cluster[1], "drain 4 --yes"), 0, "No replica is left on node 4");
        await cluster.UntilAsync("the voters have all", Topic, p => p.InSyncReplicas.Order().SequenceEqual([1, 2, 3]));
        Says(await CliAsync(cluster[1], "remove 4 --yes"), 0, "was removed");
        Says(await CliAsync(cluster[2], "can-stop 4"), 2, "There is: 1, 2, 3, 5");
        Assert.Equal(values, Read(cluster[3]));
    }

    /// <summary>Makes eight partitions on node 1 alone. The first gets more than a low throttle passes in an hour.</summary>
    internal static async Task<string[]> FillFirstNodeAsync(ClusterProcesses cluster)
    {
        await cluster.Admin.CreateTopicsAsync([
            new()
            {
                Name = Topic,
                NumPartitions = 8,
                ReplicasAssignments = Enumerable.Range(0, 8).ToDictionary(p => p, _ => new List<int> { 1 }),
            },
        ]);
        await cluster.UntilInSyncAsync(Topic);
        string[] values = [.. Enumerable.Range(0, 200).Select(_ => RandomNumberGenerator.GetHexString(100_000))];
        using var kafka = new KafkaView(cluster.Bootstrap);
        await kafka.ProduceAsync(Topic, values);
        return values;
    }

    internal static Task<BrokerProcess> JoinAsync(ClusterProcesses cluster, int id, string minFree = "1MiB") =>
        BrokerProcess.StartAsync(
            new BrokerSettings
            {
                Target = BrokerTarget.FlyMQ,
                StartLimit = Patience,
                Flags = _ => new Dictionary<string, string>(PatientFlags)
                {
                    ["node.id"] = $"{id}",
                    ["cluster.nodes"] = string.Join(
                        ',',
                        Enumerable.Range(1, 3).Select(voter => $"{voter}=127.0.0.1:{cluster[voter].Port + 1}")
                    ),
                    ["storage.min_free_bytes"] = minFree,
                },
            }
        );

    private static List<string> Read(BrokerProcess node)
    {
        using var kafka = new KafkaView(node.Address);
        return kafka.Read(Topic).ConvertAll(record => Encoding.UTF8.GetString(record.Value));
    }

    private static Task UntilUnthrottledAsync(ClusterProcesses cluster) =>
        Until.TrueAsync(
            "the throttle is gone",
            async () =>
            {
                var configs = await cluster.Admin.DescribeConfigsAsync([
                    new() { Type = ResourceType.Topic, Name = Topic },
                    new() { Type = ResourceType.Broker, Name = "1" },
                ]);
                return configs
                    .SelectMany(c => c.Entries.Values)
                    .Where(e => e.Name.Contains("throttled", StringComparison.Ordinal))
                    .All(e => string.IsNullOrEmpty(e.Value));
            },
            Patience
        );

    private static Task<ProgramRun> CliAsync(BrokerProcess node, string line) =>
        ProgramRun.OfAsync(
            Path.Combine(FlyMQCli.Folder, "flymq-cli"),
            ["--url", $"http://127.0.0.1:{node.AdminPort}", "--password", Secrets.Right, "cluster", .. line.Split(' ')],
            limit: Patience
        );

    private static Task UntilSaysAsync(BrokerProcess node, string line, string text) =>
        Until.TrueAsync(
            text,
            async () => (await CliAsync(node, line)).Output.Contains(text, StringComparison.Ordinal),
            Patience
        );

    private static void Says(ProgramRun run, int code, string text)
    {
        TestContext.Current.TestOutputHelper?.WriteLine(run.Output + run.Error);
        Assert.Contains(text, run.Output + run.Error, StringComparison.Ordinal);
        Assert.Equal(code, run.ExitCode);
    }
}
