using Confluent.Kafka;
using FlyMQ.Admin.Contracts;
using FlyMQ.Server.Tests.Admin.Routes;
using FlyMQ.TestKit.Wire;

namespace FlyMQ.Server.Tests.Admin.Mirrors;

/// <summary>One broker mirrors another, from the creation to the promotion.</summary>
public sealed class FollowingTests
{
    [Fact]
    public async Task Topics_offsets_and_rules_follow_and_a_promotion_makes_the_copy_writable()
    {
        await using var both = await TwoBrokers.StartAsync(
            true,
            ("observability.metrics.enabled", "true"),
            ("observability.metrics.listen", "127.0.0.1:0")
        );
        var (source, copy) = (both.Source, both.Copy);
        await source.CreateAsync("orders", 1, ("retention.ms", "-1"));
        await source.CreateAsync("other", 1);
        await source.ProduceAsync("orders", 0, "a", "b", "c");
        await source.Kafka.CommitAsync("billing", "orders", 1);
        AclInfo kept = new("User:anna", "Topic", "orders", "Read"),
            revoked = kept with { Operation = "Write" };
        await source.AllowAsync(kept, revoked);
        await source.Api.ChangeAsync(
            "PATCH quotas",
            """{"entity": {"user": "anna"}, "values": {"producer_byte_rate": 1000}}"""
        );
        await copy.Api.AskAsync<MirrorPlan>(
            "POST mirrors",
            new CreateMirror("old", both.Login, "orders.*", Acls: true, Quotas: true)
        );
        await both.CopiedAsync(3);
        var status = await both.UntilAsync(s =>
            s.Mirror is { LagRecords: 0, State: "copying" } && s.Groups is ["billing"]
        );
        Assert.Equal(3, status.Topics[0].Partitions[0].SourceOffset);
        Assert.Contains(revoked, await copy.Api.ListAsync<AclInfo>("acls"));
        Assert.Superset(
            new HashSet<string>
            {
                """flymq_mirror_lag_records{mirror="old",topic="orders"} 0""",
                """flymq_mirror_stopped_partitions{mirror="old"} 0""",
                """flymq_mirror_paused{mirror="old"} 0""",
            },
            await copy.MetricsAsync()
        );

        foreach (
            var change in new[]
            {
                """ "retention.ms": "1" """,
                """ "retention.ms": null """,
                """ "cleanup.policy": "compact" """,
                """ "max.message.bytes": "100" """,
            }
        )
        {
            await copy.Api.RefusesAsync(
                "PATCH topics/orders/configs",
                $"{{\"configs\": {{{change}}}}}",
                400,
                "follows the source of the mirror 'old'"
            );
        }

        // The promotion must not come before any of these.
        await source.Api.ChangeAsync("POST topics/orders/partitions", new AddPartitions(2));
        await source.Api.ChangeAsync(
            "PATCH topics/orders/configs",
            """{"configs": {"retention.ms": null, "segment.ms": "70000"}}"""
        );
        await source.CreateAsync("orders.late", 1);
        await source.ProduceAsync("orders.late", 0, "x");
        await source.Api.AskAsync<AclChange>("DELETE acls?principal=User:anna&operation=Write");
        await source.Kafka.CommitAsync("billing", "orders", 2);
        var warnings = await both.PromoteAsync(new PromoteMirror(QuietSeconds: 0));

        Assert.Empty(warnings);
        Assert.Equal([2], await copy.Kafka.CommittedAsync("billing"));
        await copy.ProduceAsync("orders", 0, "d");
        Assert.Equal(["0=a", "1=b", "2=c", "3=d"], copy.Read("orders", 0, 4));
        Assert.Equal(["0=x"], copy.Read("orders.late", 0, 1));
        Assert.Equal((2, null), (copy.Kafka.PartitionsOf("orders"), copy.Kafka.PartitionsOf("other")));
        var configs = await copy.Api.ListAsync<ConfigInfo>("topics/orders/configs");
        Assert.Equal(["segment.ms=70000"], configs.Where(c => c.IsSet).Select(c => $"{c.Name}={c.Value}"));
        Assert.Equal([kept], await copy.Api.ListAsync<AclInfo>("acls?principal=User:anna"));
        Assert.Empty(await copy.Api.ListAsync<AclInfo>("acls?resource_type=Cluster"));
        Assert.Equal(1000, Assert.Single(await copy.Api.ListAsync<QuotaInfo>("quotas")).Values["producer_byte_rate"]);
        Assert.Empty(await both.PromoteAsync(new PromoteMirror()));
        status = await copy.Api.GetAsync<MirrorStatus>("mirrors/old");
        Assert.Equal("promoted: orders orders.late", $"{status.Mirror.State}: {string.Join(' ', status.Finished)}");
        await copy.Api.ChangeAsync("DELETE mirrors/old");
    }

    [Fact]
    [Trait("long", "mirrors")]
    public async Task A_new_topic_waits_for_the_rule_that_denies_it()
    {
        await using var both = await TwoBrokers.StartAsync();
        var (source, copy) = (both.Source, both.Copy);
        var (denial, right) = (
            new AclInfo("User:anna", "Topic", "salaries", "Read") { Permission = "Deny" },
            "acls?principal=User:mirror&resource_type=Cluster"
        );
        await source.CreateAsync("salaries", 1);
        await source.AllowAsync(denial);
        await source.Api.AskAsync<AclChange>($"DELETE {right}");

        await copy.Api.AskAsync<MirrorPlan>("POST mirrors", new CreateMirror("old", both.Login, Acls: true));

        Assert.Empty((await both.UntilAsync(status => status.Problems.Any(p => p.Reason == "missing_right"))).Topics);
        Assert.Null(copy.Kafka.PartitionsOf("salaries"));
        await source.AllowAsync(new AclInfo("User:mirror", "Cluster", "kafka-cluster", "Describe"));
        await both.CopiedAsync(0);
        Assert.Contains(denial, await copy.Api.ListAsync<AclInfo>("acls"));
    }

    [Fact]
    [Trait("long", "mirrors")]
    public async Task Rights_that_the_source_takes_from_a_promoted_topic_stay_here()
    {
        await using var both = await TwoBrokers.StartAsync();
        var (source, copy) = (both.Source, both.Copy);
        await Task.WhenAll(source.CreateAsync("orders", 1), source.CreateAsync("payments", 1));
        AclInfo moved = new("User:anna", "Topic", "orders", "Write"),
            staying = new("User:anna", "Topic", "payments", "Write");
        await source.AllowAsync(moved, staying);
        await copy.Api.AskAsync<MirrorPlan>("POST mirrors", new CreateMirror("old", both.Login, Acls: true));
        await both.CopiedAsync(0, 0);
        await both.PromoteAsync(new PromoteMirror(["orders"], QuietSeconds: 0));

        await source.AllowAsync(moved with { Permission = "Deny" });
        await source.Api.AskAsync<AclChange>("DELETE acls?principal=User:anna&permission=Allow");
        await both.PromoteAsync(new PromoteMirror(QuietSeconds: 0));

        Assert.Equal([moved], await copy.Api.ListAsync<AclInfo>("acls?principal=User:anna"));
    }

    [Fact]
    [Trait("long", "mirrors")]
    public async Task Offsets_follow_back_and_forth_until_the_group_runs_here_or_the_topic_is_promoted()
    {
        await using var both = await TwoBrokers.StartAsync(true, ("groups.initial_rebalance_delay_ms", "0"));
        var (source, copy) = (both.Source, both.Copy);
        foreach (var topic in new[] { "orders", "payments" })
        {
            await source.CreateAsync(topic, 1);
            await source.ProduceAsync(topic, 0, "a", "b", "c", "d");
        }

        await source.Kafka.CommitAsync("billing", "orders", 99);
        await both.MirrorAsync();
        await both.CommittedAsync("billing", 4);
        await source.Kafka.CommitAsync("billing", "orders", 1);
        await both.CommittedAsync("billing", 1);

        using (var consumer = copy.Kafka.Consumer("billing"))
        {
            consumer.Subscribe("orders");
            Assert.Equal(1, consumer.Consume(Kafka.Patience).Offset.Value);
            await source.Kafka.CommitAsync("billing", "orders", 2);
            await both.UntilAsync(status => status.Problems.Any(problem => problem.Reason == "group_lacks_offsets"));
            Assert.Equal([1], await copy.Kafka.CommittedAsync("billing"));
            consumer.Commit([new TopicPartitionOffset("orders", 0, 3)]);
            consumer.Close();
        }

        var warnings = await both.PromoteAsync(new PromoteMirror(["orders"], QuietSeconds: 0));
        Assert.Equal("group_ahead", Assert.Single(warnings).Reason);
        await source.Kafka.CommitAsync("billing", "orders", 4);
        await source.Kafka.CommitAsync("witness", "payments", 2);
        await both.CommittedAsync("witness", 2);
        Assert.Equal([3], await copy.Kafka.CommittedAsync("billing"));
        Assert.Equal("payments", Assert.Single((await both.CopiedAsync(4)).Topics).Name);
    }

    [Fact]
    [Trait("long", "mirrors")]
    public async Task A_deletion_at_the_source_deletes_nothing_and_a_topic_that_is_created_again_stops()
    {
        await using var both = await TwoBrokers.StartAsync();
        var (source, copy) = (both.Source, both.Copy);
        await source.CreateAsync("orders", 1);
        await source.ProduceAsync("orders", 0, "a", "b");
        await both.MirrorAsync();
        await both.CopiedAsync(2);

        await source.Api.ChangeAsync("DELETE topics/orders");
        await both.UntilAsync(status => status.Problems.Any(problem => problem.Reason == "source_topic_missing"));
        await copy.Api.RefusesAsync(
            "POST mirrors/old/promotion",
            new PromoteMirror(),
            409,
            "The source has deleted orders"
        );
        await Until.TrueAsync(
            () => Task.FromResult(copy.Broker.Look().FeatureProblems.Any(p => p.Reason == "mirror_failing")),
            "the health check"
        );
        await source.CreateAsync("orders", 1);
        await source.ProduceAsync("orders", 0, "x", "y", "z");
        await both.UntilAsync(status => status.Topics[0].State == "stopped");
        await copy.Api.RefusesAsync(
            "POST mirrors/old/promotion",
            new PromoteMirror(),
            409,
            "Partition 0 of orders has stopped"
        );
        Assert.Equal(["0=a", "1=b"], copy.Read("orders", 0, 2));

        await copy.Api.ChangeAsync("DELETE topics/orders");
        await copy.Api.ChangeAsync("PATCH mirrors/old", new ChangeMirror(Retry: ["orders"]));
        await both.CopiedAsync(3);
        Assert.Equal(["0=x", "1=y", "2=z"], copy.Read("orders", 0, 3));
        await Until.TrueAsync(
            () => Task.FromResult(!copy.Broker.Look().FeatureProblems.Any(p => p.Reason == "mirror_failing")),
            "the health check"
        );
    }

    [Fact]
    [Trait("long", "mirrors")]
    public async Task A_mirror_outlasts_a_restart_and_only_force_promotes_it_without_its_source()
    {
        await using var both = await TwoBrokers.StartAsync();
        var (source, copy) = (both.Source, both.Copy);
        await source.CreateAsync("orders", 1);
        await both.MirrorAsync();
        await copy.StopAsync();
        await source.ProduceAsync("orders", 0, "a", "b");
        await source.Kafka.CommitAsync("billing", "orders", 1);
        await copy.StartAsync();
        await both.CopiedAsync(2);
        await both.CommittedAsync("billing", 1);

        await source.StopAsync();
        await both.UntilAsync(s => s.Mirror.LagSeconds > 0 && s.Problems.Any(p => p.Reason == "source_unreachable"));
        var waiting = await copy.Api.AskAsync<MirrorPromotion>("POST mirrors/old/promotion", new PromoteMirror());
        Assert.Equal((false, "source_unreachable"), (waiting.Done, Assert.Single(waiting.WaitingFor).Reason));
        var preview = await copy.Api.AskAsync<MirrorPromotion>(
            "POST mirrors/old/promotion?dry_run=true",
            new PromoteMirror(Force: true)
        );
        Assert.Equal(["records_may_be_missing", "offsets_may_be_old"], preview.Warnings.Select(w => w.Reason));
        Assert.Equal("failing", (await both.CopiedAsync(2)).Topics[0].State);

        await both.PromoteAsync(new PromoteMirror(Force: true));
        await copy.ProduceAsync("orders", 0, "c");
        Assert.Equal(["0=a", "1=b", "2=c"], copy.Read("orders", 0, 3));
    }
}
