using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using FlyMQ.Compatibility.Audit;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Browser;
using FlyMQ.Compatibility.Scenarios;
using FlyMQ.TestKit.Processes;
using static Microsoft.Playwright.Assertions;

namespace FlyMQ.Compatibility.Cluster;

/// <summary>Two of three nodes die at once. They led nine of ten partitions, and the metadata still says so.</summary>
public sealed class StatusWithoutQuorum
{
    private const string Topic = "orders";

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);

    [Fact]
    [Trait("long", "cluster")]
    public async Task The_cli_and_the_api_say_what_is_known_and_what_is_not()
    {
        await using var cluster = await StartAsync();
        Assert.Contains("Offline 0\n", await CliAsync(cluster, "cluster status"), StringComparison.Ordinal);

        await LoseQuorumAsync(cluster);

        var status = await CliAsync(cluster, "cluster status");
        Assert.Contains(
            "Offline not known without a controller (last 0, and 9 more with a leader that does not answer)\n",
            status,
            StringComparison.Ordinal
        );
        Assert.Contains(
            "Under-replicated not known without a controller (last 0, and 10 more with a replica that does not answer)\n",
            status,
            StringComparison.Ordinal
        );
        Assert.Contains("leaders_down 9 of 10 partitions have a leader", status, StringComparison.Ordinal);
        Assert.Contains(
            $"{Topic} 10 3 - - 0 to 10 0 to 9\n",
            await CliAsync(cluster, "topics list"),
            StringComparison.Ordinal
        );
        var json = JsonNode.Parse(await CliAsync(cluster, "cluster status --output json"))!;
        string[] fields =
        [
            "offline_partitions",
            "under_replicated_partitions",
            "partitions_with_leader_down",
            "partitions_with_replica_down",
        ];
        Assert.Equal([0, 0, 9, 10], fields.Select(field => (int)json[field]!));
    }

    [Fact]
    [Trait("long", "console")]
    public async Task The_console_says_what_is_known_and_what_is_not()
    {
        Programs.Require("chromium");
        await using var cluster = await StartAsync();
        await using var tab = await ConsoleTab.OpenAsync(cluster[1]);
        await tab.FollowAsync("Cluster");
        await Expect(tab.Figure("Offline")).ToHaveTextAsync("0");

        await LoseQuorumAsync(cluster);

        await Expect(tab.Figure("Offline")).ToHaveTextAsync("Not known");
        await Expect(tab.Figure("Under-replicated")).ToHaveTextAsync("Not known");
        await Expect(tab.Main).ToContainTextAsync("last 0, and 9 with a leader that does not answer");
        await tab.FollowAsync("Topics");
        await Expect(tab.Rows(Topic)).ToContainTextAsync("9 with leader down");
    }

    private static async Task<ClusterProcesses> StartAsync()
    {
        var cluster = await ClusterProcesses.StartAsync(Balancing.Flags);
        try
        {
            var replicas = Enumerable
                .Range(0, 10)
                .ToDictionary(p => p, List<int> (p) => p == 0 ? [1, 2, 3] : [2 + (p % 2), 3 - (p % 2), 1]);
            await cluster.Admin.CreateTopicsAsync([
                new()
                {
                    Name = Topic,
                    NumPartitions = 10,
                    ReplicasAssignments = replicas,
                },
            ]);
            await cluster.UntilAsync("preferred replicas lead", Topic, p =>
                p.InSyncReplicas.Length == 3 && p.Leader == p.Replicas[0]
            );
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    private static async Task LoseQuorumAsync(ClusterProcesses cluster)
    {
        await Task.WhenAll(cluster[2].KillAsync(), cluster[3].KillAsync());
        await Until.TrueAsync(
            "node 1 knows no controller",
            async () =>
                (await CliAsync(cluster, "cluster status")).Contains("Controller -\n", StringComparison.Ordinal),
            Patience
        );
    }

    /// <returns>The output, with one space between two columns.</returns>
    private static async Task<string> CliAsync(ClusterProcesses cluster, string line)
    {
        var run = await ProgramRun.OfAsync(
            Path.Combine(FlyMQCli.Folder, "flymq-cli"),
            ["--url", $"http://127.0.0.1:{cluster[1].AdminPort}", "--password", Secrets.Right, .. line.Split(' ')],
            limit: Patience
        );
        return Regex.Replace(run.Output, " +", " ");
    }
}
