using System.Collections.Concurrent;
using FlyMQ.Admin.Contracts;
using FlyMQ.Metadata.Tiers;
using FlyMQ.TestKit.Wire;
using FlyMQ.Tiering;

namespace FlyMQ.Server.Tests.Buckets;

/// <summary>Long work with a bucket that is flaky or is the wrong one, and with a source that does not stay as it was.</summary>
public sealed class FaultyBucketTests : IDisposable
{
    private const string Topic = "orders";

    private static readonly string[] Values = ["a", "b", "c", "d", "e", "f", "g", "h"];

    private readonly WatchedStore _store = new();

    public void Dispose() => _store.Dispose();

    [Fact]
    public async Task Uploads_and_one_sweep_get_through_though_each_change_fails_twice_and_one_always()
    {
        ConcurrentDictionary<(string, string), int> attempts = [];
        string? stuck = null;
        _store.Refuse(
            (verb, key) =>
                key.Contains("/topics/", StringComparison.Ordinal)
                && (key == stuck || attempts.AddOrUpdate((verb, key), 1, (_, count) => count + 1) <= 2)
        );
        await using var node = await StartAsync(("tiering.trash_hours", "0"));
        await node.Client.DeleteAsync(Topic);
        stuck = _store.KeysWith("/topics/")[0];

        await node.SweepAsync();

        Assert.Equal([stuck], _store.KeysWith("/topics/"));
    }

    [Fact]
    public async Task A_sweep_that_has_begun_deletes_nothing_once_a_stranger_is_known()
    {
        await using var node = await StartAsync(("tiering.trash_hours", "0"));
        await node.Client.DeleteAsync(Topic);
        var (catalog, before) = (await node.FenceAsync(), _store.KeysWith("/topics/"));
        _store.Objects[node.Tiers.Bucket.Keys.Of(new ObjectId(1_000_000, Guid.NewGuid()))] = [];
        await node.Client.CreateAsync("change");
        await TieredNode.UntilAsync(() => node.Image.Tiers!.Stranger is not null, "the stranger");

        await node.SweepAsync(catalog);

        Assert.Equal(before, _store.KeysWith("/topics/"));
    }

    [Fact]
    public async Task A_controller_writes_no_catalog_to_another_bucket_and_replaces_deleted_ones_in_its_own()
    {
        await using var node = await StartAsync();
        await node.EndAsync();
        var records = _store.KeysWith("/topics/").ToDictionary(key => key, key => _store.Objects[key]);
        _store.Objects.Clear();

        await node.StartAsync();
        await node.Client.CreateAsync("new", 1, TieredNode.Tiered);
        await node.WriteAsync("new", "x");
        await TieredNode.UntilAsync(() => node.Tiers.Parts.Events.FailuresOf(TierWork.Catalog) > 1, "the refusal");

        Assert.Empty(_store.Objects);
        Assert.All(records, each => _store.Objects[each.Key] = each.Value);
        await node.UntilSavedAsync("new", end: 1);
    }

    [Fact]
    public async Task A_restore_behind_a_slow_one_keeps_its_records_when_the_source_sweeps_its_manifest()
    {
        var source = await LeaveSourceAsync();
        await using var node = await new TieredNode(_store).StartAsync();
        var slow = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var waiting = 0;
        _store.Delay = key =>
            key.EndsWith(".data", StringComparison.Ordinal) && Interlocked.Increment(ref waiting) > 0
                ? slow.Task
                : Task.CompletedTask;
        await RestoreAsync(node, source, "first");
        await TieredNode.UntilAsync(() => Volatile.Read(ref waiting) > 0, "the first copy");
        var lists = ListsIn(node.Root).Length;

        await RestoreAsync(node, source, "second");
        await TieredNode.UntilAsync(() => ListsIn(node.Root).Length == 2 * lists, "the manifest and its pages");
        Remove(ListsIn(source));
        slow.SetResult();

        await TieredNode.UntilAsync(() => !node.Image.Topics["second"].IsRestoring, "the copies");
        Remove(_store.KeysWith(source));
        await node.UntilLedAsync("second");
        Assert.Equal(Values, node.Read("second"));

        string[] ListsIn(string root) =>
            [.. _store.KeysWith(root).Where(key => Path.GetExtension(key) is ".manifest" or ".page")];
    }

    [Fact]
    public async Task An_object_that_the_source_has_deleted_does_not_hold_up_the_later_ones()
    {
        var source = await LeaveSourceAsync();
        var data = DataIn(source);
        Remove(_store.KeysWith(data[0]));
        await using var node = await new TieredNode(_store).StartAsync();

        await RestoreAsync(node, source, Topic);

        await node.UntilLedAsync(Topic);
        await TieredNode.UntilAsync(() => DataIn(node.Root).SequenceEqual(data[1..]), "the other copies");
        Assert.True(node.Image.Topics[Topic].IsRestoring);

        string[] DataIn(string root) =>
            [
                .. _store
                    .KeysWith(root)
                    .Where(key => Path.GetExtension(key) == ".data")
                    .Select(key => key.Split('/')[^1]),
            ];
    }

    [Fact]
    public async Task A_topic_that_is_deleted_before_its_copy_is_complete_outlives_its_source_in_the_trash()
    {
        var source = await LeaveSourceAsync();
        await using var node = await new TieredNode(_store).StartAsync();
        _store.Refuse((verb, _) => verb == "COPY");
        await RestoreAsync(node, source, Topic);
        await node.Client.DeleteAsync(Topic);

        _store.Mend();
        await TieredNode.UntilAsync(() => !node.Image.Tiers!.Trash.Topics.Single().Topic.IsRestoring, "the copies");
        Remove(_store.KeysWith(source));

        await node.Api.AskAsync<RestoreResult>($"POST topics/{Topic}/restore", new RestoreRequest());
        await node.UntilLedAsync(Topic);
        Assert.Equal(Values, node.Read(Topic));
    }

    private static Task<RestoreResult> RestoreAsync(TieredNode node, string source, string name) =>
        node.Api.AskAsync<RestoreResult>(
            $"POST topics/{Topic}/restore",
            new RestoreRequest($"s3://records/{source}", As: name)
        );

    private void Remove(string[] keys) => Array.ForEach(keys, key => _store.Objects.TryRemove(key, out _));

    /// <returns>The root of a cluster that has ended.</returns>
    private async Task<string> LeaveSourceAsync()
    {
        await using var other = await StartAsync();
        return other.Root;
    }

    private async Task<TieredNode> StartAsync(params (string, string)[] settings)
    {
        var node = await new TieredNode(_store, settings).StartAsync();
        await node.Client.CreateAsync(Topic, 1, TieredNode.Tiered);
        await node.WriteAsync(Topic, Values);
        await node.UntilSavedAsync(Topic, Values.Length);
        return node;
    }
}
