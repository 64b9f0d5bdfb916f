using System.Net;
using System.Text;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using FlyMQ.Admin.Contracts;
using FlyMQ.Server.Tests.Admin.Routes;
using FlyMQ.Server.Tests.Buckets;
using FlyMQ.TestKit.Wire;
using FlyMQ.Tiering.Mending;
using Wire = FlyMQ.TestKit.Wire.Client;

namespace FlyMQ.Server.Tests.Admin.Mirrors;

/// <summary>A forced promotion shows a transaction whole or not at all, and leaves no group beyond its output.</summary>
[Trait("long", "mirrors")]
public sealed class WholeTransactionsOfMirrorTests
{
    private static readonly PromoteMirror Forced = new(Force: true);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_debit_whose_credit_was_not_copied_is_withdrawn_for_good(bool version2)
    {
        await using var both = await TwoBrokers.StartAsync();
        var copy = both.Copy;
        await CopyUnevenlyAsync(both, copy.Api, copy.Kafka, version2);

        // One by one, because each promotion has to draw the same line.
        var warnings = await both.PromoteAsync(Forced with { Topics = ["debits"] });
        await both.PromoteAsync(Forced);

        Assert.Equal([1], await copy.Kafka.CommittedAsync("bank"));
        Assert.Equal([0], await copy.Kafka.CommittedAsync("younger"));
        Assert.Equal(["1", "plain"], Committed(copy.Kafka, "debits"));
        Assert.Equal(["1"], Committed(copy.Kafka, "credits"));
        Assert.Contains(warnings, warning => warning is { Reason: "transactions_withdrawn", Topic: "debits" });
        await copy.StopAsync();
        await copy.StartAsync();
        await using var wire = await ConnectAsync(copy);
        await TransferAsync(await new WireProducer(wire, "bank", version2).InitAsync(), 2);
        Assert.Equal(["1", "plain", "2"], Committed(copy.Kafka, "debits"));

        await using var back = new Site();
        await back.StartAsync();
        await back.Api.AskAsync<MirrorPlan>("POST mirrors", new CreateMirror("old", new(AddressOf(copy))));
        await TwoBrokers.PromoteAsync(back.Api, new PromoteMirror(QuietSeconds: 0));
        Assert.Equal(["1", "plain", "2"], Committed(back.Kafka, "debits"));
    }

    [Theory]
    [InlineData("new topic")]
    [InlineData("new partition")]
    [InlineData("hidden")]
    public async Task A_credit_in_a_partition_that_the_mirror_has_not_listed_holds_its_debit_back(string kind)
    {
        await using var both = await TwoBrokers.StartAsync();
        var (source, copy) = (both.Source, both.Copy);
        await Task.WhenAll(
            source.CreateAsync("input", 1),
            source.CreateAsync("debits", 1),
            source.CreateAsync("credits", 1)
        );
        await source.ProduceAsync("input", 0, "1", "2");
        await using var wire = await ConnectAsync(source);
        var writer = await new WireProducer(wire, "bank", version2: true).InitAsync();
        await TransferAsync(writer, 1);
        await both.MirrorAsync();
        await both.CommittedAsync("bank", 1);

        var (topic, partition) = (kind == "new topic" ? "fresh" : "credits", kind == "new partition" ? 1 : 0);
        var denied = kind switch
        {
            "new topic" => "DescribeConfigs",
            "new partition" => "Read",
            _ => "All",
        };
        await source.AllowAsync(new AclInfo("User:mirror", "Topic", topic, denied) { Permission = "Deny" });
        if (kind == "new topic")
        {
            await source.CreateAsync(topic, 1);
        }
        else if (kind == "new partition")
        {
            // So many topics make the mirror pause for ten seconds after it has found them.
            await source.Kafka.Admin.CreateTopicsAsync(
                Enumerable.Range(0, 350).Select(i => new TopicSpecification { Name = $"t{i}", NumPartitions = 1 })
            );
            await both.UntilAsync(status => status.Topics.Count == 353);
            await source.Kafka.Admin.CreatePartitionsAsync([new() { Topic = topic, IncreaseTo = 2 }]);
        }

        await both.UntilAsync(status => status.Problems.Count > 0);
        await writer.SendAsync("debits", "2");
        await writer.SendAsync(topic, "2", partition);
        await writer.SendOffsetAsync("bank", "input", 2);
        await writer.FinishAsync(commits: true);
        await both.UntilAsync(status => status.Topics.Single(t => t.Name == "debits").Partitions[0].CopiedOffset == 4);
        await RoundsAsync(both, copy.Api);
        await source.StopAsync();
        await both.PromoteAsync(Forced);

        Assert.Equal([1], await copy.Kafka.CommittedAsync("bank"));
        Assert.Equal(["1"], Committed(copy.Kafka, "debits"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_copy_of_a_copy_takes_no_transaction_for_whole_that_the_first_may_withdraw(bool isFirstPromoted)
    {
        await using var both = await TwoBrokers.StartAsync();
        await using var third = new Site();
        await third.StartAsync(("storage.cleaner_backoff_ms", "20"));
        (string, string)[] compacted =
        [
            ("cleanup.policy", "compact"),
            ("segment.ms", "1"),
            ("min.cleanable.dirty.ratio", "0"),
        ];
        await CopyUnevenlyAsync(both, both.Copy.Api, both.Copy.Kafka, version2: true, compacted);
        await third.Api.AskAsync<MirrorPlan>("POST mirrors", new CreateMirror("old", new(AddressOf(both.Copy))));
        await third.Api.UntilAsync<MirrorStatus>("mirrors/old", status =>
            status.Topics is [_, { Partitions: [{ CopiedOffset: 9 }] }, _]
        );

        var unforced = new PromoteMirror(QuietSeconds: 3);
        var held = await third.Api.AskAsync<MirrorPromotion>("POST mirrors/old/promotion?dry_run=true", unforced);
        await (isFirstPromoted ? both.PromoteAsync(Forced) : both.Copy.StopAsync());
        await TwoBrokers.PromoteAsync(third.Api, isFirstPromoted ? unforced with { QuietSeconds = 0 } : Forced);

        Assert.Equal(["1", "plain"], Committed(third.Kafka, "debits"));
        Assert.Equal(["1"], Committed(third.Kafka, "credits"));
        Assert.Contains(held.WaitingFor, finding => finding is { Reason: "source_unproven", Topic: "debits" });
    }

    [Fact]
    public async Task Browsing_shows_none_of_a_run_of_withdrawn_transactions()
    {
        await using var both = await TwoBrokers.StartAsync();
        await both.Source.CreateAsync("input", 1);
        await both.Source.CreateAsync("debits", 1);
        await both.Source.CreateAsync("credits", 1);
        await both.Source.ProduceAsync("input", 0, "1", "2", "3");
        await using var wire = await ConnectAsync(both.Source);
        var writer = await new WireProducer(wire, "bank", version2: true).InitAsync();
        await TransferAsync(writer, 1);
        await both.MirrorAsync();
        await both.CommittedAsync("bank", 1);
        await both.Source.AllowAsync(new AclInfo("User:mirror", "Topic", "credits", "Read") { Permission = "Deny" });
        await both.UntilAsync(status => status.Topics[0].Partitions[0].Error is not null);
        await TransferAsync(writer, 2);
        await TransferAsync(writer, 3);
        await both.CopiedAsync(2, 6, 3);
        await both.Source.StopAsync();
        await both.PromoteAsync(Forced);

        foreach (var order in new[] { "asc", "desc" })
        {
            var page = await both.Copy.Api.GetAsync<RecordPage>($"topics/debits/records?order={order}");
            Assert.Equal(["1"], page.Records.Select(record => record.Value));
        }
    }

    [Fact]
    public async Task An_operator_may_keep_the_parts()
    {
        await using var both = await TwoBrokers.StartAsync();
        await CopyUnevenlyAsync(both, both.Copy.Api, both.Copy.Kafka, version2: true);

        var unforced = new PromoteMirror(KeepPartialTransactions: true);
        await both.Copy.Api.RefusesAsync("POST mirrors/old/promotion", unforced, 400, "Only a forced promotion");
        var warnings = await both.PromoteAsync(Forced with { KeepPartialTransactions = true });

        Assert.Equal(["1", "2", "plain", "3"], Committed(both.Copy.Kafka, "debits"));
        Assert.Contains(warnings, warning => warning is { Reason: "transactions_unproven", Topic: "debits" });
    }

    [Fact]
    public async Task Compaction_keeps_the_value_that_a_withdrawn_one_would_have_replaced()
    {
        await using var both = await TwoBrokers.StartAsync(true, ("storage.cleaner_backoff_ms", "20"));
        var copy = both.Copy;
        await CopyUnevenlyAsync(
            both,
            copy.Api,
            copy.Kafka,
            version2: true,
            ("cleanup.policy", "compact"),
            ("segment.ms", "1"),
            ("min.cleanable.dirty.ratio", "0")
        );

        await both.PromoteAsync(Forced);

        await Until.TrueAsync(
            async () =>
            {
                await copy.ProduceAsync("debits", 0, "later");
                return !Read(copy.Kafka, "debits", 0, IsolationLevel.ReadUncommitted).Contains("2");
            },
            "the compaction"
        );
        Assert.Equal(["1", "plain"], Read(copy.Kafka, "debits", 0, IsolationLevel.ReadUncommitted).Except(["later"]));
    }

    [Fact]
    public async Task The_bucket_gets_a_transaction_only_when_it_is_whole_or_withdrawn()
    {
        using var store = new WatchedStore();
        await using var both = await TwoBrokers.StartAsync();
        await using var copy = await new TieredNode(store).StartAsync();
        (await copy.CliAsync("cluster alter --config backup.enable=true")).Succeeded();
        await CopyUnevenlyAsync(both, copy.Api, copy.Kafka, version2: true);
        await copy.UntilSavedAsync("debits", end: 2);

        await TwoBrokers.PromoteAsync(copy.Api, Forced);

        // Two markers withdraw what lies before and after the source's own abort.
        await copy.UntilSavedAsync("debits", end: 11);
        await copy.MomentAsync();
        await copy.EndAsync();
        await using var restored = new TieredNode(store);
        await restored.RestoreAsync();
        await restored.StartAsync();
        Assert.Equal(["1", "plain"], Committed(restored.Kafka, "debits"));

        // A repair finds the withdrawals by their markers.
        await TieredNode.UntilAsync(() => !restored.Image.Topics["debits"].IsRestoring, "the copies");
        var folder = restored.Tiers.Bucket.Keys.FolderOf(new(restored.Image.Topics["debits"].Id, 0));
        var rewrites = Rewrites();
        Assert.All(store.KeysWith(folder).Where(key => Path.GetExtension(key) == ".index"), key =>
            store.Objects.TryRemove(key, out _)
        );
        await new Census(restored.Tiers, restored.Image).RunAsync();
        await TieredNode.UntilAsync(() => Rewrites() > rewrites, "the repair");
        await restored.EndAsync();
        await restored.StartAsync();
        Assert.Equal(["1", "plain"], Committed(restored.Kafka, "debits"));

        long Rewrites() => restored.Image.Topics["debits"].Pointers[0].Rewrites;
    }

    [Fact]
    public async Task Transactions_under_load_stay_whole_when_the_source_ends_and_the_controller_changes()
    {
        const int Partitions = 4;
        await using var source = new Site();
        await source.StartAsync();
        await using var nodes = await ThreeNodes.StartAsync();
        await source.CreateAsync("accounts", Partitions);
        await source.CreateAsync("input", 1);
        await source.ProduceAsync("input", 0, [.. Enumerable.Range(0, 5000).Select(i => $"{i}")]);
        await nodes[1].AskAsync<MirrorPlan>("POST mirrors", new CreateMirror("old", new(AddressOf(source))));
        string[] banks = ["north", "south", "west"];
        using var ending = new CancellationTokenSource();
        var load = Task.WhenAll(banks.Select(bank => Task.Run(() => RunAsync(bank))));
        using (var early = new Kafka(nodes.PortOf(1)))
        {
            await nodes[1].UntilAsync<MirrorStatus>("mirrors/old", status => status.Groups.Count == banks.Length);
            await Until.TrueAsync(async () => await early.CommittedAsync(banks[0]) is [> 10], "the offsets");
        }

        // The partitions fall behind unevenly.
        await nodes[1].ChangeAsync("PATCH mirrors/old", new ChangeMirror(ThrottleBytesPerSecond: 3000));
        await nodes[1].UntilAsync<MirrorStatus>("mirrors/old", status => status.Mirror.LagRecords > 50);
        await ending.CancelAsync();
        await load;
        await source.StopAsync();
        var controller = (await nodes[1].GetAsync<ClusterInfo>("cluster")).Controller!.Value;
        var other = (controller % 3) + 1;
        await nodes.StopAsync(controller);
        await nodes[other].UntilAsync<ClusterInfo>("cluster", c => c.Controller is { } now && now != controller);
        await TwoBrokers.PromoteAsync(nodes[other], Forced);

        using var kafka = new Kafka(nodes.PortOf(other));
        var parts = Enumerable
            .Range(0, Partitions)
            .SelectMany(p => Read(kafka, "accounts", p, IsolationLevel.ReadCommitted))
            .Select(value => value.Split(' '))
            .ToLookup(words => words[0], words => int.Parse(words[1], provider: null));
        foreach (var bank in banks)
        {
            Assert.Equal(Enumerable.Range(1, parts[bank].Max()).SelectMany(n => new[] { n, n }), parts[bank].Order());
            Assert.InRange((await kafka.CommittedAsync(bank))[0], 0, parts[bank].Max());
        }

        async Task RunAsync(string bank)
        {
            await using var wire = await ConnectAsync(source);
            var writer = await new WireProducer(wire, bank, version2: true).InitAsync();
            var random = new Random(bank.Length + bank[0]);
            for (var number = 1; !ending.IsCancellationRequested; number++)
            {
                var from = random.Next(Partitions);
                await writer.SendAsync("accounts", $"{bank} {number}", from);
                await writer.SendAsync(
                    "accounts",
                    $"{bank} {number}",
                    (from + random.Next(1, Partitions)) % Partitions
                );
                await writer.SendOffsetAsync(bank, "input", number);
                await writer.FinishAsync(commits: true);
            }
        }
    }

    /// <summary>The copy gets the first transfer whole, and of two more only the debits. Then the source ends.</summary>
    private static async Task CopyUnevenlyAsync(
        TwoBrokers both,
        Api copy,
        Kafka kafka,
        bool version2,
        params (string, string)[] configs
    )
    {
        var source = both.Source;
        await Task.WhenAll(
            source.CreateAsync("input", 1),
            source.CreateAsync("debits", 1, configs),
            source.CreateAsync("credits", 1)
        );
        await source.ProduceAsync("input", 0, "1", "2", "3");
        await using var wire = await ConnectAsync(source);
        var writer = await new WireProducer(wire, "bank", version2).InitAsync();
        await TransferAsync(writer, 1);
        await copy.AskAsync<MirrorPlan>("POST mirrors", new CreateMirror("old", both.Login));
        await UntilAsync(status => status.Groups is ["bank"]);
        await Until.TrueAsync(async () => await kafka.CommittedAsync("bank") is [1], "the first offset");
        await source.AllowAsync(new AclInfo("User:mirror", "Topic", "credits", "Read") { Permission = "Deny" });
        await UntilAsync(status => status.Topics[0].Partitions[0].Error is not null);

        await TransferAsync(writer, 2);
        await writer.SendAsync("debits", "aborted");
        await writer.FinishAsync(commits: false);
        await source.ProduceAsync("debits", 0, "plain");
        await TransferAsync(writer, 3);
        await source.Kafka.CommitAsync("younger", "input", 3);
        await UntilAsync(status => status.Groups.Count == 2 && status.Topics[1].Partitions[0].CopiedOffset == 9);
        await source.StopAsync();

        Task UntilAsync(Func<MirrorStatus, bool> isWanted) => copy.UntilAsync("mirrors/old", isWanted, pauseMs: 20);
    }

    /// <summary>Waits for three rounds of offsets, which a transaction needs to get below the savepoint.</summary>
    private static async Task RoundsAsync(TwoBrokers both, Api copy)
    {
        foreach (var group in new[] { "first", "second", "third" })
        {
            await both.Source.Kafka.CommitAsync(group, "input", 0);
            await copy.UntilAsync<MirrorStatus>("mirrors/old", status => status.Groups.Contains(group), pauseMs: 20);
        }
    }

    private static async Task TransferAsync(WireProducer writer, int number)
    {
        await writer.SendAsync("debits", $"{number}");
        await writer.SendAsync("credits", $"{number}");
        await writer.SendOffsetAsync("bank", "input", number);
        await writer.FinishAsync(commits: true);
    }

    private static string AddressOf(Site site) => $"127.0.0.1:{site.Broker.Listeners[0].Advertised.Port}";

    private static Task<Wire> ConnectAsync(Site site) => Wire.ConnectAsync(IPEndPoint.Parse(AddressOf(site)));

    private static List<string> Committed(Kafka kafka, string topic) =>
        Read(kafka, topic, 0, IsolationLevel.ReadCommitted);

    private static List<string> Read(Kafka kafka, string topic, int partition, IsolationLevel isolation)
    {
        var broker = kafka.Admin.GetMetadata(Kafka.Patience).Brokers[0];
        using var consumer = new ConsumerBuilder<Ignore, byte[]>(
            new ConsumerConfig
            {
                BootstrapServers = $"{broker.Host}:{broker.Port}",
                GroupId = "checker",
                EnableAutoCommit = false,
                EnablePartitionEof = true,
                FetchWaitMaxMs = 10,
                IsolationLevel = isolation,
            }
        ).Build();
        consumer.Assign(new TopicPartitionOffset(topic, partition, Offset.Beginning));
        List<string> values = [];
        for (ConsumeResult<Ignore, byte[]> next; !(next = consumer.Consume(Kafka.Patience)).IsPartitionEOF; )
        {
            values.Add(Encoding.UTF8.GetString(next.Message.Value));
        }

        return values;
    }
}
