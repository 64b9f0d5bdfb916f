namespace FlyMQ.Quorum.Raft.Log;

/// <summary>Names one entry of the log, on every node the same one.</summary>
internal readonly record struct LogPosition(long Index, long Term)
{
    /// <summary>Whether a log that ends here loses an election against one that ends there.</summary>
    public bool IsBefore(LogPosition other) => (Term, Index).CompareTo((other.Term, other.Index)) < 0;
}
