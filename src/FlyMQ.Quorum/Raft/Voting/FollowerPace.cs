namespace FlyMQ.Quorum.Raft.Voting;

/// <summary>How a follower has been answering its leader's appends.</summary>
/// <param name="IsAnswering">Its last append has succeeded, and the present one is not late.</param>
/// <param name="FlushTime">What its last append with entries took, or the present one if that is more.</param>
/// <param name="CannotCallLeader">See <see cref="Reachability.Avoids"/>.</param>
internal readonly record struct FollowerPace(bool IsAnswering, TimeSpan FlushTime, bool CannotCallLeader);
