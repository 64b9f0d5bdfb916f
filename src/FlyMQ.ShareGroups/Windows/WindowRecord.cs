namespace FlyMQ.ShareGroups.Windows;

/// <summary>One unfinished record in a <see cref="ShareWindow"/>.</summary>
public struct WindowRecord
{
    public const int Bytes = 64;

    public long Offset;

    public long LockEndMs;

    /// <summary>The end of its last delay or back-off; 0 without any. The record's age counts from then.</summary>
    public long DueMs;

    /// <summary>0 if it does not expire.</summary>
    public long ExpiresMs;

    /// <summary>0 without a key, or without order by key.</summary>
    public ulong KeyHash;

    /// <summary>The offset of the next record with its key, if it <see cref="RecordMarks.HasSuccessor"/>.</summary>
    public long Successor;

    /// <summary>The session that has acquired it.</summary>
    public int Holder;

    /// <summary>Includes the delivery that is under way.</summary>
    public sbyte Deliveries;

    public RecordState State;

    public Death Death;

    public RecordMarks Marks;

    public readonly bool IsReady =>
        State == RecordState.Waiting
        && !Has(RecordMarks.Unstored | RecordMarks.Unread | RecordMarks.Blocked | RecordMarks.Delayed);

    /// <summary>False once it has been delivered or redriven. Its header holds it back no more then.</summary>
    public readonly bool HeedsHeader => Deliveries == 0 && !Has(RecordMarks.Redriven);

    public readonly bool AwaitsLetter => State == RecordState.Dying && !Has(RecordMarks.Unstored);

    /// <summary>True if it has any of the marks.</summary>
    public readonly bool Has(RecordMarks marks) => (Marks & marks) != 0;
}

public enum RecordState : byte
{
    /// <summary>It is to be delivered, perhaps not yet.</summary>
    Waiting,
    Acquired,

    /// <summary>Its dead letter has to be written.</summary>
    Dying,

    /// <summary>It is done with, or has moved to a cold page. It stays until that is stored, and its key's earlier records have left.</summary>
    Finished,
}

/// <summary>The reason why a record is given up. Pages store these numbers.</summary>
public enum Death : sbyte
{
    None = 0,
    Rejected = 1,
    DeliveryLimit = 2,
    Expired = 3,

    /// <summary>Retention or a purge has taken its record.</summary>
    Deleted = 4,
    Compacted = 5,
    UnreadableDelay = 6,

    /// <summary>Its batch is larger than the leader may decompress.</summary>
    UnreadableBatch = 7,
}

[Flags]
public enum RecordMarks : ushort
{
    None = 0,

    /// <summary>Its state has changed since the last store began.</summary>
    Changed = 1,

    /// <summary>Its state is part of a store that has not succeeded yet.</summary>
    Storing = 2,
    Unstored = Changed | Storing,

    /// <summary>Its key and times have yet to be read from the log.</summary>
    Unread = 4,

    /// <summary>It is in the queue of its key.</summary>
    Keyed = 8,

    /// <summary>It is not the first in that queue.</summary>
    Blocked = 16,
    HasSuccessor = 32,
    Redriven = 64,

    /// <summary>Its due time has not come.</summary>
    Delayed = 128,

    /// <summary>It has come from a cold page, and does not go back before its delivery.</summary>
    Woken = 256,
}
