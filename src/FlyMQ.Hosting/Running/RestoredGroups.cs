using System.Buffers;
using System.Collections.Immutable;
using FlyMQ.Base.Files;
using FlyMQ.Coordination;
using FlyMQ.Coordination.Groups.Share;
using FlyMQ.Coordination.Offsets;
using FlyMQ.Metadata;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.Tiering.Formats;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Hosting.Running;

/// <summary>
/// Writes the saved groups into the logs of <c>__consumer_offsets</c> before the first start. So no coordinator ever
/// answers without them.
/// </summary>
public sealed class RestoredGroups
{
    /// <summary>A record has at most about 100 KiB, so a batch stays below any limit of the topic.</summary>
    private const int BatchBytes = 256 << 10;

    private readonly List<(int Shard, SavedGroup Group)> _groups;

    /// <summary>Leaves out the offsets of topics that the catalog lacks.</summary>
    public RestoredGroups(ClusterImage catalog, Dictionary<int, ImmutableArray<SavedGroup>> saved)
    {
        var shards = catalog.TopicOrNull(TopicNames.ConsumerOffsets)?.Partitions.Length ?? 0;
        MissingShards = [.. Enumerable.Range(0, shards).Except(saved.Keys)];
        _groups =
        [
            .. from shard in saved
            where shard.Key < shards
            from whole in shard.Value
            let known = whole.Offsets.RemoveAll(offset => catalog.PartitionOrNull(offset.Partition) is null)
            where !known.IsEmpty
            select (shard.Key, whole with { Offsets = known }),
        ];
    }

    public int Count => _groups.Count;

    /// <summary>A coordinator saves a shard without groups too, so these were never saved, or their objects are lost.</summary>
    public ImmutableArray<int> MissingShards { get; }

    /// <summary>All is durable when it returns.</summary>
    /// <param name="image">The restored cluster's.</param>
    /// <exception cref="IOException"/>
    public async Task WriteAsync(IFiles files, LogStoreOptions options, ClusterImage image, TimeProvider time)
    {
        if (_groups.Count == 0)
        {
            return;
        }

        var (topic, nowMs) = (image.Topics[TopicNames.ConsumerOffsets], time.GetUtcNow().ToUnixTimeMilliseconds());
        var config = LogConfig.Default with { Delete = false, MayUseReserve = true };
        var shards = _groups
            .GroupBy(
                each => new TopicIdPartition(topic.Id, each.Shard),
                each => each.Group with { Offsets = ImmutableArray.CreateRange(each.Group.Offsets, Clamp, image) }
            )
            .ToList();
        await using var store = LogStore.Open(files, options, _ => config, time, NullLogger.Instance);
        await store.CreateAsync(topic.Name, [.. shards.Select(shard => shard.Key)], config);
        foreach (var shard in shards)
        {
            var (log, epoch) = (store.Find(shard.Key)!, topic.Partitions[shard.Key.Partition].LeaderEpoch);
            foreach (var batch in BatchesOf(shard.SelectMany(group => RecordsOf(group, image, nowMs)), nowMs))
            {
                await store.WaitForRoomAsync(CancellationToken.None);
                _ = RecordBatchHeader.TryRead(batch, out var header);
                var fault = log.Append(new ReadOnlySequence<byte>(batch), header, log.EndOffset, epoch).Fault;
                if (fault != LogFault.None)
                {
                    throw new IOException($"The groups' offsets cannot be written: {store.Failure ?? $"{fault}"}");
                }
            }
        }

        await store.CloseCleanlyAsync(CancellationToken.None);
        if (store.Failure is { } failure)
        {
            throw new IOException(failure);
        }
    }

    // New records take the offsets of the lost ones, and a group beyond the end would skip them.
    private static SavedOffset Clamp(SavedOffset saved, ClusterImage image) =>
        saved with
        {
            Offset = Math.Min(saved.Offset, image.PointerOrNull(saved.Partition)?.Next.Value ?? 0),
        };

    // Commits count as new, or a restore after a week would find them expired.
    private static IEnumerable<CoordinatorRecord> RecordsOf(SavedGroup group, ClusterImage image, long nowMs) =>
        group.IsShareGroup
            ?
            [
                new ShareEpochRecord(group.Id, new() { Epoch = 1 }),
                .. group.Offsets.Select(saved => new ShareHeadRecord(
                    group.Id,
                    saved.Partition,
                    new()
                    {
                        StateEpoch = nowMs,
                        NextOffset = saved.Offset,
                        UnlistedBelow = DeadPages.UnlistedBelowOf(saved.Metadata),
                        MirroredAtMs = saved.IsMirrored ? MirroredShares.OldestReading : 0,
                    }
                )),
                .. from saved in @group.Offsets
                from page in DeadPages.FromText(saved.Metadata, saved.Offset, stateEpoch: nowMs)
                select new SharePageRecord(@group.Id, saved.Partition, page.Number, page),
            ]
            : group.Offsets.Select(saved => new OffsetRecord(
                group.Id,
                image.TopicsById[saved.Partition.TopicId].Name,
                saved.Partition.Partition,
                new()
                {
                    Offset = saved.Offset,
                    LeaderEpoch = LeaderEpoch.None.Value,
                    Metadata = saved.Metadata,
                    CommitTimestamp = nowMs,
                    ExpiresAtMs = -1,
                    TopicId = saved.Partition.TopicId,
                    IsMirrored = saved.IsMirrored,
                }
            ));

    private static IEnumerable<byte[]> BatchesOf(IEnumerable<CoordinatorRecord> records, long nowMs)
    {
        using var left = records.GetEnumerator();
        for (var hasMore = left.MoveNext(); hasMore; )
        {
            using var builder = new RecordBatchBuilder();
            for (; hasMore && builder.UncompressedSize < BatchBytes; hasMore = left.MoveNext())
            {
                var (key, value) = left.Current.Encode();
                builder.Append(nowMs, key, value);
            }

            yield return builder.Build();
        }
    }
}
