using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Security.Cryptography;
using FlyMQ.Broker.Coordinators;
using FlyMQ.Broker.Groups;
using FlyMQ.Coordination;
using FlyMQ.Coordination.Groups;
using FlyMQ.Coordination.Groups.Share;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Partitions;
using FlyMQ.Records;
using FlyMQ.Tiering;
using FlyMQ.Tiering.Formats;

namespace FlyMQ.Broker.Tiering;

/// <summary>
/// Saves the offsets of this node's groups in the bucket, one object for each shard that has changed. Savepoints have it
/// do so. While none comes, its own loop does.
/// </summary>
internal sealed class GroupUploads(NodeTiers tiers, GroupCoordinator groups, PartitionSet partitions)
{
    private const int UploadsAtOnce = 8;

    private static readonly TimeSpan LongestRead = TimeSpan.FromSeconds(1);

    private readonly TierParts _parts = tiers.Parts;
    private readonly ConcurrentDictionary<int, ReadShard> _saved = [];
    private long _nextMs = long.MinValue;

    private bool MaySave => _parts.Store is not null && tiers.MayWrite;

    public async Task RunOnceAsync()
    {
        if (!MaySave)
        {
            // The stranger's objects may be the newest, and they stay so unless all shards are saved again.
            _saved.Clear();
        }
        else if (_parts.MonotonicMs() >= Volatile.Read(ref _nextMs))
        {
            await SaveAsync(await ReadAsync().ConfigureAwait(false)).ConfigureAwait(false);
            Volatile.Write(ref _nextMs, _parts.MonotonicMs() + _parts.Options.CatalogIntervalMs);
        }
    }

    /// <summary>Takes the offsets of the shards into memory. It leaves out those that cannot answer now.</summary>
    public async Task<List<ReadShard>> ReadAsync()
    {
        Volatile.Write(ref _nextMs, _parts.MonotonicMs() + (2 * _parts.Options.CatalogIntervalMs));
        var shards = MaySave ? groups.LoadedShards : [];
        return [.. (await Task.WhenAll(shards.Select(ReadIfChangedAsync)).ConfigureAwait(false)).OfType<ReadShard>()];
    }

    /// <returns>The objects of the shards that are in the bucket now.</returns>
    public async Task<ImmutableArray<GroupsId>> SaveAsync(List<ReadShard> shards)
    {
        try
        {
            foreach (var piece in shards.Where(shard => !shard.Bytes.IsEmpty).Chunk(UploadsAtOnce))
            {
                await tiers.FindBucketAsync().ConfigureAwait(false);
                await Task.WhenAll(piece.Select(PutAsync)).ConfigureAwait(false);
            }
        }
        catch (ObjectStoreException e)
        {
            _parts.Events.Failed(TierWork.Groups, e);
        }

        return [.. shards.Select(shard => shard.Object).Where(id => _saved.GetValueOrDefault(id.Shard)?.Object == id)];
    }

    private static ImmutableArray<SavedGroup> GroupsOf(GroupShard shard, ShardContext context) =>
        [
            .. shard
                .Entries.Select(id =>
                    shard.Shares.Find(id) is { } share
                        ? new SavedGroup(
                            id,
                            IsShareGroup: true,
                            [
                                .. from position in share.Positions.Partitions
                                let progress = position.Value.ProgressAt(context.UnixMs)
                                where progress is not null
                                let start = progress.Value.StartOffset
                                select new SavedOffset(
                                    position.Key,
                                    start,
                                    DeadPages.ToText(position.Value, start),
                                    position.Value.Head!.MirroredAtMs != 0
                                ),
                            ]
                        )
                        : new SavedGroup(
                            id,
                            IsShareGroup: false,
                            [
                                .. from each in shard.AllCommittedOffsets(id, context)
                                let topicId = context.Topics.IdOf(each.Topic)
                                where topicId is not null
                                select new SavedOffset(
                                    new(topicId.Value, each.Partition),
                                    each.Value.Offset,
                                    each.Value.Metadata,
                                    each.Value.IsMirrored
                                ),
                            ]
                        )
                )
                .Where(group => !group.Offsets.IsEmpty),
        ];

    private async Task<ReadShard?> ReadIfChangedAsync(ShardRunner<GroupShard> shard)
    {
        var (version, index) = (VersionIfLed(shard), shard.Id.Partition);
        var saved = _saved.GetValueOrDefault(index) is { } known && known.Epoch == shard.Epoch ? known : null;
        if (version is null || partitions.Find(shard.Id)?.View.HighWatermark is not { } end)
        {
            return null;
        }

        if (saved?.End == end)
        {
            return saved;
        }

        if (await AskAsync(shard).ConfigureAwait(false) is not { } read)
        {
            return null;
        }

        var writer = new MetadataWriter();
        SavedGroup.WriteAll(writer, read);
        var hash = SHA256.HashData(writer.Written.Span);
        if (saved?.Hash.AsSpan().SequenceEqual(hash) == true)
        {
            _saved.TryUpdate(index, saved with { End = end }, saved);
            return saved;
        }

        var id = new GroupsId(index, new ObjectId(version.Value, _parts.NewId()), end);
        var bytes = ObjectFrame.Encode(ObjectKind.Groups, id.Id, read, SavedGroup.WriteAll);
        return new ReadShard(shard.Id, shard.Epoch, end, hash, id, bytes);
    }

    private async Task PutAsync(ReadShard shard)
    {
        try
        {
            var key = tiers.Bucket.Keys.Of(shard.Object);
            await tiers.BucketFor(TierWork.Groups).PutAsync(key, shard.Bytes).ConfigureAwait(false);
            _saved[shard.Object.Shard] = shard with { Bytes = default };
        }
        catch (ObjectStoreException)
        {
            // A write that fails may still take effect, so the next one must not be skipped.
            _saved.TryRemove(shard.Object.Shard, out _);
            throw;
        }
    }

    // Any later leader has a later image, so its objects come after these in a listing.
    private long? VersionIfLed(ShardRunner<GroupShard> shard) =>
        _parts.Image() is var image && image.PartitionOrNull(shard.Id)?.LeaderEpoch == shard.Epoch
            ? image.Version
            : null;

    /// <returns>Null if the shard cannot answer now, or what it has is not committed in time.</returns>
    private async Task<ImmutableArray<SavedGroup>?> AskAsync(ShardRunner<GroupShard> shard)
    {
        var question = new Question<ImmutableArray<SavedGroup>?>(
            static (state, effects, context, asked) => asked.ReplyWhenCommitted(GroupsOf(state, context), effects),
            static _ => null
        );
        var work = new ShardWork<GroupShard>(null, question.Decide, question.Fail, MayAppend: false);
        await shard.PostAsync(work, _parts.Stopping).ConfigureAwait(false);
        Task answered = question.Answer.WaitAsync(LongestRead, _parts.Time, _parts.Stopping);
        await answered.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return answered.IsCompletedSuccessfully ? await question.Answer.ConfigureAwait(false) : null;
    }

    /// <param name="End">The high watermark of the shard's log.</param>
    /// <param name="Bytes">Empty once the bucket has the object.</param>
    internal sealed record ReadShard(
        TopicIdPartition Id,
        LeaderEpoch Epoch,
        Offset End,
        byte[] Hash,
        GroupsId Object,
        ReadOnlyMemory<byte> Bytes
    );
}
