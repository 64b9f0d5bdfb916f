using System.Collections.Immutable;
using FlyMQ.Records;

namespace FlyMQ.Metadata.Tiers;

/// <param name="Version">That of the image in which it has left the trash.</param>
public readonly record struct GivenUpTopic(Guid Id, long Version);

/// <summary>What the cluster knows of its bucket as a whole.</summary>
public sealed record TierImage
{
    /// <summary>Uploads that began below this image version cannot be committed any more.</summary>
    public long Fence { get; init; }

    /// <summary>The newest catalog that is known to be in the bucket.</summary>
    public ObjectId? Catalog { get; init; }

    /// <summary>When the controller took the image of the last catalog that it has announced, in ms since 1970.</summary>
    public long CatalogAtMs { get; init; }

    /// <summary>The catalogs that a controller may have written, and that are not older than <see cref="Catalog"/>.</summary>
    public ImmutableArray<ObjectId> Reserved { get; init; } = [];

    /// <summary>A catalog that another cluster with this id has written. It stops uploads, retention and sweeps.</summary>
    public ObjectId? Stranger { get; init; }

    /// <summary>The partitions of which the bucket lacks records.</summary>
    public ImmutableDictionary<TopicIdPartition, TierLoss> Losses { get; init; } =
        ImmutableDictionary<TopicIdPartition, TierLoss>.Empty;

    /// <summary>The image version of the <see cref="HoldPartitions"/> that is in force; else 0.</summary>
    public long HeldAt { get; init; }

    /// <summary>The controller's <see cref="InheritedConfigs"/>; null until it has told them.</summary>
    public ImmutableSortedDictionary<string, string>? Inherited { get; init; }

    /// <summary>The image version of the last <see cref="RequestBackup"/>. A catalog is due at once until one has it.</summary>
    public long BackupAt { get; init; }

    public TopicTrash Trash { get; init; } = TopicTrash.Empty;

    /// <summary>A sweep may have deleted what only the catalogs before this version need.</summary>
    public long KeptFrom { get; init; }

    /// <summary>The topics that have left the trash, and that catalogs in the bucket may still name.</summary>
    public ImmutableArray<GivenUpTopic> GivenUp { get; init; } = [];

    public bool IsStranger(ObjectId catalog) =>
        !(catalog.Version < Catalog?.Version) && catalog != Catalog && !Reserved.Contains(catalog);

    /// <summary>Takes what a listing of the catalogs has found.</summary>
    public TierImage Judge(IEnumerable<ObjectId> listed) =>
        this with
        {
            Stranger = listed.Where(IsStranger).Cast<ObjectId?>().MaxBy(catalog => catalog!.Value.Version),
        };
}
