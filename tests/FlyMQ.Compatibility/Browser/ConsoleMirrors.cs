using Deque.AxeCore.Playwright;
using FlyMQ.Compatibility.Audit;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.TestKit.Processes;
using static Microsoft.Playwright.Assertions;

namespace FlyMQ.Compatibility.Browser;

[Trait("long", "console")]
public sealed class ConsoleMirrors
{
    private const string Group = "<img src=x onerror=alert(1)>";

    [Fact]
    public async Task A_mirror_shows_its_lag_and_what_is_in_the_way_and_its_topics_have_a_mark()
    {
        await using var source = await ConsoleTab.StartBrokerAsync();
        await using var target = await ConsoleTab.StartBrokerAsync();
        using var there = new KafkaView(source.Address);
        await there.CreateAsync("orders", partitions: 3);
        await there.CreateAsync("payments");
        await there.ProduceAsync("orders", "first order", "second order");
        await there.CommitAsync(Group, "orders", 1);
        await MirrorAsync(target, $"create old --from {source.Address}");
        await using var tab = await ConsoleTab.OpenAsync(target);

        await tab.FollowAsync("Mirrors");
        await Expect(tab.Rows("old")).ToContainTextAsync("Copying");
        await LookAsync(tab, "list");
        await tab.FollowAsync("old");
        await Expect(tab.Figure("Records behind")).ToHaveTextAsync("0");
        await Expect(tab.Main).ToContainTextAsync(Group);
        await Expect(tab.Main).ToContainTextAsync("Also copiesschemas");
        await Expect(tab.Main).ToContainTextAsync("Users and their passwords");
        await LookAsync(tab, "copying");

        await there.Admin.DeleteTopicsAsync(["payments"]);
        await Expect(tab.Main.Locator(".notice.bad")).ToContainTextAsync("payments");
        await Expect(tab.Page.Locator(".page-head")).ToContainTextAsync("Failing");
        await Expect(tab.Rows("payments")).ToContainTextAsync("Failing");
        await Expect(tab.Rows("orders")).ToContainTextAsync("Copying");
        await Expect(tab.Figure("Records behind")).Not.ToHaveTextAsync("0");
        await LookAsync(tab, "failing");

        await tab.FollowAsync("orders");
        await Expect(tab.Main).ToContainTextAsync("second order");
        await Expect(tab.Main).ToContainTextAsync("Mirrored by old");
        await Expect(tab.Button("Produce")).ToHaveCountAsync(0);
        await LookAsync(tab, "topic");
        await MirrorAsync(target, "promote old --topic orders --force --yes");
        await tab.GoToAsync("topics");
        await Expect(tab.Rows("payments")).ToContainTextAsync("Mirrored by old");
        await Expect(tab.Rows("orders")).Not.ToContainTextAsync("Mirrored");
    }

    [Fact]
    public async Task A_mirror_is_paused_resumed_and_promoted_and_a_forced_promotion_warns_first()
    {
        await using var source = await ConsoleTab.StartBrokerAsync();
        await using var target = await ConsoleTab.StartBrokerAsync();
        using var there = new KafkaView(source.Address);
        await there.CreateAsync("orders");
        await there.CreateAsync("payments");
        await there.ProduceAsync("orders", "first order");
        await MirrorAsync(target, $"create old --from {source.Address}");
        await using var tab = await ConsoleTab.OpenAsync(target);
        await tab.GoToAsync("mirrors/old");
        var (head, submit) = (tab.Page.Locator(".page-head"), tab.Dialog.Locator("[type=submit]"));
        await Expect(tab.Rows("payments")).ToContainTextAsync("Copying");

        await tab.Button("Pause").ClickAsync();
        await Expect(tab.Rows("orders")).ToContainTextAsync("Paused");
        await there.ProduceAsync("orders", "order of the pause");
        await tab.Button("Promote").ClickAsync();
        await Expect(tab.Dialog).ToContainTextAsync("Resume it first");
        await Expect(submit).ToBeDisabledAsync();
        await tab.Page.Keyboard.PressAsync("Escape");
        await tab.Button("Resume").ClickAsync();
        await Expect(head).ToContainTextAsync("Copying");

        await tab.Button("Promote").ClickAsync();
        await tab.Dialog.Locator("select").SelectOptionAsync("orders");
        await Expect(submit).ToBeEnabledAsync();
        await tab.Dialog.GetByText("What stays behind").ClickAsync();
        await Expect(tab.Dialog.GetByText("Users and their passwords")).ToBeVisibleAsync();
        await tab.Dialog.GetByLabel("to confirm").FillAsync("old");
        await LookAsync(tab, "promote");
        await tab.SubmitDialogAsync();
        await Expect(tab.Rows("orders")).ToHaveCountAsync(0);

        await there.Admin.DeleteTopicsAsync(["payments"]);
        await Expect(tab.Rows("payments")).ToContainTextAsync("Failing");
        await tab.Button("Promote").ClickAsync();
        await tab.Dialog.GetByLabel("Force").CheckAsync();
        await Expect(submit).ToBeEnabledAsync();
        await Expect(tab.Dialog.Locator(".notice.warn")).ToContainTextAsync("payments");
        await Expect(head).ToContainTextAsync("Failing");
        await tab.Dialog.GetByLabel("to confirm").FillAsync("old");
        await LookAsync(tab, "force");
        await submit.ClickAsync();
        await Expect(tab.Page.Locator("dialog.drawer")).ToContainTextAsync("payments");
        await Expect(head).ToContainTextAsync("Promoted");
        await LookAsync(tab, "promoted");
        await tab.Page.Keyboard.PressAsync("Escape");
        await Expect(tab.Button("Promote")).ToHaveCountAsync(0);

        await tab.GoToAsync("topics/orders");
        await Expect(tab.Main).ToContainTextAsync("order of the pause");
        await Expect(tab.Button("Produce")).ToHaveCountAsync(1);
    }

    private static async Task MirrorAsync(BrokerProcess broker, string line) =>
        (
            await ProgramRun.OfAsync(
                Path.Combine(FlyMQCli.Folder, "flymq-cli"),
                [
                    "--url",
                    $"http://127.0.0.1:{broker.AdminPort}",
                    "--password",
                    Secrets.Right,
                    "mirror",
                    .. line.Split(' '),
                ]
            )
        ).Succeeded();

    private static async Task LookAsync(ConsoleTab tab, string name)
    {
        await tab.SaveAsync($"mirror-{name}");
        Assert.Empty((await tab.Page.RunAxe()).Violations.Select(v => $"{v.Help}: {v.Nodes[0].Html}"));
    }
}
