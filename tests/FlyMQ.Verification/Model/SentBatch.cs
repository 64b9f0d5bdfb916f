namespace FlyMQ.Verification.Model;

/// <summary>One batch from when it is sent until a reader has found it, or it is known that none will. Guarded by its partition's ledger.</summary>
internal sealed class SentBatch(Lane lane, long first, int count, long sentMs, int life)
{
    public Lane Lane { get; } = lane;
    /// <summary>The producer's number of its first record.</summary>
    public long First { get; } = first;
    public int Count { get; } = count;
    public long SentMs { get; } = sentMs;
    public int Bytes { get; set; }
    /// <summary>The life of the broker in which it was sent last.</summary>
    public int Life { get; set; } = life;
    /// <summary>The leader epoch that its producer knew when it sent the batch last.</summary>
    public int LeaderEpoch { get; set; } = Route.None.Epoch;
    public Outcome Outcome { get; set; }
    /// <summary>The offset in the acknowledgement; −1 if it had none.</summary>
    public long Offset { get; set; } = -1;
    /// <summary>The offset at which a reader found the batch before its answer came; −1 while none has.</summary>
    public long FoundAt { get; set; } = -1;
}
