namespace FlyMQ.Quorum.Raft.Voting;

/// <summary>The part that a node may take in the quorum.</summary>
internal enum Standing
{
    /// <summary>None: it does not know what it may have promised.</summary>
    Unknown,

    /// <summary>It takes a leader's entries, but neither votes nor stands for election.</summary>
    CatchingUp,

    Voter,
}
