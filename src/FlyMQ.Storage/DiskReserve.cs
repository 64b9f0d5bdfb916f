namespace FlyMQ.Storage;

/// <summary>The free bytes below which each writer stops, so that checkpoints have room, including the one that the next start writes (docs/decisions/0037).</summary>
/// <param name="Produces"><c>storage.min_free_bytes</c>. Produces and new partitions stop first.</param>
public readonly record struct DiskReserve(long Produces)
{
    /// <summary>The free bytes that a burst of produces must leave, also between two looks at the disk.</summary>
    public long Burst => AuditTrail;

    public long AuditTrail => Math.Min(Produces / 2, 512 << 20);

    /// <summary>Snapshots of producers that only make a start quicker, and new index files. Snapshots that free more than they take may go below it.</summary>
    public long Snapshots => AuditTrail;

    /// <summary>Groups stop last. Half of what is left has to hold the batches that are not settled yet.</summary>
    public long Groups => Math.Min(Produces / 4, 256 << 20);

    /// <summary>The room of the next start. Neither the indexes of a clean stop nor a burst of commits may take it.</summary>
    public long Start => Groups / 2;
}
