namespace FlyMQ.Storage.Settling;

/// <summary>
/// Decides which pieces the settler writes past the page cache. That saves half of the broker's CPU time under heavy load, but a later reader has to wait for the disk. So it is done only while the store is
/// busy, and only for logs whose readers, if there are any, find all they need in the tail. Used by the settler.
/// </summary>
/// <param name="isAllowed"><c>storage.direct_writes</c>.</param>
/// <param name="load">Tells whether the store is busy.</param>
/// <param name="time">The store's clock.</param>
internal sealed class CacheBypass(bool isAllowed, StoreLoad load, TimeProvider time)
{
    /// <summary>A log whose segments were read this recently has a reader behind its tail.</summary>
    public static readonly TimeSpan ReadFor = TimeSpan.FromMinutes(1);

    /// <param name="segmentsReadAt">When somebody last read records from a segment of the log; null if nobody has.</param>
    public bool Suits(long? segmentsReadAt) =>
        isAllowed && load.IsBusy() && (segmentsReadAt is not { } readAt || time.GetElapsedTime(readAt) >= ReadFor);
}
