using System.Collections.Immutable;
using FlyMQ.Records;
using FlyMQ.Tiering.Formats;

namespace FlyMQ.Tiering.Restoring;

/// <summary>Reads the groups' offsets for a restore. Its methods throw <see cref="ObjectStoreException"/>.</summary>
internal static class SavedOffsets
{
    /// <summary>The groups of each partition of <c>__consumer_offsets</c>. An earlier object stands in for a damaged one.</summary>
    /// <param name="at">Null for the newest.</param>
    public static async Task<Dictionary<int, ImmutableArray<SavedGroup>>> ReadAsync(
        CatalogHistory history,
        LoadedCatalog? at
    )
    {
        Dictionary<int, ImmutableArray<SavedGroup>> groups = [];
        foreach (var shard in await history.Bucket.ListGroupsAsync().ConfigureAwait(false))
        {
            var named = at
                ?.Content.Savepoint.Groups.Where(id => id.Shard == shard.Key)
                .Select(history.Bucket.Keys.Of)
                .FirstOrDefault();
            var candidates = shard.Where(each =>
                named is not null
                    ? string.CompareOrdinal(each.Stored.Key, named) <= 0
                    : !(each.Stored.WrittenAt.ToUnixTimeMilliseconds() > at?.WrittenAtMs)
            );
            foreach (var (id, stored) in candidates.Reverse())
            {
                try
                {
                    groups[shard.Key] = await history.Bucket.GetGroupsAsync(id, stored.Bytes).ConfigureAwait(false);
                    break;
                }
                catch (ObjectStoreException e) when (e.Fault is ObjectFault.Missing or ObjectFault.Damaged)
                {
                    history.Notes.Add($"{e.Message} Its groups get earlier offsets, and repeat some work.");
                }
            }
        }

        return groups;
    }

    /// <summary>
    /// Takes the groups back to a savepoint, because the output of their later work may be missing. A group that had no
    /// offset then begins at the partition's start. Pure.
    /// </summary>
    public static Dictionary<int, ImmutableArray<SavedGroup>> Rewind(
        Dictionary<int, ImmutableArray<SavedGroup>> groups,
        Dictionary<int, ImmutableArray<SavedGroup>> earlier,
        Func<TopicIdPartition, Offset> startOf
    )
    {
        var before = (
            from each in earlier.Values.SelectMany(ofShard => ofShard)
            from offset in each.Offsets
            select (Key: (each.Id, each.IsShareGroup, offset.Partition), Offset: offset)
        ).ToLookup(each => each.Key, each => each.Offset);
        return groups.ToDictionary(shard => shard.Key, shard => ImmutableArray.CreateRange(shard.Value, Rewound));

        SavedGroup Rewound(SavedGroup group) =>
            group with
            {
                Offsets =
                [
                    .. from now in @group.Offsets
                    let then = before[(@group.Id, @group.IsShareGroup, now.Partition)]
                        .FirstOrDefault(now with { Offset = startOf(now.Partition).Value })
                    // A share group at the same offset may have finished dead jobs since.
                    select then.Offset <= now.Offset ? then : now,
                ],
            };
    }

    /// <summary>For each partition, the least offset to which <see cref="Rewind"/> takes a group back. Pure.</summary>
    public static Dictionary<TopicIdPartition, Offset> RepeatedFrom(
        Dictionary<int, ImmutableArray<SavedGroup>> groups,
        Dictionary<int, ImmutableArray<SavedGroup>> earlier
    ) =>
        OffsetsIn(Rewind(groups, earlier, static _ => Offset.Zero))
            .Zip(OffsetsIn(groups))
            .Where(each => each.First.Offset < each.Second.Offset)
            .GroupBy(each => each.First.Partition, each => each.First.Offset)
            .ToDictionary(partition => partition.Key, partition => new Offset(partition.Min()));

    private static IEnumerable<SavedOffset> OffsetsIn(Dictionary<int, ImmutableArray<SavedGroup>> shards) =>
        shards.Values.SelectMany(shard => shard).SelectMany(group => group.Offsets);
}
