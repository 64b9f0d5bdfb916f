using Confluent.Kafka.Admin;
using FlyMQ.Compatibility.Brokers;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace FlyMQ.Compatibility.Browser;

/// <summary>Each change that the console offers, checked with a Kafka client.</summary>
[Trait("long", "console")]
public sealed class ConsoleChanges
{
    [Fact]
    public async Task A_key_is_placed_by_either_hash_and_one_that_lives_elsewhere_is_warned_of()
    {
        // Of seven partitions, crc32 gives anna this one, and murmur2 another.
        const int Home = 5;
        await using var broker = await ConsoleTab.StartBrokerAsync();
        using var kafka = new KafkaView(broker.Address);
        await kafka.Admin.CreateTopicsAsync([
            new()
            {
                Name = "balances",
                NumPartitions = 7,
                Configs = new() { ["cleanup.policy"] = "compact" },
            },
        ]);
        await using var tab = await ConsoleTab.OpenAsync(broker);
        await tab.GoToAsync("topics/balances/records");

        await tab.Button("Produce").First.ClickAsync();
        await tab.Dialog.GetByLabel("Key", new() { Exact = true }).FillAsync("anna");
        await tab.Dialog.Locator("[name=partition]").SelectOptionAsync("crc32");
        await tab.SaveAsync("produce-partitioner");
        await tab.SubmitDialogAsync();
        Assert.Equal("anna"u8.ToArray(), Assert.Single(kafka.Read("balances", Home)).Key);

        await tab.Button("Produce").First.ClickAsync();
        await tab.Dialog.GetByLabel("Key", new() { Exact = true }).FillAsync("anna");
        await tab.Dialog.Locator("[type=submit]").ClickAsync();
        await Expect(tab.Dialog.Locator(".notice")).ToContainTextAsync($"has a record in partition {Home}");
        await tab.SaveAsync("produce-key-elsewhere");
        Assert.Equal([Home], PartitionsWithRecords());

        await tab.Dialog.Locator("[type=submit]").ClickAsync();
        await Expect(tab.Rows("anna")).ToHaveCountAsync(2);
        Assert.NotEqual([Home], PartitionsWithRecords());

        int[] PartitionsWithRecords() => [.. Enumerable.Range(0, 7).Where(p => kafka.Read("balances", p).Count > 0)];
    }

    [Fact]
    public async Task A_topic_is_configured_grown_purged_and_deleted_and_so_is_its_group()
    {
        await using var broker = await ConsoleTab.StartBrokerAsync();
        using var kafka = new KafkaView(broker.Address);
        await kafka.CreateAsync("orders");
        await kafka.ProduceAsync("orders", "one", "two");
        await kafka.CommitAsync("billing", "orders", 1);
        await using var tab = await ConsoleTab.OpenAsync(broker);

        await tab.FollowAsync("Topics");
        await tab.Button("Create topic").ClickAsync();
        await tab.Dialog.GetByLabel("Name").FillAsync("orders");
        await tab.Page.Keyboard.PressAsync("Enter");
        await Expect(tab.Dialog.GetByRole(AriaRole.Alert)).ToContainTextAsync("exists");
        await tab.Page.Keyboard.PressAsync("Escape");

        await tab.Page.Keyboard.PressAsync("Control+k");
        await tab.Page.Keyboard.TypeAsync("bill");
        await tab.Page.Keyboard.PressAsync("Enter");
        await Expect(tab.Figure("Lag")).ToHaveTextAsync("1");
        await tab.SubmitAsync("Delete");
        Assert.Empty((await kafka.Admin.ListConsumerGroupsAsync()).Valid);

        await tab.GoToAsync("topics/orders/configuration");
        await tab.SubmitAsync("Edit retention.ms", ("Value", "7200000"));
        Assert.Equal("7200000", await kafka.ConfigOfAsync("orders", "retention.ms"));
        await Expect(tab.Rows().First).ToContainTextAsync("2 h");

        await tab.FollowAsync("Partitions");
        await tab.SubmitAsync("Add partitions", ("Partitions afterwards", "60"));
        Assert.Equal(60, kafka.PartitionsOf("orders"));
        await tab.Button("Next").ClickAsync();
        await Expect(tab.Rows().Locator("td:first-child"))
            .ToHaveTextAsync(Enumerable.Range(50, 10).Select(i => $"{i}"));

        await tab.SubmitAsync("Purge", ("to confirm", "orders"));
        Assert.Empty(kafka.Read("orders"));
        await tab.SubmitAsync("Delete", ("to confirm", "orders"));
        Assert.Null(kafka.PartitionsOf("orders"));
        await Expect(tab.Main).ToContainTextAsync("No topics yet");

        await tab.GoToAsync("audit?type=topic.delete");
        var export = await tab.Page.RunAndWaitForDownloadAsync(() => tab.Button("Export CSV").ClickAsync());
        var line = Assert.Single((await File.ReadAllLinesAsync(await export.PathAsync())).Skip(1));
        Assert.Contains("Topic:orders", line, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_new_user_is_offered_only_what_its_rules_allow_until_it_is_deleted()
    {
        await using var broker = await ConsoleTab.StartBrokerAsync(
            ("authorization.enabled", "true"),
            ("authorization.super_users", "User:admin;User:ANONYMOUS")
        );
        using var kafka = new KafkaView(broker.Address);
        await kafka.CreateAsync("orders");
        await kafka.CreateAsync("salaries");
        await kafka.ProduceAsync("orders", "one");
        await using var tab = await ConsoleTab.OpenAsync(broker);

        await tab.FollowAsync("Access");
        await tab.SubmitAsync(
            "Add user",
            ("Name", "anna"),
            ("Password", Secrets.Right),
            ("Password again", Secrets.Right)
        );
        var anna = Assert.Single(
            (await kafka.Admin.DescribeUserScramCredentialsAsync(["anna"])).UserScramCredentialsDescriptions
        );
        Assert.Equal(2, anna.ScramCredentialInfos.Count);

        await tab.FollowAsync("Rules (ACLs)");
        await tab.Button("Add rules").ClickAsync();
        await tab.Dialog.Locator("[name=user]").FillAsync("anna");
        await tab.Dialog.Locator("[name=resource_name]").FillAsync("orders");
        await tab.Dialog.GetByLabel("Read").CheckAsync();
        await tab.Dialog.GetByLabel("Write", new() { Exact = true }).CheckAsync();
        await tab.SubmitDialogAsync();
        await tab.Rows("Write").GetByRole(AriaRole.Button).ClickAsync();
        await tab.SubmitDialogAsync();
        var rule = Assert.Single((await kafka.Admin.DescribeAclsAsync(RulesOf("User:anna"))).AclBindings);
        Assert.Equal(("orders", AclOperation.Read), (rule.Pattern.Name, rule.Entry.Operation));

        await tab.Page.GetByRole(AriaRole.Button, new() { Name = "Log out" }).ClickAsync();
        await tab.LogInAsync("anna", Secrets.Right);
        await tab.FollowAsync("Topics");
        await Expect(tab.Page.Locator(".menu a")).ToHaveTextAsync(["Topics", "Groups", "Schemas"]);
        await Expect(tab.Rows().GetByRole(AriaRole.Link)).ToHaveTextAsync(["orders"]);
        // The buttons in headings only sort.
        await Expect(tab.Main.Locator("button:not(th *)")).ToHaveCountAsync(0);
        await tab.FollowAsync("orders");
        await Expect(tab.Rows("one")).ToHaveCountAsync(1);
        await Expect(tab.Main.Locator(".page-head button")).ToHaveCountAsync(0);

        await kafka.Admin.AlterUserScramCredentialsAsync([
            new UserScramCredentialDeletion { User = "anna", Mechanism = ScramMechanism.ScramSha256 },
        ]);
        await Expect(tab.Main).ToContainTextAsync("Your session has ended.");
        await tab.LogInAsync("admin", Secrets.Right);
        await tab.FollowAsync("Access");
        await tab.SubmitAsync("Delete anna");
        var users = await kafka.Admin.DescribeUserScramCredentialsAsync([]);
        Assert.Equal(["admin"], users.UserScramCredentialsDescriptions.Select(user => user.User));
    }

    private static AclBindingFilter RulesOf(string principal) =>
        new()
        {
            PatternFilter = new() { Type = ResourceType.Any, ResourcePatternType = ResourcePatternType.Any },
            EntryFilter = new()
            {
                Principal = principal,
                Operation = AclOperation.Any,
                PermissionType = AclPermissionType.Any,
            },
        };
}
