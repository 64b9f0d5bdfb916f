using FlyMQ.Admin.Contracts;
using FlyMQ.Hosting.Running;
using FlyMQ.TestKit.Wire;
using FlyMQ.Tiering;
using FlyMQ.Tiering.Mending;

namespace FlyMQ.Server.Tests.Buckets;

/// <summary>What an operator sees and does when a copy starts beside its original, or the bucket loses objects.</summary>
public sealed class EarnedBucketTests : IDisposable
{
    private const string Topic = "orders";

    private static readonly string[] Values = ["a", "b", "c", "d", "e", "f"];

    private readonly WatchedStore _store = new();

    public void Dispose() => _store.Dispose();

    [Fact]
    public async Task A_backup_leaves_the_bucket_to_its_quiet_original_until_it_adopts()
    {
        await using var original = await StartAsync();
        await using var copy = new TieredNode(_store, ("tiering.trash_hours", "0"));
        Directory.Delete(copy.Options.DataDir);
        FolderBackup.Write(original.Options, copy.Options.DataDir);
        await original.EndAsync();
        var changes = _store.Changes.Count;

        await copy.StartAsync();
        await copy.UntilLedAsync(Topic);
        await copy.WriteAsync(Topic, "own");
        await copy.EndAsync();
        await copy.StartAsync();
        await copy.UntilLedAsync(Topic);
        await TieredNode.UntilAsync(() => copy.Tiers.Logs()[0].LagMs > 100, "some rounds");

        Assert.Equal(changes, _store.Changes.Count);
        Assert.NotNull((await copy.Api.GetAsync<TieringInfo>("tiering")).Stranger);
        Assert.Empty((await AdoptAsync(copy)).Losses);
        await copy.UntilSavedAsync(Topic, Values.Length + 1);
        Assert.Equal([.. Values, "own"], copy.Read(Topic));
    }

    [Fact]
    public async Task A_folder_that_has_moved_waits_for_its_original_and_then_goes_on_by_itself()
    {
        await using var original = await StartAsync();
        await original.EndAsync();
        await using var moved = new TieredNode(_store);
        Directory.Delete(moved.Options.DataDir);
        Directory.Move(original.Options.DataDir, moved.Options.DataDir);
        Directory.CreateDirectory(original.Options.DataDir);
        var changes = _store.Changes.Count;

        await moved.StartAsync();
        await moved.UntilLedAsync(Topic);
        await moved.WriteAsync(Topic, "own");
        await TieredNode.UntilAsync(() => moved.Tiers.Logs()[0].LagMs > 100, "some rounds");

        Assert.Equal(changes, _store.Changes.Count);
        Assert.Contains("has moved", moved.Tiers.Stoppage, StringComparison.Ordinal);
        await moved.EndAsync();
        moved.Options = moved.Options with { Tiering = moved.Options.Tiering with { QuietCatalogMs = 50 } };
        await moved.StartAsync();
        await TieredNode.UntilAsync(
            () => moved.Image.Topics[Topic].Pointers[0].End.Value > Values.Length,
            "the upload"
        );
    }

    [Fact]
    public async Task After_a_start_with_an_empty_bucket_an_adoption_has_the_local_records_uploaded_again()
    {
        await using var node = await StartAsync();
        await node.EndAsync();
        _store.Objects.Clear();
        await node.StartAsync();
        await TieredNode.UntilAsync(() => node.Tiers.Parts.Events.FailuresOf(TierWork.Catalog) > 0, "the refusal");
        Assert.Empty(_store.Objects);

        Assert.Equal("", (await AdoptAsync(node)).Catalog);

        await TieredNode.UntilAsync(() => node.Image.Topics[Topic].Pointers[0].Rewrites > 0, "the repair");
        await node.UntilSavedAsync(Topic, Values.Length);
        await RestoreAsync(node, "again");
        Assert.Equal(Values, node.Read("again"));
    }

    [Fact]
    public async Task Lost_records_show_in_health_and_status_and_are_given_up_without_the_others()
    {
        await using var node = await StartAsync();
        await RestoreAsync(node, "cold");
        await TieredNode.UntilAsync(() => !node.Image.Topics["cold"].IsRestoring, "the copies");
        await node.Api.RefusesAsync("DELETE tiering/losses/cold", null, 409, "No record of cold is known to be lost.");
        var folder = node.Tiers.Bucket.Keys.FolderOf(new(node.Image.Topics["cold"].Id, 0));
        _store.Objects[_store.KeysWith(folder).Where(key => Path.GetExtension(key) == ".data").ElementAt(2)] = [1];

        await new Census(node.Tiers, node.Image).RunAsync();

        var tiering = await node.Api.UntilAsync<TieringInfo>("tiering", info =>
            info is { Losses: [{ State: "lost" }] }
        );
        Assert.Equal([new("cold", 0, 2, 2, 1, "lost")], tiering.Losses);
        Assert.Contains("records of 1 partition;", node.IncompleteTiers);
        Assert.Contains(
            "1 offsets from 2 to 2 of partition 0",
            await node.Api.ChangeAsync("DELETE tiering/losses/cold"),
            StringComparison.Ordinal
        );
        await node.Api.UntilAsync<TieringInfo>("tiering", info => info.Losses is []);
        Assert.Equal(["a", "b", "d", "e", "f"], node.Read("cold"));
    }

    private static async Task<AdoptionResult> AdoptAsync(TieredNode node)
    {
        var plan = await node.Api.AskAsync<AdoptionResult>("POST tiering/adopt?dry_run=true", new AdoptStranger());
        return await node.Api.AskAsync<AdoptionResult>("POST tiering/adopt", new AdoptStranger(plan.Plan));
    }

    private static async Task RestoreAsync(TieredNode node, string name)
    {
        await node.Api.AskAsync<RestoreResult>($"POST topics/{Topic}/restore", new RestoreRequest(As: name));
        await node.UntilLedAsync(name);
    }

    private async Task<TieredNode> StartAsync()
    {
        var node = await new TieredNode(_store).StartAsync();
        await node.Client.CreateAsync(Topic, 1, TieredNode.Tiered);
        await node.WriteAsync(Topic, Values);
        await node.UntilSavedAsync(Topic, Values.Length);
        return node;
    }
}
