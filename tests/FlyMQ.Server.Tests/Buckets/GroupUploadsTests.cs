using FlyMQ.Broker.Tiering;
using FlyMQ.TestKit.Wire;
using FlyMQ.Tiering.Formats;

namespace FlyMQ.Server.Tests.Buckets;

/// <summary>A savepoint and the coordinator's own loop upload a shard's offsets at the same time.</summary>
public sealed class GroupUploadsTests : IDisposable
{
    private readonly WatchedStore _store = new();

    public void Dispose() => _store.Dispose();

    [Fact]
    public async Task A_shard_stays_saved_while_another_upload_is_on_its_way_but_not_after_one_has_failed()
    {
        await using var node = await new TieredNode(_store).StartAsync();
        await node.Client.CreateAsync("orders", 1, TieredNode.Tiered);
        await node.UntilSavedAsync("orders", end: 0);
        // Only reading needs the groups and the partitions.
        var uploads = new GroupUploads(node.Tiers, groups: null!, partitions: null!);
        var (first, second) = (NewShard(), NewShard());
        await uploads.SaveAsync([first]);
        TaskCompletionSource began = new(),
            released = new();
        _store.Delay = key => IsOfGroups(key) && began.TrySetResult() ? released.Task : Task.CompletedTask;

        var saving = uploads.SaveAsync([second]);
        await began.Task;
        var meanwhile = await IsSavedAsync(first);
        released.SetResult();
        await saving;
        var afterwards = await IsSavedAsync(second);
        _store.Refuse((_, key) => IsOfGroups(key));
        await uploads.SaveAsync([NewShard()]);

        Assert.Equal((true, true, false), (meanwhile, afterwards, await IsSavedAsync(second)));

        async Task<bool> IsSavedAsync(GroupUploads.ReadShard shard) =>
            (await uploads.SaveAsync([shard with { Bytes = default }])).Contains(shard.Object);
    }

    private static bool IsOfGroups(string key) => key.Contains("/groups/", StringComparison.Ordinal);

    private static GroupUploads.ReadShard NewShard() =>
        new(default, default, default, Hash: [], new GroupsId(0, new(1, Guid.NewGuid()), default), new byte[1]);
}
