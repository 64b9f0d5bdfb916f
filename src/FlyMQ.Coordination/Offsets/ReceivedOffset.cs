using FlyMQ.Protocol.Messages.Coordinator;

namespace FlyMQ.Coordination.Offsets;

/// <summary>An offset that a client has committed since the shard was loaded. The log does not keep the added values, because they mean nothing to another process.</summary>
/// <param name="connectionId">The connection of the commit.</param>
/// <param name="committedAt">The time of the decision. For a client that had gone it is <see cref="CommitSender.BusySince"/>, so that its backlog does not pass for new.</param>
internal sealed class ReceivedOffset(long connectionId, long committedAt) : OffsetCommitValue
{
    /// <summary>Whether another client has committed this offset while the sender's commit may have been waiting.</summary>
    public bool HasOvertaken(CommitSender sender) => connectionId != sender.ConnectionId && committedAt > sender.BusySince;
}
