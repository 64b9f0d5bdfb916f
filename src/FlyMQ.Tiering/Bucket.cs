using System.Collections.Immutable;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Records;
using FlyMQ.Tiering.Formats;

namespace FlyMQ.Tiering;

/// <summary>
/// One cluster's objects, by their ids. Everything that it reads is checked. Its methods throw
/// <see cref="ObjectStoreException"/>. Any thread.
/// </summary>
/// <param name="image">Says where restored partitions find the objects that they have not copied yet.</param>
public sealed class Bucket(
    Func<IObjectStore>? store,
    ObjectKeys keys,
    Func<ClusterImage> image,
    CancellationToken stopping
)
{
    private const int LargestFrameBytes = 1 << 30;

    public Bucket(TierParts parts, ObjectKeys keys)
        : this(parts.Store, keys, parts.Image, parts.Stopping) { }

    public ObjectKeys Keys => keys;

    private IObjectStore Store =>
        store?.Invoke() ?? throw new ObjectStoreException(ObjectFault.Refused, "This node's settings name no bucket.");

    /// <summary>The same objects as a catalog's image sees them.</summary>
    public Bucket With(ClusterImage catalog) => new(store, keys, () => catalog, stopping);

    public Task PutAsync(string key, ReadOnlyMemory<byte> content) => Store.PutAsync(key, content, stopping);

    public Task DeleteAsync(string key) => Store.DeleteAsync(key, stopping);

    public Task<ObjectPage> ListAsync(string prefix, string? after) => Store.ListAsync(prefix, after, stopping);

    /// <summary>Shows the objects in the order of their keys.</summary>
    public async Task ListAllAsync(string prefix, Action<StoredObject> found)
    {
        for (ObjectPage? page = null; page?.HasMore != false; )
        {
            page = await ListAsync(prefix, page?.Objects[^1].Key).ConfigureAwait(false);
            foreach (var stored in page.Objects)
            {
                found(stored);
            }
        }
    }

    /// <summary>In the order of their versions.</summary>
    public async Task<List<ListedCatalog>> ListCatalogsAsync()
    {
        List<ListedCatalog> catalogs = [];
        await ListAllAsync(keys.Catalogs, stored =>
            {
                if (keys.CatalogOrNull(stored.Key) is { } id)
                {
                    catalogs.Add(new ListedCatalog(id, stored.Bytes, stored.WrittenAt.ToUnixTimeMilliseconds()));
                }
            })
            .ConfigureAwait(false);
        return catalogs;
    }

    /// <summary>By shard, and oldest first.</summary>
    public async Task<ILookup<int, (GroupsId Id, StoredObject Stored)>> ListGroupsAsync()
    {
        List<(GroupsId Id, StoredObject)> found = [];
        await ListAllAsync(keys.Groups, stored =>
            {
                if (keys.GroupsOrNull(stored.Key) is { } id)
                {
                    found.Add((id, stored));
                }
            })
            .ConfigureAwait(false);
        return found.ToLookup(each => each.Id.Shard);
    }

    /// <summary>Copies an object of a restored partition from the first of its sources that has it.</summary>
    public Task CopyAsync(
        TopicIdPartition partition,
        TierPointer pointer,
        Offset offset,
        ObjectId id,
        ObjectKind kind
    ) => FirstFoundAsync([.. pointer.Sources.Select(source => KeyIn(source, partition, offset, id, kind))], async key =>
        {
            await Store.CopyAsync(key, keys.Of(partition, offset, id, kind), stopping).ConfigureAwait(false);
            return key;
        });

    /// <param name="size">As a listing has it.</param>
    public Task<CatalogContent> GetCatalogAsync(ObjectId id, long size) =>
        GetFramedAsync(keys.Of(id), id, ObjectKind.Catalog, size, CatalogFormat.Read);

    public Task<ImmutableArray<SavedGroup>> GetGroupsAsync(GroupsId groups, long size) =>
        GetFramedAsync(keys.Of(groups), groups.Id, ObjectKind.Groups, size, SavedGroup.ReadAll);

    /// <summary>Fails unless the bucket has a catalog.</summary>
    public Task FindAsync(ObjectId catalog) => GetAsync(keys.Of(catalog), 0, 1);

    /// <summary>Fails in an outage. That tells one from the failure of a single object, which must not hold up the others.</summary>
    public Task ProbeAsync() => ListAsync(keys.Catalogs, after: null);

    public Task<Manifest> GetManifestAsync(TopicIdPartition partition, ManifestLink link) =>
        GetFramedAsync(partition, link.End, link.Id, ObjectKind.Manifest, link.Bytes, Manifest.Read);

    public Task<ImmutableArray<ManifestEntry>> GetPageAsync(TopicIdPartition partition, ManifestEntry page) =>
        GetFramedAsync(partition, page.Base, page.Id, ObjectKind.Page, page.ListBytes, ManifestEntry.ReadAll);

    public Task<RangeIndex> GetIndexAsync(TopicIdPartition partition, ManifestEntry range) =>
        GetFramedAsync(partition, range.Base, range.Id, ObjectKind.Index, range.ListBytes, RangeIndex.Read);

    public Task<byte[]> GetBlockAsync(TopicIdPartition partition, ManifestEntry range, Block block) =>
        GetBlocksAsync(partition, range, [block]);

    /// <param name="blocks">Neighbours, which take one request.</param>
    public Task<byte[]> GetBlocksAsync(TopicIdPartition partition, ManifestEntry range, ImmutableArray<Block> blocks) =>
        FirstFoundAsync(PlacesOf(partition, range.Base, range.Id, ObjectKind.Data), async key =>
        {
            var bytes = await GetAsync(key, blocks[0].Position, blocks.Sum(block => block.Bytes)).ConfigureAwait(false);
            foreach (var block in blocks)
            {
                if (Crc32C.Compute(bytes.AsSpan(block.Position - blocks[0].Position, block.Bytes)) != block.Crc)
                {
                    throw Damaged(
                        key,
                        $"the {block.Bytes} bytes at {block.Position} do not match their checksum",
                        range.Id
                    );
                }
            }

            return bytes;
        });

    /// <summary>All bytes of a range's data, unchecked.</summary>
    public Task<byte[]> GetDataAsync(TopicIdPartition partition, ManifestEntry range) =>
        FirstFoundAsync(PlacesOf(partition, range.Base, range.Id, ObjectKind.Data), key =>
            GetAsync(key, 0, (int)range.Bytes)
        );

    private static ObjectStoreException Damaged(string key, string reason, ObjectId? id = null) =>
        new(ObjectFault.Damaged, $"The object {key} is damaged: {reason}.") { Damaged = id };

    private static async Task<T> FirstFoundAsync<T>(string[] places, Func<string, Task<T>> call)
    {
        for (var place = 0; ; place++)
        {
            try
            {
                return await call(places[place]).ConfigureAwait(false);
            }
            catch (ObjectStoreException e) when (e.Fault == ObjectFault.Missing && place + 1 < places.Length)
            {
                // A restore has not copied it here yet.
            }
        }
    }

    private string[] PlacesOf(TopicIdPartition partition, Offset offset, ObjectId id, ObjectKind kind) =>
        [
            keys.Of(partition, offset, id, kind),
            .. (image().PointerOrNull(partition)?.Sources ?? []).Select(source =>
                KeyIn(source, partition, offset, id, kind)
            ),
        ];

    private string KeyIn(TierSource source, TopicIdPartition partition, Offset offset, ObjectId id, ObjectKind kind) =>
        (source.Root == TierSource.Here ? keys : new ObjectKeys(source.Root)).Of(
            new TopicIdPartition(source.TopicId, partition.Partition),
            offset,
            id,
            kind
        );

    private Task<T> GetFramedAsync<T>(
        TopicIdPartition partition,
        Offset offset,
        ObjectId id,
        ObjectKind kind,
        int size,
        MetadataReader.Fields<T> read
    ) => FirstFoundAsync(PlacesOf(partition, offset, id, kind), key => GetFramedAsync(key, id, kind, size, read));

    private async Task<T> GetFramedAsync<T>(
        string key,
        ObjectId id,
        ObjectKind kind,
        long size,
        MetadataReader.Fields<T> read
    )
    {
        var bytes = size is > 0 and <= LargestFrameBytes
            ? await GetAsync(key, 0, (int)size).ConfigureAwait(false)
            : throw Damaged(key, $"it has {size} bytes");
        try
        {
            return ObjectFrame.Decode(kind, id, bytes, read);
        }
        catch (MetadataFormatException e)
        {
            throw Damaged(key, e.Message, kind == ObjectKind.Index ? id : null);
        }
    }

    private async Task<byte[]> GetAsync(string key, long position, int size)
    {
        var bytes = GC.AllocateUninitializedArray<byte>(size);
        var read = await Store.GetAsync(key, position, bytes, stopping).ConfigureAwait(false);
        return read == size ? bytes : throw Damaged(key, $"it ends before byte {position + size}");
    }
}
