using System.Text;
using FlyMQ.Admin.Contracts;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Records;
using FlyMQ.TestKit.Wire;
using FlyMQ.Tiering.Catalogs;
using FlyMQ.Tiering.Formats;
using FlyMQ.Tiering.Restoring;

namespace FlyMQ.Server.Tests.Buckets;

/// <summary>Restores to an earlier time, after the mistakes that a backup is for.</summary>
public sealed class RestoreAtTests : IDisposable
{
    private const string Topic = "orders",
        Route = "POST topics/orders/restore";

    private static readonly string[] Values = ["a", "b", "c"];

    private readonly WatchedStore _store = new();

    public void Dispose() => _store.Dispose();

    [Theory]
    [InlineData("purge")]
    [InlineData("retention")]
    [InlineData("switching off")]
    [InlineData("deletion")]
    public async Task A_topic_comes_back_as_it_was_before_a_mistake_and_a_sweep(string mistake)
    {
        await using var node = await StartAsync();
        await node.WriteAsync(Topic, Values);
        // The records wait for their upload, and share a range with later ones.
        var before = await node.MomentAsync();
        Assert.False(node.Image.Topics[Topic].Pointers[0].HasRecords);
        await node.WriteAsync(Topic, "later");
        await MakeAsync(node, mistake);
        await node.MomentAsync();
        await new History(node.Tiers, await node.FenceAsync()).SweepAsync();

        var run = (await node.CliAsync($"topics restore orders --as back --at {before}")).Succeeded();
        await node.UntilLedAsync("back");
        await node.WriteAsync("back", "new");

        Assert.Contains($"as it was at {before}", run.Output, StringComparison.Ordinal);
        Assert.Equal([.. Values, "new"], node.Read("back"));
        await TieredNode.UntilAsync(() => !node.Image.Topics["back"].IsRestoring, "the copies");
    }

    [Fact]
    public async Task A_purge_and_a_deletion_print_the_command_that_brings_all_records_back()
    {
        await using var node = await StartAsync();
        await node.WriteAsync(Topic, Values);
        await UndoAsync("purge", "unpurged");
        await node.WriteAsync(Topic, "later");
        await UndoAsync("delete", Topic);

        Assert.Equal(Values, node.Read("unpurged"));
        Assert.Equal(["later"], node.Read(Topic));

        async Task UndoAsync(string mistake, string name)
        {
            var answer = (await node.CliAsync($"topics {mistake} {Topic} -y")).Succeeded().Output;
            var command = answer.Split('"')[1].Replace("NAME", name, StringComparison.Ordinal);
            (await node.CliAsync(command["flymq-cli ".Length..])).Succeeded();
            await node.UntilLedAsync(name);
        }
    }

    [Theory]
    [InlineData(new long[] { 10, 20, 30, 40 }, 1)]
    [InlineData(new long[] { 10, 20, 30, 5, 40 }, 1)]
    [InlineData(new long[] { 99, 10, 15, 20, 30 }, 3)]
    [InlineData(new long[] { 5, 99, 10, 20, 30 }, 3)]
    [InlineData(new long[] { 10, 20, 5, 30 }, 1)]
    [InlineData(new long[] { 30, 40 }, -1)]
    public void A_wrong_stamp_hides_no_catalog(long[] stamps, int place) =>
        Assert.Equal(
            place,
            CatalogHistory.PlaceAt([.. stamps.Select(stamp => new ListedCatalog(default, 0, stamp))], atMs: 25)
        );

    [Fact]
    public async Task Values_that_compaction_has_replaced_come_back()
    {
        await using var node = await new TieredNode(_store, ("storage.cleaner_backoff_ms", "10")).StartAsync();
        await node.Client.CreateAsync(
            Topic,
            1,
            [.. TieredNode.Tiered, ("cleanup.policy", "compact"), ("max.compaction.lag.ms", "1")]
        );
        _store.Refuse((_, key) => key.EndsWith(".data", StringComparison.Ordinal));
        await WriteKeyedAsync(node, "a=good", "b=good");
        var before = await node.MomentAsync();
        await WriteKeyedAsync(node, "a=bad", "b=bad");
        _store.Mend();
        await TieredNode.UntilAsync(() => node.Image.Topics[Topic].Pointers[0].CleanedBelow.Value == 4, "a pass");
        await node.MomentAsync();
        await new History(node.Tiers, await node.FenceAsync()).SweepAsync();

        await node.Api.AskAsync<RestoreResult>(Route, new RestoreRequest(As: "back") { At = before });
        await node.UntilLedAsync("back");

        Assert.Equal(["good", "good"], node.Read("back"));
    }

    [Fact]
    public async Task A_cluster_comes_back_to_a_listed_time_with_the_offsets_and_topics_of_that_time()
    {
        await using var lost = await StartAsync();
        await lost.WriteAsync(Topic, Values);
        await lost.Client.CommitAsync("readers", Topic, 2);
        var before = await lost.MomentAsync();
        await lost.WriteAsync(Topic, "later");
        await lost.Client.CommitAsync("readers", Topic, 4);
        await lost.Client.CreateAsync("younger");
        await MakeAsync(lost, "purge");
        await lost.MomentAsync();
        Assert.Contains(
            before,
            (await lost.CliAsync("topics restore orders --list-times")).Succeeded().Output,
            StringComparison.Ordinal
        );
        await lost.EndAsync();

        await using var node = new TieredNode(_store);
        Assert.Contains(before, (await node.RestoreAsync(new() { ListsTimes = true })).Text.Split('\n'));
        var tooEarly = await node.RestoreAsync(new() { At = "2020-01-01T00:00:00Z" });
        var (code, text) = await node.RestoreAsync(new() { At = before });
        await node.StartAsync();

        Assert.Equal((1, 0), (tooEarly.Code, code));
        Assert.Contains(
            "no catalog from 2020-01-01T00:00:00.000Z or before. Its oldest is from 20",
            tooEarly.Text,
            StringComparison.Ordinal
        );
        Assert.Contains($"by its catalog of {before}", text, StringComparison.Ordinal);
        Assert.Equal(Values, node.Read(Topic));
        Assert.Equal([2], await node.Kafka.CommittedAsync("readers"));
        Assert.Null(node.Image.TopicOrNull("younger"));
    }

    [Fact]
    public async Task Two_deleted_topics_of_one_name_are_told_apart_and_one_that_is_given_up_is_gone_from_all_times()
    {
        await using var node = await StartAsync();
        var first = KafkaUuid.ToText(node.Image.Topics[Topic].Id);
        await node.WriteAsync(Topic, "first");
        var before = await node.MomentAsync();
        await node.Client.DeleteAsync(Topic);
        var second = KafkaUuid.ToText(await node.Client.CreateAsync(Topic, 1, TieredNode.Tiered));
        await node.WriteAsync(Topic, "second");
        var between = await node.MomentAsync();
        await node.Client.DeleteAsync(Topic);

        var planned = await node.Api.AskAsync<RestoreResult>($"{Route}?dry_run=true", new RestoreRequest());
        var early = await node.Api.AskAsync<RestoreResult>($"{Route}?dry_run=true", new RestoreRequest { At = before });
        (await node.CliAsync($"topics restore orders --as second --deleted --at {between}")).Succeeded();
        await node.UntilLedAsync("second");
        Assert.Equal(["second"], node.Read("second"));
        await TieredNode.UntilAsync(() => !node.Image.Topics["second"].IsRestoring, "the copies");
        (await node.CliAsync($"topics restore orders --id={first}")).Succeeded();
        await node.UntilLedAsync(Topic);
        await node.Api.ChangeAsync($"DELETE tiering/trash/{second}");
        await new History(node.Tiers, await node.FenceAsync()).SweepAsync();

        Assert.Contains(planned.Notes!, note => note.Contains($"--id={first}", StringComparison.Ordinal));
        Assert.Contains(early.Notes ?? [], note => note.Contains($"--id={second}", StringComparison.Ordinal));
        Assert.Equal(["first"], node.Read(Topic));
        Assert.Empty(_store.KeysWith(second));
        await node.Api.RefusesAsync(Route, new RestoreRequest(As: "x") { At = between }, 404, "has left the trash");
        await node.Api.RefusesAsync(Route, new RestoreRequest(As: "x") { At = "soon" }, 400, "soon");
        await node.Api.RefusesAsync(Route, new RestoreRequest(As: "x") { Id = second }, 404, second);
        await node.Api.AskAsync<RestoreResult>(Route, new RestoreRequest(As: "x") { At = before });
    }

    [Fact]
    public async Task A_damaged_catalog_manifest_or_object_of_groups_costs_only_what_came_after_the_one_before()
    {
        await using var lost = await new TieredNode(_store).StartAsync();
        await lost.Client.CreateAsync(Topic, 1, TieredNode.Tiered);
        foreach (var (place, value) in Values.Index())
        {
            await lost.WriteAsync(Topic, value);
            await lost.Client.CommitAsync("readers", Topic, place);
            await lost.UntilSavedAsync(Topic, end: place + 1);
        }

        await lost.MomentAsync();
        await lost.EndAsync();
        var shard = _store.KeysWith("/groups/").GroupBy(Path.GetDirectoryName).MaxBy(keys => keys.Count())!;
        string[] damaged = [_store.KeysWith("/catalog/")[^1], _store.KeysWith(".manifest")[^1], shard.Last()];
        Array.ForEach(damaged, key => _store.Objects[key][^9] ^= 1);

        await using var node = new TieredNode(_store);
        var (code, text) = await node.RestoreAsync();
        await node.StartAsync();

        Assert.Equal(0, code);
        Assert.All(damaged[..2], key => Assert.Contains($"{key} is damaged", text, StringComparison.Ordinal));
        Assert.Contains("orders-0 lacks the offsets 2 to 2", text, StringComparison.Ordinal);
        Assert.Equal(["a", "b"], node.Read(Topic));
        Assert.Equal([1], await node.Kafka.CommittedAsync("readers"));
    }

    [Fact]
    public async Task A_dry_run_names_the_records_whose_objects_are_gone_and_the_restored_cluster_can_give_them_up()
    {
        await using var node = await new TieredNode(_store).StartAsync();
        await node.Client.CreateAsync(Topic, 1, TieredNode.Tiered);
        await node.WriteAsync(Topic, Values);
        await node.UntilSavedAsync(Topic, end: 3);
        await node.EndAsync();
        _store.Objects.TryRemove(_store.KeysWith(".data")[1], out _);

        await using var other = new TieredNode(_store);

        Assert.Contains(
            "The offsets 1 to 1 cannot be read",
            (await other.RestoreAsync(isDryRun: true)).Text,
            StringComparison.Ordinal
        );
        await other.RestoreAsync();
        await other.StartAsync();
        await TieredNode.UntilAsync(
            () => TierLoss.In(other.Image).Any(loss => loss.Stage == LossStage.Unmended),
            "the loss"
        );
        (await other.CliAsync("tiering give-up orders -y")).Succeeded();
        await TieredNode.UntilAsync(() => !other.Image.Topics[Topic].IsRestoring, "the copies");
        Assert.Equal(["a", "c"], other.Read(Topic));
    }

    private static async Task WriteKeyedAsync(TieredNode node, params string[] records)
    {
        using var batch = new RecordBatchBuilder();
        foreach (var record in records.Select(Encoding.UTF8.GetBytes))
        {
            batch.Append(Batches.NowMs(), record[..1], record[2..]);
        }

        await node.Client.AppendAsync(Topic, batch.Build());
    }

    private static async Task MakeAsync(TieredNode node, string mistake)
    {
        switch (mistake)
        {
            case "purge":
                (await node.CliAsync("topics purge orders --yes")).Succeeded();
                break;
            case "retention":
                await node.Api.ChangeAsync("PATCH topics/orders/configs", """{"configs":{"retention.ms":"1"}}""");
                await TieredNode.UntilAsync(() => node.Image.Topics[Topic].Pointers[0].Start.Value == 4, "retention");
                break;
            case "switching off":
                await node.Api.ChangeAsync(
                    "PATCH topics/orders/configs",
                    """{"configs":{"remote.storage.enable":"false","remote.log.delete.on.disable":"true"}}"""
                );
                break;
            default:
                await node.Client.DeleteAsync(Topic);
                await node.Client.CreateAsync(Topic, 1, TieredNode.Tiered);
                break;
        }
    }

    /// <summary>A node that uploads late, and many batches in a range.</summary>
    private async Task<TieredNode> StartAsync()
    {
        var node = new TieredNode(_store, ("storage.retention_check_interval_ms", "100"));
        node.Change(options => options with { MaxLagMs = 3_600_000, RangeBytes = 1 << 20 });
        await node.StartAsync();
        await node.Client.CreateAsync(Topic, 1, TieredNode.Tiered);
        return node;
    }
}
