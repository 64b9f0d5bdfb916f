using FlyMQ.Broker.Groups;
using FlyMQ.Coordination;
using FlyMQ.Coordination.Groups;
using FlyMQ.Coordination.Groups.Share;
using FlyMQ.Metadata;
using FlyMQ.Protocol;
using FlyMQ.Quorum.Nodes;
using FlyMQ.ShareGroups.Windows;

namespace FlyMQ.ShareGroups.Leaders;

/// <summary>
/// Takes the loads and stores of partitions' leaders to the shards of their groups. An answer without an error means
/// that the shard's log has committed the decision. Any thread.
/// </summary>
public sealed class ShareCoordinators : IDisposable
{
    private static readonly NodeCall<LoadShare, ShareAnswer> Load = NodeCall.Of<LoadShare, ShareAnswer>(
        NodeApi.LoadShare
    );
    private static readonly NodeCall<StoreShare, ShareAnswer> Store = NodeCall.Of<StoreShare, ShareAnswer>(
        NodeApi.StoreShare
    );

    private static readonly ShareAnswer Unreached = new(ErrorCode.CoordinatorNotAvailable);

    private readonly IMetadataQuorum _metadata;
    private readonly GroupCoordinator _groups;
    private readonly NodeCalls _calls;

    public ShareCoordinators(ShareParts parts, GroupCoordinator groups)
    {
        _metadata = parts.Metadata;
        _groups = groups;
        _calls = parts.NewCalls();
        _calls.Serve(Load, (load, caller) => ServeAsync(load, caller.Abandoned));
        _calls.Serve(Store, (store, caller) => ServeAsync(store, caller.Abandoned));
    }

    public async ValueTask<ShareAnswer> LoadAsync(LoadShare load, CancellationToken abandoned) =>
        _groups.PartitionOf(load.Key.Group) is null
            ? new ShareAnswer(ErrorCode.GroupIdNotFound)
            : await _calls.TryAskAsync(Load, CoordinatorOf(load.Key), load, abandoned).ConfigureAwait(false)
                ?? Unreached;

    public async ValueTask<ShareAnswer> StoreAsync(StoreShare store, CancellationToken abandoned) =>
        await _calls.TryAskAsync(Store, CoordinatorOf(store.Key), store, abandoned).ConfigureAwait(false) ?? Unreached;

    public void Dispose() => _calls.Dispose();

    private int CoordinatorOf(ShareKey key) =>
        _groups.PartitionOf(key.Group) is { } shard
        && _metadata.Image.TopicOrNull(TopicNames.ConsumerOffsets)?.PartitionOrNull(shard) is { } partition
            ? partition.Leader
            : PartitionImage.NoLeader;

    private ValueTask<ShareAnswer> ServeAsync(LoadShare load, CancellationToken abandoned) =>
        DecideAsync(
            load.Key.Group,
            bytes: 0,
            (shares, effects, context) =>
            {
                var (error, head, pages) = shares.Load(
                    load.Key.Group,
                    load.Key.Partition,
                    load.LeaderEpoch.Value,
                    effects,
                    context
                );
                return new ShareAnswer(error, shares.LacksMemory, head is null ? null : new ShareState(head, pages!));
            },
            abandoned
        );

    private ValueTask<ShareAnswer> ServeAsync(StoreShare store, CancellationToken abandoned)
    {
        var ((group, partition), (head, pages)) = store;
        return DecideAsync(
            group,
            pages.Sum(SharePositions.BytesOf),
            (shares, effects, _) =>
                new ShareAnswer(shares.Store(group, partition, head, pages, effects), shares.LacksMemory),
            abandoned
        );
    }

    private ValueTask<ShareAnswer> DecideAsync(
        string group,
        long bytes,
        Func<ShardShares, Effects, ShardContext, ShareAnswer> decide,
        CancellationToken abandoned
    ) =>
        _groups.AskForNodeAsync(
            group,
            (GroupShard shard, Effects effects, ShardContext context) => decide(shard.Shares, effects, context),
            static error => new ShareAnswer(error),
            bytes,
            abandoned
        );
}
