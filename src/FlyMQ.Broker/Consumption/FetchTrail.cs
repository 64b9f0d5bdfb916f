using FlyMQ.Broker.Requests;

namespace FlyMQ.Broker.Consumption;

/// <summary>
/// The fetches of one group in one partition, across its generations. Times are timestamps. Fetches write it without a
/// lock: one member reads a partition at a time, and a diagnosis can bear figures of two neighbouring fetches.
/// </summary>
public sealed class FetchTrail
{
    private long _deliveredUpTo = -1;
    private long _deliveredFrom = -1;
    private long _deliveredAt;

    /// <summary>The connection of the last fetch; null before the first that was surely this group's.</summary>
    public FetchingClient? Client { get; private set; }

    public long FetchedAt { get; private set; }

    /// <summary>The last fetch that may have been this group's, or another's with the same client id and host.</summary>
    public long? DoubtedAt { get; private set; }

    /// <summary>The offset that the group's next fetch will ask for.</summary>
    public long Position { get; private set; }

    /// <summary>The first offset of the first delivery after a pause, and its time.</summary>
    public (long Offset, long At) Resumed { get; private set; }

    /// <summary>The offset that the group last went back to.</summary>
    public long RepeatedOffset { get; private set; }

    /// <summary>How often <see cref="RepeatedOffset"/> was delivered; 0 if the group has never gone back.</summary>
    public int Deliveries { get; private set; }

    public long FirstDeliveredAt { get; private set; }

    public long LastRepeatedAt { get; private set; }

    public void Fetched(FetchingClient client, long from) =>
        (Client, FetchedAt, Position) = (client, client.FetchedAt, from);

    public void MayHaveFetched(FetchingClient client) => DoubtedAt = client.FetchedAt;

    /// <summary>An answer has these records.</summary>
    public void Delivered(long from, long records, TimeProvider time)
    {
        var now = time.GetTimestamp();
        if (_deliveredUpTo < 0 || time.GetElapsedTime(_deliveredAt, now).TotalSeconds >= ReadingPace.TwoCommitsSeconds)
        {
            Resumed = (from, now);
        }

        if (from < _deliveredUpTo)
        {
            if (Deliveries == 0 || from != RepeatedOffset)
            {
                (RepeatedOffset, Deliveries, FirstDeliveredAt) = (from, 1, from >= _deliveredFrom ? _deliveredAt : now);
            }

            (Deliveries, LastRepeatedAt) = (Deliveries + 1, now);
        }

        (_deliveredFrom, _deliveredUpTo, _deliveredAt, Position) = (from, from + records, now, from + records);
    }
}
