using Deque.AxeCore.Playwright;
using FlyMQ.Compatibility.Cluster;
using FlyMQ.TestKit.Processes;
using static Microsoft.Playwright.Assertions;

namespace FlyMQ.Compatibility.Browser;

/// <summary>The cluster page moves replicas, and a Kafka client checks where they are.</summary>
[Trait("long", "console")]
public sealed class ConsoleMoves
{
    [Fact]
    public async Task A_cluster_is_balanced_and_a_node_is_drained_and_removed()
    {
        Programs.Require("chromium");
        await using var cluster = await ClusterProcesses.StartAsync(Balancing.Flags);
        await Balancing.FillFirstNodeAsync(cluster);
        await using var fourth = await Balancing.JoinAsync(cluster, 4);
        await using var tab = await ConsoleTab.OpenAsync(cluster[2]);
        await tab.FollowAsync("Cluster");
        await tab.Button("Can it stop?").First.ClickAsync();
        await Expect(tab.Dialog).ToContainTextAsync("only replica in sync of orders-0");
        await tab.Page.Keyboard.PressAsync("Escape");

        await StartSlowCopiesAsync(tab);
        await tab.SubmitAsync("Cancel moves");
        await cluster.UntilAsync("the full partition is back", Balancing.Topic, p =>
            p.PartitionId > 0 || p.Replicas is [1]
        );
        await StartSlowCopiesAsync(tab);
        await tab.SubmitAsync("Throttle", ("Throttle", ""));
        await cluster.UntilAsync("all have copies", Balancing.Topic, p =>
            p is { Replicas.Length: 3, InSyncReplicas.Length: 3 }
        );

        await Expect(tab.Button("Drain")).ToHaveCountAsync(4);
        await tab.Button("Drain").Last.ClickAsync();
        await tab.SubmitDialogAsync();
        await cluster.UntilAsync("the voters have all", Balancing.Topic, p =>
            p.Replicas.Order().SequenceEqual([1, 2, 3])
        );
        await Expect(tab.Button("Uncordon")).ToHaveCountAsync(1);
        await LookAsync(tab, "cordoned");
        await fourth.StopAsync();
        await tab.SubmitAsync("Remove");
        await Expect(tab.Figure("Nodes up")).ToContainTextAsync("of 3");
    }

    private static async Task StartSlowCopiesAsync(ConsoleTab tab)
    {
        await tab.Button("Balance").ClickAsync();
        await tab.Dialog.GetByLabel("at least 3 replicas").CheckAsync();
        await tab.Dialog.GetByLabel("Throttle").FillAsync("0.001");
        await Expect(tab.Dialog).Not.ToContainTextAsync("fewer than 3");
        await LookAsync(tab, "plan");
        await tab.SubmitDialogAsync();
        await Expect(tab.Main).ToContainTextAsync("into each node");
        await LookAsync(tab, "moves");
    }

    private static async Task LookAsync(ConsoleTab tab, string name)
    {
        if (Environment.GetEnvironmentVariable("CONSOLE_SCREENSHOTS") is { Length: > 0 } folder)
        {
            await tab.Page.ScreenshotAsync(
                new() { Path = Path.Combine(folder, $"cluster-{name}.png"), FullPage = true }
            );
        }

        Assert.Empty((await tab.Page.RunAxe()).Violations.Select(v => $"{v.Help}: {v.Nodes[0].Html}"));
    }
}
