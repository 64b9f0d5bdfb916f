using FlyMQ.Protocol.Messages.Coordinator;

namespace FlyMQ.Coordination.Offsets;

/// <summary>An offset that a client has committed since the shard was loaded. The log does not keep the added values, because they mean nothing to another process.</summary>
internal sealed class ReceivedOffset(long connectionId, long decidedAt) : OffsetCommitValue
{
    /// <summary>Whether another client has committed this offset while the sender's commit may have been waiting.</summary>
    public bool HasOvertaken(CommitSender sender) => connectionId != sender.ConnectionId && decidedAt > sender.BusySince;
}
