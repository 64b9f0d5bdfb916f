namespace FlyMQ.Storage;

/// <summary>The free bytes below which each writer stops, so that the broker can always start again (docs/decisions/0037).</summary>
/// <param name="Produces"><c>storage.min_free_bytes</c>. Produces and new partitions stop first.</param>
public readonly record struct DiskReserve(long Produces)
{
    public long AuditTrail => Math.Min(Produces / 2, 512 << 20);

    /// <summary>Snapshots of producers that only make a start quicker. Those that free more than they take may go below it.</summary>
    public long Snapshots => AuditTrail;

    /// <summary>Groups stop last. What is left has to hold the batches that are not settled yet, the audit trail's lines, and the checkpoint of a start.</summary>
    public long Groups => Math.Min(Produces / 4, 256 << 20);

    /// <summary>A clean stop writes its indexes only if they leave this much.</summary>
    public long CleanStop => Groups / 2;
}
