using System.Collections.Immutable;
using FlyMQ.Records;

namespace FlyMQ.Metadata.Tiers;

/// <summary>Names an object in the bucket. No two objects have the same id, so none is ever overwritten.</summary>
/// <param name="Version">The version of the writer's image. A catalog holds that very image.</param>
public readonly record struct ObjectId(long Version, Guid Random);

/// <summary>A manifest in the bucket.</summary>
/// <param name="End">The offset after its last range.</param>
/// <param name="EndEpoch">The leader epoch of that range's last record.</param>
/// <param name="Bytes">The size of the manifest itself.</param>
public sealed record ManifestLink(ObjectId Id, int Bytes, Offset End, LeaderEpoch EndEpoch)
{
    /// <summary>The cleaned offset. Below it no key has two records and no record is aborted. Only a repair lowers it.</summary>
    public Offset CleanedBelow { get; init; }

    /// <summary>Counts the commits of the cleaner and of repairs. Manifests with the same count differ only at their ends.</summary>
    public long Rewrites { get; init; }
}

/// <summary>What the bucket has of one partition: all records from <see cref="Start"/> to <see cref="End"/>.</summary>
/// <param name="Since">The image version at which tiering was switched on for the partition, or it was restored or reset.</param>
/// <param name="Revision">The image version that has set the manifest, or else <paramref name="Since"/>.</param>
public sealed record TierPointer(long Since, long Revision)
{
    /// <summary>Records below it are deleted. It never falls, and may pass <see cref="End"/>.</summary>
    public Offset Start { get; init; }

    /// <summary>Null before the first upload.</summary>
    public ManifestLink? Manifest { get; init; }

    /// <summary>The bytes of the ranges that reach beyond <see cref="Start"/>. A leader corrects it after a deletion.</summary>
    public long Bytes { get; init; }

    /// <summary>The image version of the last adoption; 0 before the first. Replicas then forget what they knew of the bucket.</summary>
    public long AdoptedAt { get; init; }

    /// <summary>An adoption has given up the logs whose last record has an earlier epoch. 0 if none has.</summary>
    public LeaderEpoch ResetEpoch { get; init; }

    /// <summary>The image version of the <see cref="HoldPartitions"/> for which it takes no records; else 0.</summary>
    public long HeldAt { get; init; }

    /// <summary>Null unless retention waits for an operator since a restore.</summary>
    public RetentionHold? Hold { get; init; }

    public BackupState Backup { get; init; }

    /// <summary>The offset after the records that a restore has brought; 0 without one.</summary>
    public Offset RestoredEnd { get; init; }

    /// <summary>The tiered end.</summary>
    public Offset End => Manifest?.End ?? Offset.Zero;

    /// <inheritdoc cref="ManifestLink.CleanedBelow"/>
    public Offset CleanedBelow => Manifest?.CleanedBelow ?? Offset.Zero;

    /// <inheritdoc cref="ManifestLink.Rewrites"/>
    public long Rewrites => Manifest?.Rewrites ?? 0;

    public bool HasRecords => Start < End;

    /// <summary>Where to look for an object that the partition's own folder lacks, in this order. Empty unless a restore is still copying.</summary>
    public ImmutableArray<TierSource> Sources { get; init; } = [];

    /// <summary>The manifest is from before a restore or a reset. Its producers have gone on since, or were another cluster's.</summary>
    public bool HasInheritedManifest => Manifest?.Id.Version < Since;

    /// <summary>The offset at which the next upload begins.</summary>
    public Offset Next => Offset.Max(Start, End);

    /// <summary>Whether only commits lie between two pointers of a partition.</summary>
    public bool Continues(TierPointer? other) => Since == other?.Since && AdoptedAt == other.AdoptedAt;

    /// <summary>The first pointer of a partition that is restored from this one's.</summary>
    /// <param name="version">Of the image that gets it. It is later than that of every object.</param>
    public TierPointer RestoredFrom(TierSource source, long version) =>
        this with
        {
            Since = version,
            Revision = version,
            ResetEpoch = default,
            HeldAt = 0,
            Backup = default,
            Sources = HasRecords
                ?
                [
                    source,
                    .. Sources.Select(each => each.Root == TierSource.Here ? each with { Root = source.Root } : each),
                ]
                : [],
        };
}
