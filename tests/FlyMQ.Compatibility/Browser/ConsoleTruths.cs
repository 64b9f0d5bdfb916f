using Confluent.Kafka;
using Confluent.Kafka.Admin;
using FlyMQ.Compatibility.Brokers;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace FlyMQ.Compatibility.Browser;

/// <summary>The console calls nothing fine that it does not know, and its forms say what they change.</summary>
[Trait("long", "console")]
public sealed class ConsoleTruths
{
    [Fact]
    public async Task What_is_unknown_is_not_shown_as_fine()
    {
        await using var broker = await ConsoleTab.StartBrokerAsync(
            ("authorization.enabled", "true"),
            ("authorization.super_users", "User:admin;User:ANONYMOUS")
        );
        using var kafka = new KafkaView(broker.Address);
        await kafka.CreateAsync("orders", partitions: 2);
        await kafka.ProduceAsync("orders", "one", "two", "three");
        Crash(broker.Address, "crasher");
        await using var tab = await ConsoleTab.OpenAsync(broker);

        await tab.GoToAsync("groups/crasher");
        await Expect(tab.Figure("Lag")).ToHaveTextAsync("3");
        await Expect(tab.Main.Locator(".finding").First).ToContainTextAsync("no members");
        await Expect(tab.Main).Not.ToContainTextAsync("keeps up");
        await tab.SaveAsync("group-never-committed");
        await tab.Button("Reset offsets").ClickAsync();
        await tab.Dialog.Locator("[name=to]").SelectOptionAsync("latest");
        await Expect(tab.Dialog).ToContainTextAsync("2 partitions will get a first offset.");
        await tab.SaveAsync("reset-first-offsets");
        await tab.SubmitDialogAsync();
        Assert.Equal(3, await kafka.CommittedAsync("crasher", "orders"));
        await tab.Button("Reset offsets").ClickAsync();
        await tab.Dialog.Locator("[name=to]").SelectOptionAsync("latest");
        await Expect(tab.Dialog).ToContainTextAsync("Nothing changes.");
        await Expect(tab.Dialog.Locator("[type=submit]")).ToBeDisabledAsync();
        await tab.Dialog.Locator("[name=to]").SelectOptionAsync("ago");
        await tab.Dialog.Locator("[name=ago]").FillAsync("2d");
        await Expect(tab.Dialog).ToContainTextAsync("The group will read 3 records again.");
        await tab.SubmitDialogAsync();
        Assert.Equal(0, await kafka.CommittedAsync("crasher", "orders"));

        await ExportWithoutNodeAsync(tab);
        await HangAsync(broker, tab);
        await HideTopicAsync(kafka, tab);
    }

    [Fact]
    public async Task Forms_take_units_and_say_what_they_change()
    {
        await using var broker = await ConsoleTab.StartBrokerAsync();
        using var kafka = new KafkaView(broker.Address);
        await using var tab = await ConsoleTab.OpenAsync(broker);

        await tab.FollowAsync("Topics");
        await tab.Button("Create topic").ClickAsync();
        await tab.Dialog.Locator("[name=name]").FillAsync("orders");
        await tab.Dialog.Locator("[name=configs]").FillAsync("segment.bytes=5MB");
        await tab.Dialog.Locator("[name=retention]").FillAsync("30");
        await tab.Page.Keyboard.PressAsync("Enter");
        await Expect(tab.Dialog.GetByRole(AriaRole.Alert)).ToContainTextAsync("Give the retention a unit");
        await tab.SaveAsync("create-topic");
        await tab.Dialog.Locator("[name=retention]").FillAsync("30d");
        await tab.Page.Keyboard.PressAsync("Enter");
        await Expect(tab.Dialog).ToHaveCountAsync(0);
        Assert.Equal("2592000000", await kafka.ConfigOfAsync("orders", "retention.ms"));
        Assert.Equal("5000000", await kafka.ConfigOfAsync("orders", "segment.bytes"));

        await tab.GoToAsync("topics/orders/configuration");
        await tab.Button("Edit retention.ms").ClickAsync();
        await tab.Dialog.GetByLabel("Value").FillAsync("2x");
        await tab.Page.Keyboard.PressAsync("Enter");
        await Expect(tab.Dialog.GetByRole(AriaRole.Alert)).ToContainTextAsync("or a time such as 2d");
        await tab.SaveAsync("config-refused");
        await tab.Dialog.GetByLabel("Value").FillAsync("30d");
        await tab.Page.Keyboard.PressAsync("Enter");
        await Expect(tab.Page.Locator(".toasts")).ToContainTextAsync("already. Nothing changes.");

        await PurgeAsync(kafka, tab);

        await tab.GoToAsync("access/quotas");
        await tab.SubmitAsync("Add quota", ("User", "anna"), ("Limit", "5MB"));
        await Expect(tab.Page.Locator(".toasts")).ToContainTextAsync("producer_byte_rate=5000000");

        await tab.GoToAsync("schemas");
        await tab.Main.GetByRole(AriaRole.Button, new() { Name = "settings" }).First.ClickAsync();
        await tab.Dialog.Locator("[name=validate]").SelectOptionAsync("false");
        await tab.SaveAsync("schema-settings");
        await tab.SubmitDialogAsync();
        await Expect(tab.Page.Locator(".toasts")).ToContainTextAsync("validate=false");
    }

    private static async Task PurgeAsync(KafkaView kafka, ConsoleTab tab)
    {
        await kafka.ProduceAsync(
            "orders",
            new[] { 9, 8, 7, 1, 0 }.Select(days => new Message<byte[], byte[]>
            {
                Value = [(byte)days],
                Timestamp = new Timestamp(DateTime.UtcNow.AddDays(-days)),
            })
        );
        (string Kind, string Text, string Preview, byte[] Left)[] purges =
        [
            ("offset", "1", "This deletes 1 record.", [8, 7, 1, 0]),
            ("ago", "2d", "This deletes 2 records.", [1, 0]),
            ("time", $"{DateTime.Now.AddHours(-12):yyyy-MM-ddTHH:mm}", "This deletes 1 record.", [0]),
        ];
        foreach (var (kind, text, preview, left) in purges)
        {
            await tab.Button("Purge").ClickAsync();
            await tab.Dialog.Locator("[name=before]").SelectOptionAsync(kind);
            await tab.Dialog.Locator($"[name={kind}]").FillAsync(text);
            await Expect(tab.Dialog).ToContainTextAsync(preview);
            await tab.Dialog.GetByLabel("to confirm").FillAsync("orders");
            await tab.SaveAsync($"purge-{kind}");
            await tab.SubmitDialogAsync();
            Assert.Equal(left, kafka.Read("orders").Select(record => record.Value[0]));
        }

        await tab.Button("Purge").ClickAsync();
        await tab.Dialog.Locator("[name=before]").SelectOptionAsync("offset");
        await tab.Dialog.Locator("[name=offset]").FillAsync("2");
        await Expect(tab.Dialog).ToContainTextAsync("Nothing changes.");
        await Expect(tab.Dialog.Locator("[type=submit]")).ToBeDisabledAsync();
    }

    /// <summary>The answers are those of a new cluster, of which node 3 is dead.</summary>
    private static async Task ExportWithoutNodeAsync(ConsoleTab tab)
    {
        const string Empty = """
            {"intact": true, "missing_nodes": [], "trails": [{"node": 1, "lines": 0, "last_hash": "00", "problem": null}]}
            """;
        await tab.Page.RouteAsync("**/audit/verify", route => route.FulfillAsync(new() { Body = Empty }));
        await tab.Page.RouteAsync("**/audit/export?*", route =>
            route.FulfillAsync(new() { Headers = [new("FlyMQ-Missing-Nodes", "3")], Body = "id\n" })
        );
        await tab.GoToAsync("audit");
        var export = await tab.Page.RunAndWaitForDownloadAsync(() => tab.Button("Export CSV").ClickAsync());

        Assert.Equal("audit-without-node-3.csv", export.SuggestedFilename);
        await Expect(tab.Main).ToContainTextAsync("The export lacks the events of node 3");
        await Expect(tab.Main).ToContainTextAsync("The trail has no lines yet.");
        await tab.SaveAsync("audit");
    }

    private static async Task HangAsync(BrokerProcess broker, ConsoleTab tab)
    {
        await tab.GoToAsync("overview");
        var fine = tab.Page.Locator(".badge.good:visible");
        await Expect(tab.Page.Locator(".page-head .badge.good")).ToBeVisibleAsync();
        // The charts come last. A page that has never loaded whole has no time to name.
        await Expect(tab.Main.Locator("canvas")).ToHaveCountAsync(4);
        broker.Hang();
        try
        {
            await Expect(tab.Page.Locator(".health-link")).ToContainTextAsync("No answer");
            await Expect(tab.Main).ToContainTextAsync("The page shows what it said at");
            await Expect(fine).ToHaveCountAsync(0);
            await tab.SaveAsync("hanging");
        }
        finally
        {
            broker.Wake();
        }

        await Expect(tab.Page.Locator(".page-head .badge.good")).ToBeVisibleAsync();
        await Expect(tab.Main).Not.ToContainTextAsync("The page shows what it said at");
    }

    private static async Task HideTopicAsync(KafkaView kafka, ConsoleTab tab)
    {
        await tab.GoToAsync("access");
        await tab.SubmitAsync(
            "Add user",
            ("Name", "anna"),
            ("Password", Secrets.Right),
            ("Password again", Secrets.Right)
        );
        await kafka.Admin.CreateAclsAsync([
            new()
            {
                Pattern = new()
                {
                    Type = ResourceType.Group,
                    Name = "crasher",
                    ResourcePatternType = ResourcePatternType.Literal,
                },
                Entry = new()
                {
                    Principal = "User:anna",
                    Host = "*",
                    Operation = AclOperation.Read,
                    PermissionType = AclPermissionType.Allow,
                },
            },
        ]);
        await tab.Page.GetByRole(AriaRole.Button, new() { Name = "Log out" }).ClickAsync();
        await tab.LogInAsync("anna", Secrets.Right);

        await tab.GoToAsync("groups");
        await Expect(tab.Rows("crasher")).ToContainTextAsync("Unknown");
        await tab.SaveAsync("groups-hidden");
        await tab.FollowAsync("crasher");
        await Expect(tab.Figure("Lag")).ToHaveTextAsync("Unknown");
        await Expect(tab.Main).ToContainTextAsync("No offsets that you may see");
        await Expect(tab.Main).Not.ToContainTextAsync("keeps up");
        await tab.SaveAsync("group-hidden");
    }

    private static void Crash(string bootstrap, string group)
    {
        var config = new ConsumerConfig
        {
            BootstrapServers = bootstrap,
            GroupId = group,
            EnableAutoCommit = false,
            AutoOffsetReset = AutoOffsetReset.Earliest,
        };
        using var consumer = new ConsumerBuilder<Ignore, Ignore>(config).Build();
        consumer.Subscribe("orders");
        Assert.NotNull(consumer.Consume(TimeSpan.FromMinutes(1)));
        consumer.Close();
    }
}
