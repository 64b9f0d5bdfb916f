using Confluent.Kafka;
using FlyMQ.Admin.Contracts;
using FlyMQ.Server.Tests.Admin.Routes;

namespace FlyMQ.Server.Tests.Admin.Mirrors;

/// <summary>What the source's rules, users and quotas mean at a copy.</summary>
[Trait("long", "mirrors")]
public sealed class MirroredRightsTests : IAsyncLifetime
{
    private static readonly AclInfo Write = new("User:anna", "Topic", "shop.", "Write", "Prefixed"),
        Join = new("User:anna", "Group", "shop.", "Read", "Prefixed"),
        Transact = new("User:anna", "TransactionalId", "shop.", "Write", "Prefixed"),
        Read = new("User:anna", "Topic", "shop.orders", "Read");

    private static readonly string[] Work =
    [
        "Write Topic shop.orders",
        "Read Group shop.new",
        "Write TransactionalId shop.new",
    ];

    private TwoBrokers _both = null!;

    private Site Source => _both.Source;

    private Site Copy => _both.Copy;

    public async ValueTask InitializeAsync()
    {
        _both = await TwoBrokers.StartAsync(mayRead: false, ("transactions.topic_num_partitions", "1"));
        await Source.CreateAsync("shop.orders", 1);
    }

    public ValueTask DisposeAsync() => _both.DisposeAsync();

    [Fact]
    public async Task Patterns_that_are_too_many_by_name_cover_no_new_topic_here_and_hold_for_a_promoted_one()
    {
        await Copy.StopAsync();
        Copy.Change = options => options with { MemoryBytes = 512 << 20 };
        await Copy.StartAsync();
        await Task.WhenAll(Enumerable.Range(0, 20).Select(number => Source.CreateAsync($"shop.{number}", 1)));
        await Source.AllowAsync([
            Write,
            .. Enumerable.Range(0, 200).Select(n => Write with { Principal = $"User:a{n}" }),
        ]);
        await Copy.MirrorAsync(Source);
        await Source.StopAsync();

        await Copy.CreateAsync("shop.own", 1);
        Assert.Empty(await Copy.AllowedAsync("Write Topic shop.own"));

        await _both.PromoteAsync(new PromoteMirror(["shop.orders"], Force: true));
        Assert.Equal(
            ["Write Topic shop.orders"],
            await Copy.AllowedAsync("Write Topic shop.own", "Write Topic shop.orders")
        );
    }

    [Fact]
    public async Task Users_follow_and_leave_those_of_the_copy_alone()
    {
        foreach (var user in new[] { "anna", "ben", "carl", "dora", "emil" })
        {
            await SetAsync(Source, user, "first");
        }

        await SetAsync(Copy, "carl", "own");
        await Copy.MirrorAsync(Source, users: true);
        Assert.True(await Copy.LogsInAsync("ben", "first"));
        await SetAsync(Copy, "dora", "own");
        await Copy.Api.ChangeAsync("DELETE users/emil");
        await Source.Api.ChangeAsync("DELETE users/ben");
        foreach (var user in new[] { "anna", "carl", "dora", "emil" })
        {
            await SetAsync(Source, user, "second");
        }

        await Copy.RoundAsync(Source);
        var status = await _both.UntilAsync(s => s.Notes.Count(note => note.Reason == "user_differs") == 3);
        await Source.StopAsync();
        await _both.PromoteAsync(new PromoteMirror(Force: true));
        await Copy.StopAsync();
        await Copy.StartAsync();

        Assert.Empty(status.Problems);
        Assert.Equal(
            ["admin", "anna", "carl", "dora", "mirror"],
            (await Copy.Api.ListAsync<UserInfo>("users")).Select(user => user.Name)
        );
        Assert.True(await Copy.LogsInAsync("anna", "second"));
        Assert.True(await Copy.LogsInAsync("carl", "own"));
        Assert.True(await Copy.LogsInAsync("dora", "own"));
        Assert.False(await Copy.LogsInAsync("anna", "first"));
    }

    [Fact]
    public async Task Failing_back_takes_the_revocations_and_passwords_of_the_second_site_and_keeps_those_of_the_first()
    {
        foreach (var user in new[] { "anna", "ben", "carl", "dora" })
        {
            await SetAsync(Source, user, "first");
        }

        await Source.AllowAsync(Write, Read, Join, Transact);
        await Source.SetQuotaAsync("anna", 100);
        await Copy.MirrorAsync(Source, users: true);
        await _both.PromoteAsync(new PromoteMirror(Force: true));
        await Copy.Api.ChangeAsync("DELETE mirrors/old");
        await Copy.Api.AskAsync<AclChange>("DELETE acls?principal=User:anna&operation=Write");
        await Copy.Api.ChangeAsync("DELETE users/ben");
        await Copy.SetQuotaAsync("anna", 200);
        await SetAsync(Copy, "anna", "second");
        await SetAsync(Copy, "carl", "second");
        await Copy.StopAsync();
        await Copy.StartAsync();
        await SetAsync(Source, "carl", "own");
        await SetAsync(Source, "emil", "own");
        await Source.AllowAsync(Read with { Operation = "Delete" });
        await Source.Api.ChangeAsync("DELETE topics/shop.orders");

        var plan = await Source.MirrorAsync(Copy, users: true);
        await Copy.Api.ChangeAsync("DELETE users/dora");
        await TwoBrokers.PromoteAsync(Source.Api, new PromoteMirror(QuietSeconds: 0));

        string[] allowed = ["Read Group shop.new", "Read Topic shop.orders", "Delete Topic shop.orders"];
        Assert.Equal(allowed, await Source.AllowedAsync([.. Work, .. allowed[1..]]));
        Assert.Equal(
            ["admin", "anna", "carl", "emil", "mirror"],
            (await Source.Api.ListAsync<UserInfo>("users")).Select(user => user.Name)
        );
        Assert.True(await Source.LogsInAsync("anna", "second"));
        Assert.True(await Source.LogsInAsync("carl", "own"));
        Assert.Equal(200, await Source.QuotaAsync("anna"));
        Assert.EndsWith(
            "revoked rules (2), new passwords (1), deleted users (1).",
            plan.Notes.Single(note => note.Reason == "failing_back").Summary
        );
    }

    [Fact]
    public async Task Failing_back_gives_an_application_the_transactional_id_that_it_has_left_at_the_first_site()
    {
        await Source.AllowAsync(Write, Join, Transact);
        using (var producer = Source.Kafka.Producer(new ProducerConfig { TransactionalId = "shop.till" }))
        {
            producer.InitTransactions(Kafka.Patience);
        }

        await Copy.MirrorAsync(Source);
        await _both.PromoteAsync(new PromoteMirror(Force: true));
        await Source.Api.AskAsync<AclChange>("DELETE acls?principal=User:anna");
        await Source.Api.ChangeAsync("DELETE topics/shop.orders");

        await Source.MirrorAsync(Copy);
        await TwoBrokers.PromoteAsync(Source.Api, new PromoteMirror(QuietSeconds: 0));

        Assert.Equal(Work, await Source.AllowedAsync(Work));
    }

    [Fact]
    public async Task The_end_of_a_chain_gets_the_rules_that_wait_in_its_middle_and_the_beginning_does_not()
    {
        await using var end = new Site();
        await end.StartAsync(("transactions.topic_num_partitions", "1"));
        await Source.AllowAsync(
            Write,
            Join,
            Transact,
            Write with
            {
                Operation = "Delete",
            },
            Read with
            {
                ResourceName = "*",
            },
            Transact with
            {
                ResourceName = "till.",
            },
            Transact with
            {
                ResourceName = "revoked.",
            }
        );
        await Copy.CreateAsync("own", 1);
        await Copy.AllowAsync(new AclInfo("User:ben", "TransactionalId", "till.own", "Write"));
        await Copy.MirrorAsync(Source);
        await Copy.Api.AskAsync<AclChange>("DELETE acls?operation=Delete");
        await end.MirrorAsync(Copy);
        var back = await Source.MirrorAsync(Copy, "own");
        Assert.Equal((await Copy.Api.ListAsync<AclInfo>("acls")).Count, back.Acls);
        await Source.Api.AskAsync<AclChange>("DELETE acls?resource_name=revoked.&pattern_type=Prefixed");
        await end.RoundAsync(Source);
        await Source.StopAsync();
        await Copy.StopAsync();

        await TwoBrokers.PromoteAsync(end.Api, new PromoteMirror(Force: true));

        string[] allowed = [.. Work, "Write Topic shop.new", "Read Topic shop.orders"];
        string[] refused =
        [
            "Delete Topic shop.orders",
            "Read Topic own",
            "Write TransactionalId till.own",
            "Write TransactionalId revoked.1",
        ];
        Assert.Equal(allowed, await end.AllowedAsync([.. allowed, .. refused]));
    }

    [Fact]
    public async Task Only_who_may_alter_the_source_gets_its_verifiers()
    {
        await Source.AllowAsync(
            new("User:mirror", "Topic", "*", "All"),
            new("User:mirror", "Cluster", "kafka-cluster", "Describe")
        );
        await Copy.Api.AskAsync<MirrorPlan>("POST mirrors", new CreateMirror("old", _both.Login, Groups: ""));

        await Copy.Api.ChangeAsync("PATCH mirrors/old", """{"users": true}""");

        await _both.UntilAsync(status => status.Problems.Any(p => p.Summary.Contains("needs Alter on the cluster")));
        Assert.Equal(["admin"], (await Copy.Api.ListAsync<UserInfo>("users")).Select(user => user.Name));
    }

    [Fact]
    public async Task An_application_fails_over_and_back_and_its_rights_follow_again()
    {
        await SetAsync(Source, "anna", "first");
        await Source.AllowAsync(Write, Join, Transact, Read);
        await Copy.MirrorAsync(Source, users: true);
        await Source.StopAsync();
        await _both.PromoteAsync(new PromoteMirror(Force: true));
        await Copy.Api.ChangeAsync("DELETE mirrors/old");
        string[] all = [.. Work, "Write Topic shop.new", "Read Topic shop.orders"];
        Assert.Equal(all, await Copy.AllowedAsync(all));

        await Source.StartAsync();
        await Source.Api.ChangeAsync("DELETE topics/shop.orders");
        await Source.MirrorAsync(Copy, users: true);
        await SetAsync(Copy, "anna", "second");
        await TwoBrokers.PromoteAsync(Source.Api, new PromoteMirror(QuietSeconds: 0));
        Assert.Equal(all, await Source.AllowedAsync(all));
        Assert.True(await Source.LogsInAsync("anna", "second"));

        await Source.Api.AskAsync<AclChange>("DELETE acls?resource_type=Topic&operation=Read");
        await Copy.Api.ChangeAsync("DELETE topics/shop.orders");
        await Copy.MirrorAsync(Source, users: true);
        await SetAsync(Source, "anna", "third");
        await Copy.RoundAsync(Source);
        Assert.Equal(Work, await Copy.AllowedAsync(all));
        Assert.True(await Copy.LogsInAsync("anna", "third"));
    }

    [Fact]
    public async Task The_next_mirror_revokes_what_a_promoted_one_has_left()
    {
        await Source.AllowAsync(Write, Join, Transact);
        await Copy.MirrorAsync(Source);
        await _both.PromoteAsync(new PromoteMirror(QuietSeconds: 0));
        await Copy.Api.ChangeAsync("DELETE mirrors/old");
        await Source.Api.AskAsync<AclChange>("DELETE acls?principal=User:anna");

        // As long as the application's topic is here, it needs its rules.
        await Source.CreateAsync("other", 1);
        await Copy.MirrorAsync(Source, "other");
        Assert.Equal(Work, await Copy.AllowedAsync(Work));
        await Copy.Api.ChangeAsync("DELETE topics/shop.orders");
        await Copy.RoundAsync(Source);
        await Copy.RoundAsync(Source);

        Assert.Empty(await Copy.Api.ListAsync<AclInfo>("acls"));
    }

    [Fact]
    public async Task The_way_back_takes_the_rules_along_but_for_one_that_was_created_here()
    {
        var adopted = new AclInfo("User:anna", "Group", "billing", "Read");
        await Source.AllowAsync(Write, Join, Read, adopted, adopted with { ResourceName = "audit" });
        await Copy.MirrorAsync(Source);
        await Copy.AllowAsync(adopted);

        await Copy.Api.ChangeAsync("DELETE topics/shop.orders");
        await Copy.Api.ChangeAsync("DELETE mirrors/old");

        Assert.Equal([adopted], await Copy.Api.ListAsync<AclInfo>("acls"));
    }

    [Fact]
    public async Task Rules_cover_no_topic_group_or_transactional_id_of_the_copy()
    {
        await Source.Kafka.CommitAsync("shop.billing", "shop.orders", 0);
        await Source.AllowAsync(
            Write,
            Join,
            Transact,
            Join with
            {
                ResourceName = "*",
                PatternType = "Literal",
                Operation = "Delete",
            },
            Transact with
            {
                ResourceName = "till.",
            }
        );
        await Copy.MirrorAsync(Source);
        await _both.CommittedAsync("shop.billing", 0);
        await Copy.RoundAsync(Source);
        await Source.StopAsync();
        await Copy.CreateAsync("shop.own", 1);
        await Copy.Kafka.CommitAsync("own", "shop.own", 0);
        using (var producer = Copy.Kafka.Producer(new ProducerConfig { TransactionalId = "till.own" }))
        {
            producer.InitTransactions(Kafka.Patience);
        }

        string[] own = ["Write Topic shop.own", "Delete Group own", "Write TransactionalId till.own"],
            mirrored = ["Write Topic shop.orders", "Read Group shop.billing", "Delete Group shop.billing"];
        Assert.Equal(mirrored, await Copy.AllowedAsync([.. own, .. mirrored]));
        var warnings = await _both.PromoteAsync(new PromoteMirror(Force: true));

        Assert.Equal([.. mirrored, .. Work], (await Copy.AllowedAsync([.. own, .. mirrored, .. Work])).ToList());
        Assert.Contains(warnings, warning => warning.Reason == "acls_narrowed");
    }

    [Fact]
    public async Task A_rule_or_quota_that_is_changed_at_the_copy_stays_so()
    {
        await Source.AllowAsync(Write, Read);
        await Source.SetQuotaAsync("anna", 100);
        await Source.SetQuotaAsync("ben", 100);
        await Source.SetQuotaAsync("carl", 100);
        await Copy.MirrorAsync(Source);

        await Copy.Api.AskAsync<AclChange>("DELETE acls?principal=User:anna");
        await Copy.SetQuotaAsync("anna", 200);
        await Copy.SetQuotaAsync("ben", null);
        await Source.SetQuotaAsync("anna", 300);
        await Source.SetQuotaAsync("carl", 300);
        await Copy.RoundAsync(Source);
        await _both.PromoteAsync(new PromoteMirror(QuietSeconds: 0));

        Assert.Empty(await Copy.AllowedAsync("Write Topic shop.orders", "Read Topic shop.orders"));
        Assert.Equal(
            (200, null, 300),
            (await Copy.QuotaAsync("anna"), await Copy.QuotaAsync("ben"), await Copy.QuotaAsync("carl"))
        );
    }

    [Fact]
    public async Task An_application_that_has_moved_keeps_its_rights_when_the_source_takes_them()
    {
        await Source.CreateAsync("shop.prices", 1);
        await Source.AllowAsync(Write, Join, Transact);
        await Copy.MirrorAsync(Source);
        await _both.PromoteAsync(new PromoteMirror(["shop.orders"], QuietSeconds: 0));
        Assert.Equal(Work, await Copy.AllowedAsync(Work));

        await Source.Api.AskAsync<AclChange>("DELETE acls?principal=User:anna");
        await Copy.RoundAsync(Source);
        Assert.Equal(Work, await Copy.AllowedAsync([.. Work, "Write Topic shop.prices"]));
        await Source.AllowAsync([.. new[] { Write, Join, Transact }.Select(r => r with { Permission = "Deny" })]);
        await _both.PromoteAsync(new PromoteMirror(QuietSeconds: 0));

        Assert.Equal(Work, await Copy.AllowedAsync([.. Work, "Write Topic shop.prices"]));
    }

    private static Task<string> SetAsync(Site site, string user, string password) =>
        site.Api.ChangeAsync($"PUT users/{user}", new SetPassword(password));
}
