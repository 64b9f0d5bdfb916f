using System.Collections.Immutable;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Encoding;

namespace FlyMQ.Metadata.Tiers;

/// <summary>
/// A step in the writing of a catalog. It tells of the catalogs in the bucket that the controller does not know. The
/// state machine judges them, because the controller's image may be old.
/// </summary>
public abstract record CatalogCommand(Guid Id, ObjectId Catalog, ImmutableArray<ObjectId> Unknown) : MetadataCommand(Id)
{
    public override bool IsVital => true;

    internal override void Write(MetadataWriter writer)
    {
        TierCodec.Write(writer, Catalog);
        writer.List(Unknown, TierCodec.Write);
    }

    internal override CommandResult Apply(ImageEdit edit)
    {
        var tiers = (edit.Image.Tiers ?? new TierImage()).Judge(Unknown);
        // An image from before an adoption lacks the adopted pointers, so no sweep may go by it.
        var goesOn =
            tiers.Stranger is null && Catalog.Version >= tiers.Fence && !(Catalog.Version <= tiers.Catalog?.Version);
        edit.SetTiers(goesOn ? Change(tiers) : tiers);
        return CommandResult.Ok;
    }

    protected abstract TierImage Change(TierImage tiers);
}

/// <summary>Notes a catalog's id before it is written, so that no later controller takes it for a stranger's.</summary>
public sealed record ReserveCatalog(Guid Id, ObjectId Catalog, ImmutableArray<ObjectId> Unknown)
    : CatalogCommand(Id, Catalog, Unknown)
{
    /// <summary>A bucket that lists and refuses writes makes one reservation for each attempt.</summary>
    private const int MaxReserved = 1024;

    public override CommandType Type => CommandType.ReserveCatalog;

    internal static ReserveCatalog Read(Guid id, ref MetadataReader reader) =>
        new(id, TierCodec.ReadId(ref reader), reader.List(TierCodec.ReadId));

    protected override TierImage Change(TierImage tiers) =>
        tiers with
        {
            Reserved = [.. tiers.Reserved.TakeLast(MaxReserved - 1), Catalog],
        };
}

/// <summary>The bucket has a reserved catalog. Whatever the commits in its image have freed may be deleted now.</summary>
public sealed record AnnounceCatalog(Guid Id, ObjectId Catalog, ImmutableArray<ObjectId> Unknown)
    : CatalogCommand(Id, Catalog, Unknown)
{
    /// <inheritdoc cref="TierImage.CatalogAtMs"/>
    public long AtMs { get; init; }

    public override CommandType Type => CommandType.AnnounceCatalog;

    internal override void Write(MetadataWriter writer)
    {
        base.Write(writer);
        writer.Int(AtMs);
    }

    internal static AnnounceCatalog Read(Guid id, ref MetadataReader reader) =>
        new(id, TierCodec.ReadId(ref reader), reader.List(TierCodec.ReadId)) { AtMs = reader.Int() };

    protected override TierImage Change(TierImage tiers) =>
        tiers with
        {
            Catalog = Catalog,
            CatalogAtMs = AtMs,
            Reserved = tiers.Reserved.RemoveAll(other => other.Version < Catalog.Version || other == Catalog),
        };
}

/// <summary>Ends all uploads that are under way, so that a sweep can delete the objects that no pointer names.</summary>
public sealed record FenceUploads(Guid Id) : MetadataCommand(Id)
{
    public override CommandType Type => CommandType.FenceUploads;

    internal override void Write(MetadataWriter writer) { }

    internal override CommandResult Apply(ImageEdit edit)
    {
        edit.SetTiers((edit.Image.Tiers ?? new TierImage()) with { Fence = edit.Image.Version });
        return CommandResult.Ok;
    }
}
