namespace FlyMQ.Coordination;

/// <summary>One record of a coordinator's internal topic. A record without a value deletes the entry that its key names.</summary>
public abstract record CoordinatorRecord
{
    /// <summary>The bytes that the record takes in the log, about. Each character counts as one byte, and has three at most.</summary>
    public abstract long Bytes { get; }

    /// <summary>True if the record has no value.</summary>
    public abstract bool IsTombstone { get; }

    /// <exception cref="ArgumentException">It holds more than its format can say.</exception>
    public abstract (byte[] Key, byte[]? Value) Encode();
}
