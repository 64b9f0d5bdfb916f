namespace FlyMQ.ShareGroups.Windows;

/// <summary>Counts what becomes of the records of share groups. Safe to use from any thread.</summary>
public sealed class ShareCounters
{
    private readonly long[] _counts = new long[(int)ShareEvent.DelayCut + 1];

    public long this[ShareEvent counted] => Volatile.Read(ref _counts[(int)counted]);

    public void Add(ShareEvent counted, long records = 1)
    {
        if (records != 0)
        {
            Interlocked.Add(ref _counts[(int)counted], records);
        }
    }

    /// <summary>Adds the counts to others, and takes them off here. One caller at a time.</summary>
    public void MoveTo(ShareCounters sum)
    {
        foreach (var counted in Enum.GetValues<ShareEvent>())
        {
            var records = this[counted];
            Add(counted, -records);
            sum.Add(counted, records);
        }
    }
}

public enum ShareEvent
{
    Accepted,
    Released,
    Rejected,
    LockEnded,
    Redelivered,
    DeliveryLimit,
    Expired,

    /// <summary>The log has deleted a record that was waiting.</summary>
    Deleted,

    /// <summary>A <c>flymq-deliver-at</c> header is no time.</summary>
    UnreadableDelay,
    UnreadableBatch,
    Compacted,

    /// <summary>The group's maximum has shortened a delay.</summary>
    DelayCut,
}
