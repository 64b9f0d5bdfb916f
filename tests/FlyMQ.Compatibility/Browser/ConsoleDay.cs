using System.Text;
using FlyMQ.Compatibility.Cluster;
using FlyMQ.TestKit.Processes;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace FlyMQ.Compatibility.Browser;

/// <summary>An operator's main tasks, from the login on.</summary>
public sealed class ConsoleDay
{
    private const string Markup = "<img src=x onerror=alert(1)>";

    [Fact]
    public async Task An_operator_creates_a_topic_finds_a_record_and_resets_a_group_that_falls_behind()
    {
        const string group = $"../billing {Markup}";
        await using var broker = await ConsoleTab.StartBrokerAsync();
        using var kafka = new KafkaView(broker.Address);
        await using var tab = await ConsoleTab.OpenAsync(broker);

        await tab.SubmitAsync("Create topic", ("Name", "orders"), ("Partitions", "1"));
        await tab.SubmitAsync(
            "Produce",
            ("Key", "anna"),
            ("Value", Markup),
            ("Header name", "source"),
            ("Header value", "web")
        );
        var record = Assert.Single(kafka.Read("orders"));
        byte[][] parts = [record.Key, record.Value, record.Headers.GetLastBytes("source")];
        Assert.Equal(["anna", Markup, "web"], parts.Select(Encoding.UTF8.GetString));

        await kafka.ProduceAsync("orders", Enumerable.Range(1, 199).Select(i => $"order {i}"));
        await tab.Main.GetByLabel("Value", new() { Exact = true }).FillAsync("onerror");
        await tab.Button("Search").ClickAsync();
        await Expect(tab.Main).ToContainTextAsync("1 found in 200 records");
        await tab.Rows("anna").ClickAsync();
        await Expect(tab.Dialog.Locator("pre")).ToHaveTextAsync(["anna", Markup]);
        await tab.Page.Keyboard.PressAsync("Escape");

        await kafka.CommitAsync(group, "orders", 150);
        await tab.Main.GetByRole(AriaRole.Link, new() { Name = "Groups" }).ClickAsync();
        await tab.FollowAsync(group);
        await Expect(tab.Figure("Lag")).ToHaveTextAsync("50");
        await kafka.ProduceAsync("orders", "one", "more", "order");
        await Expect(tab.Figure("Lag")).ToHaveTextAsync("53");

        await tab.Button("Reset offsets").ClickAsync();
        await Expect(tab.Dialog).ToContainTextAsync("The group will read 150 records again.");
        Assert.Equal(150, await kafka.CommittedAsync(group, "orders"));
        await tab.SubmitDialogAsync();
        Assert.Equal(0, await kafka.CommittedAsync(group, "orders"));

        await tab.FollowAsync("Audit trail");
        await Expect(tab.Main).ToContainTextAsync("The chain is intact.");
        await tab.Rows("group.reset").ClickAsync();
        await Expect(tab.Dialog).ToContainTextAsync($"Group:{group}");
        await Expect(tab.Dialog.Locator("td")).ToHaveTextAsync(["orders-0", "150", "0"]);
        await Expect(tab.Main.Locator("img")).ToHaveCountAsync(0);
    }

    [Fact]
    [Trait("long", "console")]
    public async Task A_killed_node_is_shown_until_it_is_back()
    {
        Programs.Require("chromium");
        await using var cluster = await ClusterProcesses.StartAsync(ConsoleTab.Flags);
        await cluster.CreateTopicAsync("orders", 3);
        await using var tab = await ConsoleTab.OpenAsync(cluster[1]);
        await tab.FollowAsync("Cluster");
        await Expect(tab.Figure("Nodes up")).ToHaveTextAsync("3of 3");

        await cluster[3].KillAsync();
        await Expect(tab.Main.Locator(".card:has(h2:text-is('Node 3'))")).ToContainTextAsync("Down");
        await Expect(tab.Figure("Nodes up")).ToHaveTextAsync("2of 3");
        await Expect(tab.Main.Locator(".notice")).ToContainTextAsync("Node 3");
        await tab.GoToAsync("topics/orders/partitions");
        await Expect(tab.Rows("3 out of sync")).ToHaveCountAsync(3);
        await cluster.UntilAsync("librdkafka agrees", "orders", partition => !partition.InSyncReplicas.Contains(3));

        await cluster[3].StartAgainAsync();
        await Expect(tab.Rows("out of sync")).ToHaveCountAsync(0);
        await tab.FollowAsync("Cluster");
        await Expect(tab.Figure("Nodes up")).ToHaveTextAsync("3of 3");
    }
}
