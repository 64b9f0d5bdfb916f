using System.Collections.Immutable;

namespace FlyMQ.Metadata;

/// <summary>The metadata quorum as its leader sees it.</summary>
public sealed record QuorumStatus(int LeaderId, long Term, long CommitIndex, ImmutableArray<QuorumReplica> Replicas);

/// <summary>How far a node has copied the metadata log. Times are Unix times, and what is not known is −1.</summary>
public sealed record QuorumReplica(int NodeId, bool IsVoter, long LastIndex, long HeardAtMs, long CaughtUpAtMs);
