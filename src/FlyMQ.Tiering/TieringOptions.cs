using FlyMQ.Tiering.Formats;

namespace FlyMQ.Tiering;

/// <summary>The settings of tiered storage, without those of the bucket. Times in milliseconds, sizes in bytes.</summary>
public sealed record TieringOptions
{
    /// <summary>Records are uploaded after so long, even if their segment is still open.</summary>
    public long MaxLagMs { get; init; } = 3_600_000;

    /// <summary>The memory for what readers have downloaded.</summary>
    public long CacheBytes { get; init; } = 256 << 20;

    /// <summary>The least time between two catalogs, and between two uploads of a shard's groups. Local files wait for a catalog.</summary>
    public long CatalogIntervalMs { get; init; } = 60_000;

    /// <summary>A catalog is written after so long even if nothing has changed. A copy of the cluster tells by it that its original runs.</summary>
    public long QuietCatalogMs { get; init; } = 60_000;

    /// <summary>Null if catalogs have no users.</summary>
    public CatalogSecret? CatalogSecret { get; init; }

    /// <summary>The time between two sweeps, which delete the objects that nobody needs.</summary>
    public long SweepIntervalMs { get; init; } = 3_600_000;

    /// <summary>How long catalogs stay with all that they name, and deleted topics. With 0 the next sweep deletes them.</summary>
    public long TrashMs { get; init; } = 24 * 3_600_000;

    /// <summary>The time between two rounds of a node's upkeep. Each joins its commits into one command.</summary>
    public int RoundMs { get; init; } = 1000;

    /// <summary>The same while a backup waits for the node.</summary>
    public int BackupRoundMs => Math.Max(1, RoundMs / 50);

    /// <summary>The longest that a deletion waits for its backup. A request to the admin API waits twice as long.</summary>
    public long DeletionWaitMs { get; init; } = 20_000;

    /// <summary>Expired records go without their upload when that has made no progress for so long, and one catalog's interval.</summary>
    public long RetentionWaitMs { get; init; } = 600_000;

    /// <summary>The time between two looks at a partition's retention.</summary>
    public long RetentionIntervalMs { get; init; } = 60_000;

    /// <summary>The pause after a first failure. It doubles, up to 32 times that.</summary>
    public int RetryMs { get; init; } = 1000;

    /// <summary>A range is in memory while it is uploaded. It is larger only if its one batch is.</summary>
    public int RangeBytes { get; init; } = 8 << 20;

    /// <summary>The unit in which a range is checked, downloaded and cached.</summary>
    public int BlockBytes { get; init; } = 1 << 20;

    /// <summary>The most ranges that one manifest adds.</summary>
    public int RangesOfUpload { get; init; } = 32;

    /// <summary>A manifest with more ranges moves so many into a page.</summary>
    public int RangesOfPage { get; init; } = 512;
}
