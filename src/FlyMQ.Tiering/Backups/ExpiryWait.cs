using FlyMQ.Records;

namespace FlyMQ.Tiering.Backups;

/// <summary>
/// Has a partition's expired records wait until a catalog has them. If that makes no progress they go without, or a
/// bucket that is away would fill the disks. The upkeep's round owns it.
/// </summary>
internal sealed class ExpiryWait(TieredLog log, TierParts parts)
{
    private (Offset Limit, long SinceMs)? _held;

    /// <returns>The start that retention may set now. It lies between the two.</returns>
    public Offset Limit(Offset start, Offset wanted)
    {
        var (limit, options) = (Offset.Max(start, log.LocalRetention.SavedBelow), parts.Options);
        if (wanted <= limit || options.TrashMs == 0 || log.Config.IsCopyDisabled)
        {
            return wanted;
        }

        var nowMs = parts.MonotonicMs();
        _held = _held?.Limit == limit ? _held : (limit, nowMs);
        return nowMs - _held.Value.SinceMs < options.CatalogIntervalMs + options.RetentionWaitMs ? limit : wanted;
    }
}
