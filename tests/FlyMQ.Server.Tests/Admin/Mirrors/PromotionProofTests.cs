using System.Net;
using FlyMQ.Admin.Contracts;
using FlyMQ.Protocol;
using FlyMQ.Server.Tests.Buckets;
using FlyMQ.TestKit.Wire;
using Wire = FlyMQ.TestKit.Wire.Client;

namespace FlyMQ.Server.Tests.Admin.Mirrors;

/// <summary>A promotion that ends well has all records of its source, and goes on watching it.</summary>
[Trait("long", "mirrors")]
public sealed class PromotionProofTests
{
    [Fact]
    public async Task The_copy_deletes_only_what_the_source_has_deleted_until_it_is_promoted()
    {
        await using var both = await TwoBrokers.StartAsync(true, ("storage.retention_check_interval_ms", "20"));
        var (source, copy) = (both.Source, both.Copy);
        // The source looks at its retention only every five minutes.
        await source.CreateAsync("orders", 1, ("retention.ms", "1"), ("segment.ms", "1"));
        await source.ProduceAsync("orders", 0, "a", "b", "c");
        await both.MirrorAsync();
        await both.CopiedAsync(3);
        await copy.Api.ChangeAsync("PATCH mirrors/old", new ChangeMirror(Paused: true));

        await copy.CreateAsync("witness", 1, ("retention.ms", "1"), ("segment.ms", "1"));
        await copy.ProduceAsync("witness", 0, "x");
        await Until.TrueAsync(async () => await StartOfAsync("witness") == 1, "the retention");
        Assert.Equal(0, await StartOfAsync("orders"));

        await source.Api.ChangeAsync("PATCH topics/orders/configs", """{"configs": {"retention.ms": "-1"}}""");
        await source.Api.AskAsync<PurgeResult>("POST topics/orders/purge", new PurgeTopic(BeforeOffset: 1));
        await copy.Api.ChangeAsync("PATCH mirrors/old", new ChangeMirror(Paused: false));
        await both.PromoteAsync(new PromoteMirror(QuietSeconds: 0));
        Assert.Equal(["1=b", "2=c"], copy.Read("orders", 0, 2));
        await copy.Api.ChangeAsync("PATCH topics/orders/configs", """{"configs": {"retention.ms": "1"}}""");
        await Until.TrueAsync(async () => await StartOfAsync("orders") == 3, "the retention after the promotion");

        async Task<long?> StartOfAsync(string topic) =>
            (await copy.Api.ListAsync<PartitionInfo>($"topics/{topic}/partitions"))[0].StartOffset;
    }

    [Fact]
    public async Task The_promotion_of_a_groups_input_waits_for_its_output_in_a_topic_that_stays()
    {
        await using var both = await TwoBrokers.StartAsync();
        var (source, copy) = (both.Source, both.Copy);
        await Task.WhenAll(source.CreateAsync("input", 1), source.CreateAsync("output", 1));
        await source.ProduceAsync("input", 0, "a", "b");
        await source.Kafka.CommitAsync("worker", "input", 0);
        await both.MirrorAsync();
        await both.CommittedAsync("worker", 0);
        await source.AllowAsync(new AclInfo("User:mirror", "Topic", "output", "Read") { Permission = "Deny" });
        await both.UntilAsync(status => status.Topics[1].Partitions[0].Error is not null);
        await source.ProduceAsync("output", 0, "A", "B");
        await source.Kafka.CommitAsync("worker", "input", 2);
        var input = new PromoteMirror(["input"], QuietSeconds: 0);

        var held = await copy.Api.AskAsync<MirrorPromotion>("POST mirrors/old/promotion", input);

        Assert.Contains("partition 0 of output", Assert.Single(held.WaitingFor).Summary);
        Assert.Equal([0], await copy.Kafka.CommittedAsync("worker"));
        await source.Api.AskAsync<AclChange>("DELETE acls?principal=User:mirror&permission=Deny");
        await both.PromoteAsync(input);
        Assert.Equal([2], await copy.Kafka.CommittedAsync("worker"));
        Assert.Equal(["0=A", "1=B"], copy.Read("output", 0, 2));
    }

    [Fact]
    public async Task The_bucket_keeps_what_the_source_has_and_gives_the_last_batch_for_the_proof()
    {
        using var store = new WatchedStore();
        await using var both = await TwoBrokers.StartAsync();
        await using var copy = await new TieredNode(store, ("storage.retention_check_interval_ms", "20")).StartAsync();
        // The records are years old, and the source looks at its retention only every five minutes.
        await both.Source.CreateAsync("orders", 1, ("retention.ms", "60000"), ("segment.ms", "1"));
        await both.Source.Kafka.ProduceAsync("orders", [(0, 1_000_000_000_000, null, "a")]);
        await copy.Api.AskAsync<MirrorPlan>("POST mirrors", new CreateMirror("old", both.Login));
        await copy.Api.UntilAsync<MirrorStatus>("mirrors/old", status => status.Topics.Count == 1);
        await copy.Api.ChangeAsync(
            "PATCH topics/orders/configs",
            """{"configs": {"remote.storage.enable": "true", "local.retention.ms": "1"}}"""
        );
        await copy.UntilLedAsync("orders");
        await TieredNode.UntilAsync(() => copy.Tiers.Logs().Single().Partition.Log.StartOffset.Value == 1, "the disk");
        await copy.EndAsync();
        await copy.StartAsync();

        await copy.Api.UntilAsync<MirrorStatus>("mirrors/old", status => status.Mirror.LagSeconds == 0);
        Assert.Equal("a"u8.ToArray(), copy.Kafka.Read("orders", 0, 1)[0].Message.Value);
        Assert.Empty(await TwoBrokers.PromoteAsync(copy.Api, new PromoteMirror(QuietSeconds: 0)));
    }

    [Fact]
    public async Task A_new_leader_proves_a_log_whose_last_batch_the_source_has_compacted_away()
    {
        await using var both = await TwoBrokers.StartAsync();
        await CompactWhileCopyIsDownAsync(both, both.Source.Guarded);

        await both.Copy.StartAsync();

        await both.CommittedAsync("shop", 2);
        Assert.Empty(await both.PromoteAsync(new PromoteMirror(QuietSeconds: 0)));
    }

    [Fact]
    public async Task A_log_that_turns_out_unproven_during_the_wait_needs_force_and_gives_no_offsets()
    {
        await using var both = await TwoBrokers.StartAsync();
        var (source, copy) = (both.Source, both.Copy);
        await using var proxy = new OldKafkaProxy(source.GuardedPort) { Newest = { [ApiKey.Fetch] = 11 } };
        await CompactWhileCopyIsDownAsync(both, proxy.Address);
        await source.AllowAsync(new AclInfo("User:mirror", "Topic", "prices", "Read") { Permission = "Deny" });
        await copy.StartAsync();

        var asked = both.PromoteAsync(new PromoteMirror(QuietSeconds: 5));
        await source.Api.AskAsync<AclChange>("DELETE acls?permission=Deny");

        Assert.Contains(
            "could not be compared",
            (await Assert.ThrowsAnyAsync<Exception>(() => asked)).Message,
            StringComparison.Ordinal
        );
        await both.UntilAsync(status => status.Problems.Any(problem => problem.Reason == "log_in_doubt"));
        Assert.Equal([1], await copy.Kafka.CommittedAsync("shop"));
        await copy.Api.ChangeAsync("PATCH mirrors/old", new ChangeMirror(Retry: ["prices"]));
        await both.CommittedAsync("shop", 2);
        Assert.Empty(await both.PromoteAsync(new PromoteMirror(QuietSeconds: 0)));
    }

    [Fact]
    public async Task A_forgotten_producer_is_counted_and_neither_a_marker_nor_a_source_that_is_gone()
    {
        (string, string)[] metrics =
        [
            ("observability.metrics.enabled", "true"),
            ("observability.metrics.listen", "127.0.0.1:0"),
        ];
        await using var both = await TwoBrokers.StartAsync(true, metrics);
        var (source, copy) = (both.Source, both.Copy);
        await Task.WhenAll(source.CreateAsync("orders", 2), source.CreateAsync("payments", 1));
        await source.ProduceAsync("orders", 0, "a");
        await using var wire = await Wire.ConnectAsync(
            new IPEndPoint(IPAddress.Loopback, source.Broker.Listeners[0].Advertised.Port)
        );
        var writer = await new WireProducer(wire, "shop", version2: true).InitAsync();
        await writer.SendAsync("payments", "left open");
        await both.MirrorAsync();
        await both.PromoteAsync(new PromoteMirror(QuietSeconds: 0));

        await writer.FinishAsync(commits: false);
        await copy.ProduceAsync("orders", 0, "here");
        await source.ProduceAsync("orders", 0, "b", "c");
        await source.ProduceAsync("orders", 1, "d");

        var status = await both.UntilAsync(s =>
            s.Problems.Any(p => p.Summary.Contains("has 3 record(s) in orders", StringComparison.Ordinal))
        );
        Assert.Equal(
            ("promoted", "source_still_written"),
            (status.Mirror.State, Assert.Single(status.Problems).Reason)
        );
        Assert.Contains("""flymq_mirror_uncopied_records{mirror="old"} 3""", await copy.MetricsAsync());
        await copy.StopAsync();
        await copy.StartAsync(metrics);
        await both.UntilAsync(s =>
            s.Problems.Any(p => p.Summary.Contains("has 3 record(s) in orders", StringComparison.Ordinal))
        );
        await source.Api.ChangeAsync("DELETE topics/orders");
        await both.UntilAsync(s => s.Problems.Count == 0);
        await source.StopAsync();
        await copy.StopAsync();
        await copy.StartAsync(metrics);
        Assert.Empty((await copy.Api.GetAsync<MirrorStatus>("mirrors/old")).Problems);
        Assert.Superset(
            new HashSet<string>
            {
                """flymq_mirror_uncopied_records{mirror="old"} 0""",
                """flymq_mirror_problems{mirror="old"} 0""",
            },
            await copy.MetricsAsync()
        );
    }

    [Fact]
    public async Task A_late_commit_and_new_topics_are_counted_but_no_topic_that_is_mirrored_back()
    {
        await using var both = await TwoBrokers.StartAsync();
        var (source, copy) = (both.Source, both.Copy);
        foreach (var topic in new[] { "t.open", "t.again", "t.back", "t.left", "t.plain" })
        {
            await source.CreateAsync(topic, 1);
            await source.ProduceAsync(topic, 0, "first");
        }

        await using var wire = await Wire.ConnectAsync(
            new IPEndPoint(IPAddress.Loopback, source.Broker.Listeners[0].Advertised.Port)
        );
        var late = await new WireProducer(wire, "late", version2: true).InitAsync();
        var failing = await new WireProducer(wire, "failing", version2: true).InitAsync();
        await failing.SendAsync("t.open", "aborted");
        await late.SendAsync("t.open", "copied");
        await late.FinishAsync(commits: true);
        await late.SendAsync("t.open", "a");
        await late.SendAsync("t.open", "b");
        await both.MirrorAsync("t.*");
        await both.CopiedAsync(1, 1, 1, 6, 1);
        await copy.Api.ChangeAsync("DELETE topics/t.left");
        await both.PromoteAsync(new PromoteMirror(QuietSeconds: 0));

        await source.Api.ChangeAsync("DELETE topics/t.back");
        await source.MirrorAsync(copy, "t.back");
        await source.Api.UntilAsync<MirrorStatus>("mirrors/old", s =>
            s.Topics is [{ Partitions: [{ CopiedOffset: 1 }] }]
        );
        await late.FinishAsync(commits: true);
        await failing.FinishAsync(commits: false);
        await source.Api.ChangeAsync("DELETE topics/t.again");
        foreach (var topic in new[] { "t.again", "t.new", "other" })
        {
            await source.CreateAsync(topic, 1);
            await source.ProduceAsync(topic, 0, "x", "y", "z");
        }

        // Each late record here shows that the watch has looked once more.
        MirrorStatus status = null!;
        for (var count = 1; count <= 4; count++)
        {
            await source.ProduceAsync("t.plain", 0, "late");
            var text = $"has {count} record(s) in t.plain";
            status = await both.UntilAsync(s =>
                s.Problems.Any(p => p.Summary.Contains(text, StringComparison.Ordinal))
            );
        }

        Assert.Equal(
            ["t.again 3", "t.new 3", "t.open 2", "t.plain 4"],
            status.Problems.Select(problem => $"{problem.Topic} {problem.Summary.Split(' ')[3]}")
        );
    }

    /// <summary>Leaves the group <c>shop</c> at offset 1 here, and at 2 at the source.</summary>
    private static async Task CompactWhileCopyIsDownAsync(TwoBrokers both, string advertised)
    {
        var source = both.Source;
        await source.StopAsync();
        await source.StartAsync(
            ("storage.cleaner_backoff_ms", "20"),
            ("advertised_listeners", $"guarded={advertised}")
        );
        await source.CreateAsync(
            "prices",
            1,
            ("cleanup.policy", "compact"),
            ("segment.ms", "1"),
            ("min.cleanable.dirty.ratio", "0")
        );
        // The first batch of a leader epoch leaves its header.
        await WriteAsync();
        await WriteAsync();
        await source.Kafka.CommitAsync("shop", "prices", 1);
        await both.MirrorAsync();
        await both.CopiedAsync(2);
        await both.CommittedAsync("shop", 1);
        await both.Copy.StopAsync();
        await Until.TrueAsync(
            async () =>
            {
                await WriteAsync();
                return source.Kafka.Read("prices", 0, 1)[0].Offset > 1;
            },
            "the compaction"
        );
        await source.Kafka.CommitAsync("shop", "prices", 2);

        Task WriteAsync() =>
            source.Kafka.ProduceAsync("prices", [(0, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), "key", "1")]);
    }
}
