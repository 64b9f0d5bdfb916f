using FlyMQ.Verification.Growth;
using FlyMQ.Verification.Running;

namespace FlyMQ.Verification.Tests;

/// <summary>The life of a cluster, under the verifying load and an application on librdkafka.</summary>
[Trait("needs", "processes")]
public sealed class GrowthTests
{
    /// <summary>The last release, 0.2.0, which has metadata.version 35.</summary>
    private const string Release = "84008379971d95b2482d2bb67c3e830dd6fe9c3f";

    private const string Raised = "raised from 35 to 36";

    [Fact]
    [Trait("long", "growth")]
    public async Task A_cluster_of_the_last_release_is_upgraded_node_by_node_and_survives_deaths_before_and_after_finalize()
    {
        var release = await EarlierBuild.OfAsync(Release);
        await UnderLoadAsync(release, beginsAlone: false, async user =>
        {
            await RollAsync(user, node: 1, BrokerBinary.Path);
            await user.RunAsync(1, "finalize --yes", "Node 2 reads at most 35", code: 2);
            await KillEachAsync(user);
            await RollAsync(user, node: 2, BrokerBinary.Path);
            await KillEachAsync(user);
            await RollAsync(user, node: 3, BrokerBinary.Path);
            await KillEachAsync(user);

            // Until the upgrade is final, the release reads all that this commit has written, also after those deaths.
            await RollAsync(user, node: 1, release);
            await RollAsync(user, node: 1, BrokerBinary.Path);
            await user.RunAsync(1, "finalize --yes", Raised);
            await KillEachAsync(user);
            await MoveToNewNodeAsync(user, from: 3, to: 4);
        });
    }

    [Fact]
    [Trait("long", "growth")]
    public async Task A_cluster_grows_shrinks_and_is_upgraded_and_its_clients_lose_nothing_and_see_no_error()
    {
        await UnderLoadAsync(await EarlierBuild.OfAsync(Release), beginsAlone: true, async user =>
        {
            await GrowToThreeAsync(user);
            await GrowToFiveWithKillsDuringTheMovesAsync(user);
            await ReplaceAsync(user, node: 2);
            await DrainAndRemoveAsync(user, node: 4);
        });
    }

    private static async Task GrowToThreeAsync(Operator user)
    {
        user.StartNew(2, 3);
        await user.RestartAsync(1, BrokerBinary.Path, mayPause: true);
        await user.SettleAsync();
        await user.RunAsync(2, "finalize --yes", Raised);
        await user.RunAsync(2, "can-stop 1", "last_copy", code: 1);
        await user.Load.WithSteadyTopicsAsync(() =>
            user.RunAsync(3, "balance --replicas 3 --yes", "All moves are complete")
        );
        await user.UntilReplicasAsync("three copies of everything", nodes => nodes is [1, 2, 3]);
        await user.SettleAsync();
    }

    private static async Task GrowToFiveWithKillsDuringTheMovesAsync(Operator user)
    {
        user.StartNew(4, 5);
        await user.SettleAsync();
        await user.Load.WithSteadyTopicsAsync(async () =>
        {
            // Producers write more than this, so the moves last until the throttle is lifted.
            using var balance = user.Begin(4, "balance --throttle 1KiB --yes");
            await user.Chaos.UntilAsync("moves to begin", () =>
                balance.Ended.IsCompleted || user.Cluster.Routes.Replicas().Values.Any(nodes => nodes.Length > 3)
                    ? null
                    : "none"
            );
            await KillDuringMovesAsync(user, node: 5);
            await KillDuringMovesAsync(user, user.Cluster.Routes.Controller);
            await user.RunAsync(4, "moves --throttle none", "lifted");
            await user.EndAsync(balance, "All moves are complete");
        });
        await user.UntilReplicasAsync("three copies of everything", nodes => nodes.Length == 3);
        await user.SettleAsync();
        var shares = user
            .Cluster.Routes.Replicas()
            .Values.SelectMany(nodes => nodes)
            .CountBy(node => node)
            .ToDictionary();
        user.Chaos.Require(
            shares.Count == 5 && 2 * shares.Values.Min() >= shares.Values.Max(),
            "a fair share of the replicas on each node",
            string.Join(' ', shares)
        );
    }

    private static async Task KillDuringMovesAsync(Operator user, int node)
    {
        var moves = await user.AskAsync(4, "moves");
        user.Chaos.Require((long)moves["copied_bytes"]! < (long)moves["bytes"]!, "moves under way", $"{moves}");
        await KillAndStartAsync(user, node);
    }

    private static async Task KillAndStartAsync(Operator user, int node)
    {
        user.Cluster.Note($"kill of node {node}");
        await user.Chaos.KillAsync(node);
        await user.Chaos.FailoverAsync(node);
        await user.ProgressAsync();
        user.Chaos.Start(node);
        await user.Chaos.UntilBackAsync(node);
    }

    private static async Task ReplaceAsync(Operator user, int node)
    {
        user.Cluster.Note($"node {node} is lost");
        await user.Chaos.KillAsync(node);
        await user.Chaos.FailoverAsync(node);
        user.StartNew(node);
        await user.SettleAsync();
        var told = (await user.AskAsync(1, "describe"))["nodes"]!.AsArray().Single(n => (int)n!["id"]! == node)!;
        user.Chaos.Require(
            (string?)told["address"] == $"127.0.0.1:{user.Cluster[node].Port}",
            $"node {node} at its new address",
            $"{told}"
        );
    }

    private static async Task DrainAndRemoveAsync(Operator user, int node)
    {
        await user.Load.WithSteadyTopicsAsync(async () =>
        {
            await DrainAsync(user, node, at: 2);
            await user.RunAsync(2, $"can-stop {node} --wait", "can be stopped");
            await user.Chaos.StopAsync(node);
            await user.RunAsync(5, $"remove {node} --yes", "was removed");
        });
        user.Cluster.Remove(node);
        await user.SettleAsync();
        var left = (await user.AskAsync(1, "describe"))["nodes"]!.AsArray().Select(n => (int)n!["id"]!).ToList();
        user.Chaos.Require(
            left.SequenceEqual(user.Cluster.Members),
            $"a cluster without node {node}",
            string.Join(',', left)
        );
    }

    // One of them is the controller. So nodes of each build get to lead the quorum and partitions, and to catch up.
    private static async Task KillEachAsync(Operator user)
    {
        foreach (var node in user.Cluster.Members.ToList())
        {
            await KillAndStartAsync(user, node);
            await user.SettleAsync();
        }
    }

    private static async Task RollAsync(Operator user, int node, string binary)
    {
        await user.RunAsync(1, $"can-stop {node} --wait", "can be stopped");
        await user.RestartAsync(node, binary);
        await user.Chaos.UntilBackAsync(node);
        await user.ProgressAsync();
    }

    private static async Task MoveToNewNodeAsync(Operator user, int from, int to)
    {
        user.StartNew(to);
        await user.SettleAsync();
        await user.Load.WithSteadyTopicsAsync(() => DrainAsync(user, from, at: to));
        await user.SettleAsync();
    }

    private static async Task DrainAsync(Operator user, int node, int at)
    {
        await user.RunAsync(at, $"drain {node} --yes", $"No replica is left on node {node}");
        await user.UntilReplicasAsync($"three copies on other nodes than {node}", nodes =>
            nodes.Length == 3 && !nodes.Contains(node)
        );
        var logs = Path.Combine(user.Cluster.DataOf(node), "topics");
        await user.Chaos.UntilAsync($"node {node} to keep no log but its canary", () =>
            Directory.GetDirectories(logs).FirstOrDefault(log => Path.GetFileName(log) != "@canary-0")
        );
    }

    private static async Task UnderLoadAsync(string binary, bool beginsAlone, Func<Operator, Task> steps)
    {
        var output = TestContext.Current.TestOutputHelper!;
        var options = new LoadOptions
        {
            IsCluster = true,
            BeginsAlone = beginsAlone,
            Binary = binary,
            Steps = async (load, chaos) =>
            {
                await using var clients = new RealClients(load, $"127.0.0.1:{load.Cluster![1].Port}");
                await clients.StartAsync();
                var user = new Operator(load, chaos, clients);
                await user.SettleAsync();
                await steps(user);
                await clients.VerifyAsync(chaos.UntilAsync);
                output.WriteLine(clients.Summary);
            },
            Duration = TimeSpan.Zero,
            Seed = Random.Shared.Next(1_000_000),
            SyncModes = ["commit"],
            Topics = 8,
            LastingTopics = 4,
            Producers = 4,
            Groups = 3,
            Readers = 2,
            RestMs = 150,
        };
        await using var load = new Load(options, _ => { });
        await load.RunAsync(TestContext.Current.CancellationToken);
        output.WriteLine(
            $"seed {options.Seed}\n{File.ReadAllText(Path.Combine(load.Folder, "faults.log"))}{Soak.Table(load)}"
        );
        Assert.True(
            load.Findings.Count == 0,
            $"seed {options.Seed}, evidence in {load.Folder}\n{string.Join('\n', load.Findings.Kept)}"
        );
        Assert.True(
            load.Tally is { Verified: > 1000, Compared: > 0, Commits: > 0, TransactionsVerified: > 0 },
            Soak.Table(load)
        );
    }
}
