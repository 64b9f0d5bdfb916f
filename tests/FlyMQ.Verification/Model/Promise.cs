namespace FlyMQ.Verification.Model;

/// <summary>The guarantee that the broker gives for a producer's records.</summary>
internal enum Promise
{
    /// <summary>acks=all with idempotence: every record is there once, in order, whatever happens; a retry decides unknown outcomes.</summary>
    Once,
    /// <summary>acks=all: what was acknowledged stays. Without an answer a batch may be there once, or not at all.</summary>
    Kept,
    /// <summary>acks=1: the same, as long as the leader stays the leader.</summary>
    KeptByLeader,
    /// <summary>acks=0: no answers. What is there is there once and in order.</summary>
    Nothing,
}
