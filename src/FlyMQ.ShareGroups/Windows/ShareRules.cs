namespace FlyMQ.ShareGroups.Windows;

/// <summary>The settings of one share group that a partition's leader follows.</summary>
public sealed record ShareRules
{
    public int LockMs { get; init; } = 30_000;

    public int DeliveryLimit { get; init; } = 5;

    /// <summary>The most acquired records of a partition.</summary>
    public int MaxLocks { get; init; } = 2000;

    /// <summary>With so many other unfinished records, the leader reads no further.</summary>
    public int MaxWaiting { get; init; } = 100_000;

    /// <summary>The same for all unfinished records, while the node or the coordinator is short of memory.</summary>
    public int MaxWithoutMemory { get; init; } = 256;

    public bool ReadsCommitted { get; init; }

    public bool MayRenew { get; init; } = true;

    /// <summary>The wait after the first failed delivery, which doubles with each further one. 0 for none.</summary>
    public long BackoffMs { get; init; }

    public long MaxBackoffMs { get; init; } = 300_000;

    /// <summary>The longest time after its timestamp for which a header can hold a record back. 0 for none, and −1 for any.</summary>
    public long MaxDelayMs { get; init; } = -1;

    /// <summary>0 if records do not expire.</summary>
    public long TtlMs { get; init; }

    public bool OrdersByKey { get; init; }

    /// <summary>False if records that are given up are not listed as dead, as in Kafka.</summary>
    public bool KeepsDead { get; init; } = true;

    /// <summary>False until the cluster's <c>metadata.version</c> allows them. Dead jobs stay dying then.</summary>
    public bool HasColdPages { get; init; } = true;

    /// <summary>True while the topic is a mirror's copy, and not compacted. All its gaps are its source's then.</summary>
    public bool IsMirrored { get; init; }

    /// <summary>Empty if records die without a letter.</summary>
    public string DeadLetterTopic { get; init; } = "";

    public bool CopiesDeadRecords { get; init; }

    public bool HonoursDelays => MaxDelayMs != 0;

    /// <summary>True if the window needs the key or the time of each record, and not only those of delayed ones.</summary>
    public bool InspectsAll => TtlMs > 0 || OrdersByKey;

    /// <summary>True if the leader has to look into each record before it can be delivered.</summary>
    public bool Inspects => HonoursDelays || InspectsAll;

    public bool ListsDead => KeepsDead && HasColdPages;

    /// <summary>False if dying records have to wait until they can be listed.</summary>
    public bool CanBury => HasColdPages || !KeepsDead || DeadLetterTopic.Length > 0;

    /// <summary>The time until which a header holds a record back. 0 or less if it does not.</summary>
    public long DueMsOf(long timestampMs, long deliverAtMs) =>
        MaxDelayMs switch
        {
            < 0 => deliverAtMs,
            0 => 0,
            _ => Math.Min(deliverAtMs, timestampMs + MaxDelayMs),
        };

    /// <summary>The latest end of any back-off that has begun.</summary>
    public long LatestBackoffAt(ShareTime now) => now.UnixMs + now.DoubtMs + MaxBackoffMs;

    /// <summary>The end of a back-off. One that these rules cannot have set begins anew.</summary>
    public long BoundedBackoff(long dueMs, int deliveries, ShareTime now) =>
        dueMs > LatestBackoffAt(now) ? now.UnixMs + now.DoubtMs + BackoffAfter(deliveries) : dueMs;

    /// <summary>The wait after so many failed deliveries.</summary>
    public long BackoffAfter(int deliveries) => (long)Math.Min(MaxBackoffMs, BackoffMs * Math.Pow(2, deliveries - 1));
}
