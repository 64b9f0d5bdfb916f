using System.Collections.Immutable;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Metadata.Tiers;

namespace FlyMQ.Tiering.Formats;

/// <param name="SealedUsers">Empty if the cluster had no <see cref="CatalogSecret"/>.</param>
public sealed record CatalogContent(ClusterImage Image, ImmutableArray<byte> SealedUsers, Savepoint Savepoint);

/// <summary>A catalog as a listing has it.</summary>
/// <param name="WrittenAtMs">By the store's clock, since 1970.</param>
public readonly record struct ListedCatalog(ObjectId Id, long Bytes, long WrittenAtMs);

/// <summary>A catalog is the metadata image without its secrets: the users' keys, and the bytes that salts come from.</summary>
internal static class CatalogFormat
{
    /// <param name="secret">With one, the users follow the image, encrypted.</param>
    public static ReadOnlyMemory<byte> Encode(
        ObjectId id,
        ClusterImage image,
        CatalogSecret? secret = null,
        Savepoint? savepoint = null
    )
    {
        var kept = image with { Users = image.Users.Clear(), Secret = [], Recent = RecentCommands.None };
        return ObjectFrame.Encode(ObjectKind.Catalog, id, ImageCodec.Encode(kept), (w, bytes) =>
        {
            w.Bytes(bytes.Span);
            w.Bytes(secret?.Seal(id, [.. image.Users.Values]));
            w.Struct(savepoint ?? Savepoint.None, Savepoint.Write);
        });
    }

    /// <exception cref="MetadataFormatException"/>
    public static ClusterImage Decode(ObjectId id, ReadOnlySpan<byte> bytes) =>
        ObjectFrame.Decode(ObjectKind.Catalog, id, bytes, Read).Image;

    public static CatalogContent Read(ref MetadataReader reader) =>
        new(ImageCodec.Decode(reader.Bytes().AsSpan()), reader.Bytes(), reader.Struct(Savepoint.Read));

    /// <summary>Whether a later image differs in something that a catalog is for. Heartbeats and catalogs do not count.</summary>
    public static bool HasChanged(ClusterImage written, ClusterImage image) =>
        !ReferenceEquals(written.Topics, image.Topics)
        || !ReferenceEquals(written.Tiers?.Trash, image.Tiers?.Trash)
        || !ReferenceEquals(written.Tiers?.Inherited, image.Tiers?.Inherited)
        || !ReferenceEquals(written.Configs, image.Configs)
        || !ReferenceEquals(written.LeftAcls, image.LeftAcls)
        || !ReferenceEquals(written.Handovers, image.Handovers)
        || !ReferenceEquals(written.Mirrors, image.Mirrors)
        || !ReferenceEquals(written.Users, image.Users)
        || !ReferenceEquals(written.Acls, image.Acls)
        || !ReferenceEquals(written.Quotas, image.Quotas)
        || !ReferenceEquals(written.Schemas, image.Schemas);
}
