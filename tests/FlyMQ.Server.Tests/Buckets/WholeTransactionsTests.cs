using System.Collections.Immutable;
using System.Text;
using Confluent.Kafka;
using FlyMQ.Admin.Contracts;
using FlyMQ.Metadata;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Server.Tests.Admin.Routes;
using FlyMQ.TestKit.Processes;
using FlyMQ.TestKit.Wire;
using FlyMQ.Tiering.Formats;
using FlyMQ.Tiering.Restoring;

namespace FlyMQ.Server.Tests.Buckets;

/// <summary>A restore shows a transaction whole or not at all, and leaves no group beyond its output.</summary>
public sealed class WholeTransactionsTests : IDisposable
{
    private readonly WatchedStore _store = new();

    public void Dispose() => _store.Dispose();

    [Fact]
    public async Task Partitions_that_were_uploaded_unevenly_go_back_to_one_moment_unless_all_records_are_asked_for()
    {
        await using var lost = await new TieredNode(_store).StartAsync();
        foreach (var topic in (string[])["input", "debits", "credits", "clicks"])
        {
            await lost.Client.CreateAsync(topic, 1, TieredNode.Tiered);
        }

        await lost.WriteAsync("input", "1", "2", "3");
        var writer = await new WireProducer(lost.Client, "bank", version2: true).InitAsync();
        await TransferAsync(1);
        await lost.UntilSavedAsync("credits", end: 2);
        // The second transfer is open at the last savepoint that both topics reach.
        await writer.SendAsync("debits", "2");
        await lost.MomentAsync();
        var credits = KafkaUuid.ToText(lost.Image.Topics["credits"].Id);
        _store.Refuse((_, key) => key.Contains(credits, StringComparison.Ordinal));
        await writer.SendAsync("credits", "2");
        await writer.SendOffsetAsync("bank", "input", 2);
        await writer.FinishAsync(commits: true);
        await TransferAsync(3);
        await lost.WriteAsync("clicks", "late, and in no transaction");
        await lost.Client.CommitAsync("younger", "input", 3);
        await lost.UntilSavedAsync("debits", end: 6);
        await lost.UntilSavedAsync("clicks", end: 1);
        var root = lost.Root;
        await lost.EndAsync();
        _store.Mend();

        await using var whole = new TieredNode(_store);
        await using var all = new TieredNode(_store);
        var (_, text) = await whole.RestoreAsync();
        await all.RestoreAsync(new() { From = $"s3://records/{root}", TakesAllRecords = true });
        await Task.WhenAll(whole.StartAsync(), all.StartAsync());

        Assert.Contains("has no more of credits-0. --all-records adds 3 later offsets", text, StringComparison.Ordinal);
        Assert.Equal(["1"], whole.Read("debits"));
        Assert.Equal(["1"], whole.Read("credits"));
        Assert.Equal(["late, and in no transaction"], whole.Read("clicks"));
        Assert.Equal([1], await whole.Kafka.CommittedAsync("bank"));
        Assert.Equal([0], await whole.Kafka.CommittedAsync("younger"));
        Assert.Equal(["1", "2", "3"], all.Read("debits"));
        Assert.Equal([3], await all.Kafka.CommittedAsync("bank"));
        writer = await new WireProducer(whole.Client, "bank", version2: true).InitAsync();
        await TransferAsync(2);
        Assert.Equal(["1", "2"], whole.Read("debits"));

        async Task TransferAsync(int number)
        {
            await writer.SendAsync("debits", $"{number}");
            await writer.SendAsync("credits", $"{number}");
            await writer.SendOffsetAsync("bank", "input", number);
            await writer.FinishAsync(commits: true);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_group_that_goes_back_finds_the_input_that_was_purged_since(bool isYounger)
    {
        await using var lost = await new TieredNode(_store).StartAsync();
        var output = KafkaUuid.ToText(await lost.Client.CreateAsync("output", 1, TieredNode.Tiered));
        _store.Refuse((_, key) => key.Contains(output, StringComparison.Ordinal));
        await lost.Client.CommitAsync("other", "output", 0);
        await lost.MomentAsync();
        await (isYounger ? lost.WriteAsync("output", "waits") : Task.CompletedTask);
        await lost.Client.CreateAsync("input", 1, TieredNode.Tiered);
        await lost.WriteAsync("input", "1", "2");
        await lost.Client.CommitAsync("app", "input", 1);
        await lost.MomentAsync();
        await lost.WriteAsync("output", "waits too");
        await lost.WriteAsync("input", "3");
        await lost.Client.CommitAsync("app", "input", 3);
        await lost.Api.AskAsync<PurgeResult>("POST topics/input/purge", """{"before_offset":3}""");
        await lost.WriteAsync("input", "4");
        await lost.UntilSavedAsync("input", end: 4);
        await lost.MomentAsync();
        await lost.EndAsync();
        _store.Mend();

        await using var node = new TieredNode(_store);
        var (_, text) = await node.RestoreAsync();
        await node.StartAsync();

        Assert.Contains("The deleted records of input-0", text, StringComparison.Ordinal);
        Assert.Equal(isYounger ? ["1", "2", "3", "4"] : (string[])["2", "3", "4"], node.Read("input"));
        Assert.Equal([isYounger ? 0 : 1], await node.Kafka.CommittedAsync("app"));
    }

    [Fact]
    public async Task Topics_that_were_restored_or_tiered_after_the_savepoint_show_no_part_of_a_transaction()
    {
        await using var lost = await new TieredNode(_store).StartAsync();
        var slow = KafkaUuid.ToText(await lost.Client.CreateAsync("slow", 1, TieredNode.Tiered));
        await lost.Client.CreateAsync("source", 1, TieredNode.Tiered);
        await lost.Client.CreateAsync("late");
        await lost.Client.CreateAsync("lagging");
        var writer = await new WireProducer(lost.Client, "bank", version2: true).InitAsync();
        await CommitAsync("whole", "source", "late", "lagging");
        await lost.UntilSavedAsync("source", end: 2);
        await lost.MomentAsync();
        _store.Refuse((_, key) => key.Contains(slow, StringComparison.Ordinal));
        await lost.WriteAsync("slow", "waits");
        await lost.Api.AskAsync<RestoreResult>("POST topics/source/restore", new RestoreRequest(As: "restored"));
        await lost.Api.ChangeAsync("PATCH topics/late/configs", """{"configs":{"remote.storage.enable":"true"}}""");
        await lost.Api.ChangeAsync("PATCH topics/lagging/configs", """{"configs":{"remote.storage.enable":"true"}}""");
        await lost.UntilLedAsync("restored");
        await lost.UntilSavedAsync("lagging", end: 2);
        await lost.UntilSavedAsync("late", end: 2);
        await lost.MomentAsync();
        var lagging = KafkaUuid.ToText(lost.Image.Topics["lagging"].Id);
        await TieredNode.UntilAsync(() => !lost.Image.Topics["restored"].IsRestoring, "the copies");
        _store.Refuse(
            (_, key) => key.Contains(slow, StringComparison.Ordinal) || key.Contains(lagging, StringComparison.Ordinal)
        );
        await CommitAsync("in part", "restored", "late", "lagging");
        await lost.UntilSavedAsync("restored", end: 4);
        await lost.UntilSavedAsync("late", end: 4);
        await lost.EndAsync();
        _store.Mend();

        await using var node = new TieredNode(_store);
        await node.RestoreAsync();
        await node.StartAsync();

        Assert.Equal(["whole"], node.Read("restored"));
        Assert.Equal(["whole"], node.Read("late"));

        async Task CommitAsync(string value, params string[] topics)
        {
            foreach (var each in topics)
            {
                await writer.SendAsync(each, value);
            }

            await writer.FinishAsync(commits: true);
        }
    }

    [Theory]
    [InlineData("restored")]
    [InlineData("tiered")]
    [InlineData("tiered, and never uploaded whole")]
    [InlineData("the first to be tiered")]
    [Trait("long", "tiering")]
    public async Task A_topic_that_reaches_no_savepoint_of_its_own_shows_no_part_of_a_transaction(string kind)
    {
        await using var lost = await new TieredNode(_store).StartAsync();
        var isFirst = kind == "the first to be tiered";
        await lost.Client.CreateAsync("other");
        var id = await lost.Client.CreateAsync("orders", 2, kind == "restored" ? TieredNode.Tiered : []);
        var writer = await new WireProducer(lost.Client, "bank", version2: true).InitAsync();
        var isOldWhole = kind is "restored" or "tiered";
        await CommitAsync("old", "orders");
        if (!isFirst)
        {
            await lost.Api.ChangeAsync(
                "PATCH topics/other/configs",
                """{"configs":{"remote.storage.enable":"true"}}"""
            );
            await lost.UntilLedAsync("other");
            await lost.UntilSavedAsync("other", end: 2);
            await lost.MomentAsync();
        }

        // No catalog comes until the next transaction is committed, and the second partition never uploads that.
        var topic = kind == "restored" ? "restored" : "orders";
        _store.Refuse((_, key) => IsLaterCatalog(key) || (!isOldWhole && IsSecond(key)));
        if (kind == "restored")
        {
            await TieredNode.UntilAsync(
                () => lost.Image.Topics["orders"].Pointers.All(each => each.End.Value == 2),
                "both"
            );
            await lost.Api.AskAsync<RestoreResult>("POST topics/orders/restore", new RestoreRequest(As: topic));
            await lost.UntilLedAsync(topic);
            id = lost.Image.Topics[topic].Id;
        }
        else
        {
            await lost.Api.ChangeAsync(
                "PATCH topics/orders/configs",
                """{"configs":{"remote.storage.enable":"true"}}"""
            );
            await lost.UntilLedAsync(topic);
            await TieredNode.UntilAsync(() => !isOldWhole || EndOf(1) == 2, "the first upload");
        }

        _store.Refuse((_, key) => IsLaterCatalog(key) || IsSecond(key));
        await CommitAsync("in part", topic);
        await TieredNode.UntilAsync(() => EndOf(0) == 4, "the upload");
        _store.Refuse((_, key) => IsSecond(key));
        await lost.UntilSavedAsync(topic, end: 4);
        await (isFirst ? Task.CompletedTask : lost.UntilSavedAsync("other", end: 4));
        var root = lost.Root;
        await lost.EndAsync();
        _store.Mend();

        await using var whole = new TieredNode(_store);
        await using var all = new TieredNode(_store);
        var (_, text) = await whole.RestoreAsync();
        await all.RestoreAsync(new() { From = $"s3://records/{root}", TakesAllRecords = true });
        await Task.WhenAll(whole.StartAsync(), all.StartAsync());

        Assert.Equal(isOldWhole ? ["old"] : (string[])[], whole.Read(topic));
        Assert.Equal(isOldWhole ? ["old"] : (string[])[], whole.Read(topic, 1));
        Assert.Equal(isFirst ? [] : (string[])["old"], whole.Read("other"));
        Assert.Contains("--all-records adds", text, StringComparison.Ordinal);
        Assert.Equal(["old", "in part"], all.Read(topic));

        long? EndOf(int index) => lost.Image.Topics[topic].PointerOrNull(index)?.End.Value;

        bool IsLaterCatalog(string key) => !isFirst && key.Contains("catalog", StringComparison.Ordinal);

        bool IsSecond(string key) => key.Contains($"{KafkaUuid.ToText(id)}/1/", StringComparison.Ordinal);

        async Task CommitAsync(string value, string name)
        {
            await writer.SendAsync(name, value);
            await writer.SendAsync(name, value, 1);
            await writer.SendAsync("other", value);
            await writer.FinishAsync(commits: true);
        }
    }

    [Fact]
    public void A_queue_at_the_same_offset_gets_the_dead_jobs_of_the_savepoint()
    {
        var partition = new Records.TopicIdPartition(Guid.NewGuid(), 0);

        var rewound = SavedOffsets.Rewind(Queue(""), Queue("three dead jobs"), _ => default);

        Assert.Equal("three dead jobs", rewound[0][0].Offsets[0].Metadata);

        Dictionary<int, ImmutableArray<SavedGroup>> Queue(string dead) =>
            new() { [0] = [new("workers", IsShareGroup: true, [new(partition, 3, dead)])] };
    }

    [Fact]
    [Trait("long", "tiering")]
    public async Task A_restored_mirror_copies_an_open_transaction_again_and_follows_no_deletion_until_it_is_allowed()
    {
        using var elsewhere = new WatchedStore();
        await using var source = await new TieredNode(elsewhere).StartAsync();
        await source.Client.CreateAsync("orders");
        await source.Api.ChangeAsync("PATCH topics/orders/configs", """{"configs":{"retention.ms":"-1"}}""");
        await source.WriteAsync("orders", "purged");
        var writer = await new WireProducer(source.Client, "bank", version2: true).InitAsync();
        await writer.SendAsync("orders", "debit");
        await using var lost = await new TieredNode(_store).StartAsync();
        (await lost.CliAsync("cluster alter --config backup.enable=true")).Succeeded();
        (await lost.CliAsync($"mirror create copy --from 127.0.0.1:{source.Port}")).Succeeded();
        await lost.UntilLedAsync("orders");
        await TieredNode.UntilAsync(() => lost.Tiers.Logs()[0].Partition.View.HighWatermark.Value == 2, "the copy");
        // A backup of a copy ends at the mirror's savepoint.
        await TieredNode.UntilAsync(() => lost.Image.Topics["orders"].Mirror!.Savepoint?[0].End == 2, "the savepoint");
        (await lost.CliAsync("backup now")).Succeeded();
        var before = await lost.MomentAsync();
        await writer.SendAsync("orders", "credit");
        await writer.FinishAsync(commits: true);
        await lost.UntilSavedAsync("orders", end: 4);
        await lost.EndAsync();
        await source.Api.AskAsync<PurgeResult>("POST topics/orders/purge", """{"before_offset":1}""");

        await using var node = new TieredNode(_store);
        await node.RestoreAsync(new() { At = before });
        await node.StartAsync();
        using var folder = new TempFolder();
        var properties = Path.Combine(folder.Path, "source.properties");
        await File.WriteAllTextAsync(properties, $"bootstrap.servers=127.0.0.1:{source.Port}");
        (await node.CliAsync($"mirror update copy --properties {properties}")).Succeeded();
        await TieredNode.UntilAsync(
            () => node.Image.Topics["orders"].Pointers[0] is { End.Value: 4, Hold.Records: > 0 },
            "the rest"
        );

        Assert.Equal(["purged", "debit", "credit"], node.Read("orders"));
        (await node.CliAsync("topics allow-retention orders -y")).Succeeded();
        await TieredNode.UntilAsync(() => node.Image.Topics["orders"].Pointers[0].Start.Value == 1, "the deletion");
    }

    [Fact]
    [Trait("long", "tiering")]
    public async Task On_three_nodes_no_time_shows_a_part_of_the_transactions_that_overlap_each_other()
    {
        const string Topic = "transfers";
        const int Partitions = 3;
        var voters = string.Join(',', Enumerable.Range(1, 3).Select(id => $"{id}=127.0.0.1:{FreePorts.Take(1)}"));
        var secret = ClusterSecret.New();
        await using TieredNode first = NodeOf(1),
            second = NodeOf(2),
            third = NodeOf(3);
        await Task.WhenAll(first.StartAsync(), second.StartAsync(), third.StartAsync());
        await first.Api.AskAsync<CreatedTopic>(
            "POST topics",
            $$$"""{"name":"{{{Topic}}}","partitions":{{{Partitions}}},"configs":{"remote.storage.enable":"true"}}"""
        );
        await Task.WhenAll(Enumerable.Range(0, 4).Select(writer => Task.Run(() => Transfer(writer))));
        await first.MomentAsync();

        var times = await first.Api.ListAsync<RestoreTime>("tiering/times?limit=1000");
        HashSet<int> sizes = [];
        foreach (var (place, time) in times.Skip(1).Chunk(1 + (times.Count / 12)).Select(each => each[^1]).Index())
        {
            var name = $"at-{place}";
            var request = new RestoreRequest(As: name) { At = $"{time.Time:O}" };
            await second.Api.AskAsync<RestoreResult>($"POST topics/{Topic}/restore", request);
            var read = Enumerable
                .Range(0, Partitions)
                .Select(index => third.Read(name, index).Order(StringComparer.Ordinal).ToList())
                .ToList();
            Assert.All(read, values => Assert.Equal(read[0], values));
            Assert.DoesNotContain(read[0], value => value.EndsWith("aborted", StringComparison.Ordinal));
            sizes.Add(read[0].Count);
        }

        Assert.Equal(4 * 80, sizes.Max());
        Assert.True(sizes.Count > 3, $"The restores had {string.Join(", ", sizes)} transactions.");

        TieredNode NodeOf(int id)
        {
            var node = new TieredNode(
                _store,
                ("node.id", $"{id}"),
                ("cluster.nodes", voters),
                ("cluster.secret", secret)
            );
            node.Change(options =>
                options with
                {
                    MaxLagMs = 500,
                    RangeBytes = 2000,
                    BlockBytes = 500,
                    RangesOfUpload = 32,
                }
            );
            return node;
        }

        void Transfer(int writer)
        {
            using var producer = first.Kafka.Producer(
                new ProducerConfig { TransactionalId = $"writer-{writer}", LingerMs = 0 }
            );
            producer.InitTransactions(Kafka.Patience);
            for (var number = 0; number < 100; number++)
            {
                var aborts = number % 5 == 0;
                producer.BeginTransaction();
                for (var index = 0; index < Partitions; index++)
                {
                    var value = Encoding.UTF8.GetBytes($"{writer}-{number}{(aborts ? " aborted" : "")}");
                    producer.Produce(new TopicPartition(Topic, index), new() { Value = value });
                    producer.Flush(Kafka.Patience);
                }

                (aborts ? producer.AbortTransaction : (Action<TimeSpan>)producer.CommitTransaction)(Kafka.Patience);
            }
        }
    }
}
