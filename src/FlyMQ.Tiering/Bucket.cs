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
internal sealed class Bucket(TierParts parts, ObjectKeys keys)
{
    public ObjectKeys Keys => keys;

    private IObjectStore Store =>
        parts.Store?.Invoke()
        ?? throw new ObjectStoreException(ObjectFault.Refused, "This node's settings name no bucket.");

    public Task PutAsync(string key, ReadOnlyMemory<byte> content) => Store.PutAsync(key, content, parts.Stopping);

    public Task DeleteAsync(string key) => Store.DeleteAsync(key, parts.Stopping);

    public Task<ObjectPage> ListAsync(string prefix, string? after) => Store.ListAsync(prefix, after, parts.Stopping);

    /// <summary>Fails unless the bucket has a catalog.</summary>
    public Task FindAsync(ObjectId catalog) => GetAsync(keys.Of(catalog), 0, 1);

    /// <param name="size">As a listing has it.</param>
    public async Task<ClusterImage> GetCatalogAsync(ObjectId id, long size)
    {
        var key = keys.Of(id);
        if (size <= 0 || size > Array.MaxLength)
        {
            throw Damaged(key, $"it has {size} bytes");
        }

        var bytes = await GetAsync(key, 0, (int)size).ConfigureAwait(false);
        try
        {
            return CatalogFormat.Decode(id, bytes);
        }
        catch (MetadataFormatException e)
        {
            throw Damaged(key, e.Message);
        }
    }

    public Task<Manifest> GetManifestAsync(TopicIdPartition partition, ManifestLink link) =>
        GetFramedAsync(partition, link.End, link.Id, ObjectKind.Manifest, link.Bytes, Manifest.Read);

    public Task<ImmutableArray<ManifestEntry>> GetPageAsync(TopicIdPartition partition, ManifestEntry page) =>
        GetFramedAsync(partition, page.Base, page.Id, ObjectKind.Page, page.ListBytes, ManifestEntry.ReadAll);

    public Task<RangeIndex> GetIndexAsync(TopicIdPartition partition, ManifestEntry range) =>
        GetFramedAsync(partition, range.Base, range.Id, ObjectKind.Index, range.ListBytes, RangeIndex.Read);

    public async Task<byte[]> GetBlockAsync(TopicIdPartition partition, ManifestEntry range, Block block)
    {
        var key = keys.Of(partition, range.Base, range.Id, ObjectKind.Data);
        var bytes = await GetAsync(key, block.Position, block.Bytes).ConfigureAwait(false);
        return Crc32C.Compute(bytes) == block.Crc
            ? bytes
            : throw Damaged(key, $"the {block.Bytes} bytes at {block.Position} do not match their checksum");
    }

    private static ObjectStoreException Damaged(string key, string reason) =>
        new(ObjectFault.Damaged, $"The object {key} is damaged: {reason}.");

    private async Task<T> GetFramedAsync<T>(
        TopicIdPartition partition,
        Offset offset,
        ObjectId id,
        ObjectKind kind,
        int size,
        MetadataReader.Fields<T> read
    )
    {
        var key = keys.Of(partition, offset, id, kind);
        var bytes = await GetAsync(key, 0, size).ConfigureAwait(false);
        try
        {
            return ObjectFrame.Decode(kind, id, bytes, read);
        }
        catch (MetadataFormatException e)
        {
            throw Damaged(key, e.Message);
        }
    }

    private async Task<byte[]> GetAsync(string key, long position, int size)
    {
        var bytes = GC.AllocateUninitializedArray<byte>(size);
        var read = await Store.GetAsync(key, position, bytes, parts.Stopping).ConfigureAwait(false);
        return read == size ? bytes : throw Damaged(key, $"it ends before byte {position + size}");
    }
}
