namespace FlyMQ.Storage.Settling;

/// <summary>
/// Tells whether the store is busy. It becomes so when the tails wake the settler early, and stays so while the journal keeps a minimum rate. The tails alone cannot tell that the load lasts,
/// because a settler that keeps up empties them in time (docs/decisions/0023). Used by the settler alone.
/// </summary>
/// <param name="journalBytes">The bytes that the journal has written so far.</param>
/// <param name="minBytesPerInterval">The bytes in each <see cref="Interval"/> that keep the store busy.</param>
/// <param name="time">The store's clock.</param>
internal sealed class StoreLoad(Func<long> journalBytes, Func<long> minBytesPerInterval, TimeProvider time)
{
    /// <summary>The shortest time over which the journal's rate is measured.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    // The beginning of the current measurement. Null while the store is not busy.
    private (long Timestamp, long JournalBytes)? _since;

    /// <summary>The tails are filling faster than the settler's clock would empty them.</summary>
    public void NoteBusy() => _since = Now();

    /// <summary>True while the store is busy. Ends the current measurement if it is long enough.</summary>
    public bool IsBusy()
    {
        if (_since is { } since && time.GetElapsedTime(since.Timestamp) / Interval is >= 1 and var intervals)
        {
            _since = journalBytes() - since.JournalBytes >= intervals * minBytesPerInterval() ? Now() : null;
        }

        return _since is not null;
    }

    private (long, long) Now() => (time.GetTimestamp(), journalBytes());
}
