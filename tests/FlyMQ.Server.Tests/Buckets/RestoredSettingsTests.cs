using System.Text;
using FlyMQ.Admin.Contracts;
using FlyMQ.Metadata;
using FlyMQ.Records;
using FlyMQ.Server.Tests.Admin.Routes;
using FlyMQ.TestKit.Wire;
using FlyMQ.Tiering;
using FlyMQ.Tiering.Formats;

namespace FlyMQ.Server.Tests.Buckets;

/// <summary>A restored topic has the settings that held for it, and loses no record until an operator agrees.</summary>
public sealed class RestoredSettingsTests : IDisposable
{
    private const string Topic = "orders";
    private const string Route = "POST topics/orders/restore";
    private const long MonthMs = 30L * 24 * 3_600_000;

    private static readonly (string, string) Forever = ("topics.retention_ms", "-1");
    private static readonly (string, string) Compacts = ("topics.cleanup_policy", "compact");
    private static readonly string[] Old = ["a", "b", "c"];
    private static readonly string[] All = [.. Old, "young"];

    private readonly WatchedStore _store = new();

    public void Dispose() => _store.Dispose();

    [Fact]
    public async Task A_restored_cluster_has_the_values_of_the_lost_nodes_file()
    {
        await LoseAsync(Forever, ("topics.max_message_bytes", "4711"));
        await using var node = new TieredNode(_store, ("topics.retention_bytes", "1"));

        var (_, text) = await node.RestoreAsync();
        await node.StartAsync();
        await TieredNode.UntilAsync(() => node.Image.Topics[Topic].HeldRecords is null, "the end of a needless hold");

        Assert.Contains("max.message.bytes=4711, retention.bytes=-1, retention.ms=-1", text, StringComparison.Ordinal);
        Assert.Equal("4711", node.Image.Topics[Topic].Configs["max.message.bytes"]);
        Assert.Equal(All, node.Read(Topic));
    }

    [Fact]
    public async Task A_topic_that_its_nodes_file_has_compacted_comes_back_compacted()
    {
        var source = await LoseAsync(Compacts, ("topics.min_compaction_lag_ms", $"{2 * MonthMs}"));
        await using var node = await new TieredNode(_store).StartAsync();

        var restored = await node.Api.AskAsync<RestoreResult>(Route, new RestoreRequest(source));
        await node.UntilLedAsync(Topic);

        Assert.Equal((true, null), (restored.KnowsInherited, restored.HeldRecords));
        Assert.True((await node.Api.GetAsync<TopicInfo>("topics/orders")).Compacted);
        Assert.Equal(All, node.Read(Topic));
    }

    [Fact]
    public async Task A_topic_from_the_trash_has_the_values_that_held_at_its_deletion()
    {
        await using var node = await FillAsync(new TieredNode(_store, Forever));
        await node.Client.DeleteAsync(Topic);
        await node.Api.ChangeAsync("PATCH cluster/configs", """{"configs":{"log.retention.ms":"1000"}}""");
        await TieredNode.UntilAsync(() => node.Image.Tiers!.Inherited!["retention.ms"] == "1000", "the new value");

        await node.Api.AskAsync<RestoreResult>(Route, new RestoreRequest());
        await node.UntilLedAsync(Topic);

        Assert.Equal("-1", node.Image.Topics[Topic].Configs["retention.ms"]);
        Assert.Equal(All, node.Read(Topic));
    }

    [Fact]
    [Trait("long", "tiering")]
    public async Task Retention_takes_nothing_after_the_restore_of_an_earlier_release_until_an_operator_agrees()
    {
        MakeCatalogsOld(await LoseAsync(Forever));
        await using var node = new TieredNode(_store);

        var (_, text) = await node.RestoreAsync();
        await node.StartAsync();
        await TieredNode.UntilAsync(
            () => node.Tiers.HoldWarning?.Contains(" 3 record", StringComparison.Ordinal) == true,
            "the warning"
        );
        await node.WriteAsync(Topic, "new");
        await node.UntilSavedAsync(Topic, end: 5);

        Assert.Contains("The catalog lacks the defaults", text, StringComparison.Ordinal);
        Assert.Contains("records now: orders 3", text, StringComparison.Ordinal);
        foreach (
            var command in (string[])
                ["topics describe orders", "tiering status", "topics allow-retention orders --dry-run"]
        )
        {
            Assert.Contains(
                "up to 3 record",
                (await node.CliAsync(command)).Succeeded().Output,
                StringComparison.Ordinal
            );
        }

        Assert.Equal([.. All, "new"], node.Read(Topic));
        (await node.CliAsync("topics allow-retention --all --yes")).Succeeded();
        await node.Api.UntilAsync<Page<PartitionInfo>>("topics/orders/partitions", page =>
            page.Items[0].StartOffset == 3
        );
        Assert.Equal(["young", "new"], node.Read(Topic));
    }

    [Theory]
    [InlineData("delete", 3)]
    [InlineData("compact", 4)]
    public async Task Rules_that_the_source_may_not_have_had_wait_for_an_operator(string policy, long wouldGo)
    {
        var source = MakeCatalogsOld(await LoseAsync(Forever));
        (string, string)[] eager = [("storage.cleaner_backoff_ms", "10"), ("topics.max_compaction_lag_ms", "1")];
        await using var node = await new TieredNode(_store, [("topics.cleanup_policy", policy), .. eager]).StartAsync();

        var restored = await node.Api.AskAsync<RestoreResult>(Route, new RestoreRequest(source));
        await TieredNode.UntilAsync(
            () => node.Image.Topics[Topic] is { IsRestoring: false } topic && topic.HeldRecords == wouldGo,
            "the copies and the count"
        );
        await node.UntilSavedAsync(Topic, end: 4);

        Assert.Equal((false, wouldGo), (restored.KnowsInherited, restored.HeldRecords));
        Assert.Equal(All, node.Read(Topic));
        await node.Api.ChangeAsync("DELETE topics/orders/retention-hold");
        await TieredNode.UntilAsync(
            () => node.Tiers.Logs()[0].Partition.View.Tier!.Bounds is { Start.Value: 3 } or { CleanedBelow.Value: 4 },
            "the deletion"
        );
        Assert.Equal(["young"], node.Read(Topic));
    }

    [Fact]
    public async Task A_restored_topic_keeps_its_source_until_a_catalog_has_it()
    {
        var source = await LoseAsync(Forever);
        await using var node = await new TieredNode(_store).StartAsync();
        await node.Client.CreateAsync("other", 1, TieredNode.Tiered);
        await node.UntilSavedAsync("other", end: 0);
        _store.Refuse((verb, key) => verb == "PUT" && key.Contains("/catalog/", StringComparison.Ordinal));

        await node.Api.AskAsync<RestoreResult>(Route, new RestoreRequest(source));
        await TieredNode.UntilAsync(() => _store.KeysWith(".data").Length == 2 * All.Length, "the copies");
        var failures = node.Tiers.Parts.Events.FailuresOf(TierWork.Catalog);
        await TieredNode.UntilAsync(
            () => node.Tiers.Parts.Events.FailuresOf(TierWork.Catalog) > failures + 2,
            "more rounds"
        );

        Assert.True(node.Image.Topics[Topic].IsRestoring);
        _store.Mend();
        await TieredNode.UntilAsync(() => !node.Image.Topics[Topic].IsRestoring, "a catalog");
    }

    /// <summary>All records have one key, and all but the last are a month old.</summary>
    private static async Task<TieredNode> FillAsync(TieredNode node)
    {
        await node.StartAsync();
        await node.Client.CreateAsync(Topic, 1, ("remote.storage.enable", "true"));
        foreach (var value in All)
        {
            using var batch = new RecordBatchBuilder();
            batch.Append(
                Batches.NowMs() - (Old.Contains(value) ? MonthMs : 0),
                "k"u8.ToArray(),
                Encoding.UTF8.GetBytes(value)
            );
            await node.Client.AppendAsync(Topic, batch.Build());
        }

        await node.UntilSavedAsync(Topic, All.Length);
        return node;
    }

    /// <returns>The address of the lost cluster.</returns>
    private async Task<string> LoseAsync(params (string, string)[] settings)
    {
        await using var lost = await FillAsync(new TieredNode(_store, settings));
        return $"s3://records/{lost.Root}";
    }

    /// <summary>Takes from the catalogs what those of 0.2.0 lack.</summary>
    private string MakeCatalogsOld(string source)
    {
        Assert.True(KafkaUuid.TryParse(source.Split('/')[^2], out var clusterId));
        foreach (var key in _store.KeysWith("/catalog/"))
        {
            var id = new ObjectKeys("flymq", clusterId).CatalogOrNull(key)!.Value;
            var image = CatalogFormat.Decode(id, _store.Objects[key]);
            image = image with
            {
                Tiers = image.Tiers! with { Inherited = null },
                Features = image.Features.SetItem(MetadataVersions.Feature, MetadataVersions.ComparedLogs),
            };
            _store.Objects[key] = CatalogFormat.Encode(id, image).ToArray();
        }

        return source;
    }
}
