namespace FlyMQ.Coordination.Offsets;

/// <summary>The connection that a commit came from.</summary>
/// <param name="ConnectionId">Tells the client's own earlier commits from those of others.</param>
/// <param name="BusySince">The <see cref="ShardContext.Timestamp"/> since which the connection has had requests waiting. The client may have sent the commit as early as that.</param>
/// <param name="HasGone">The client has closed the connection, and hears no answer.</param>
public readonly record struct CommitSender(long ConnectionId, long BusySince, bool HasGone)
{
    /// <summary>True for a version of OffsetCommit from before member epochs (KIP-848).</summary>
    public bool KnowsOnlyGenerations { get; init; }
}
