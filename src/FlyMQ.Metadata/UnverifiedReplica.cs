using FlyMQ.Records;

namespace FlyMQ.Metadata;

/// <summary>An eligible replica whose process has not stopped cleanly. It may have come back with fewer records.</summary>
/// <param name="Log">Its report in the current leader epoch, which has no leader; null until it has made one.</param>
public sealed record UnverifiedReplica(int Id, LogReport? Log = null);

/// <summary>What a replica says of its log, so that an election can choose the longest.</summary>
/// <param name="Committed">The highest watermark that the replica remembers.</param>
/// <param name="IsOverdue">The replica has waited long enough for the reports of the others.</param>
public sealed record LogReport(Offset Start, Offset Committed, Offset End, LeaderEpoch LastEpoch, bool IsOverdue);
