namespace FlyMQ.Verification.Model;

/// <summary>The kinds of wrong that the load can find.</summary>
internal enum Wrong
{
    /// <summary>A record of another topic, incarnation or partition.</summary>
    Place,
    /// <summary>Bytes that no producer sent.</summary>
    Damaged,
    /// <summary>An acknowledged record that is not there.</summary>
    Lost,
    /// <summary>A record that is there twice, though it was sent once or by an idempotent producer.</summary>
    Twice,
    /// <summary>Records of one producer in another order than it sent them.</summary>
    Order,
    /// <summary>A record at another offset than its acknowledgement said.</summary>
    Offset,
    /// <summary>Offsets without a record, though nothing was compacted.</summary>
    Hole,
    /// <summary>An offset that had been read shows another record.</summary>
    Changed,
    /// <summary>A high watermark or end offset below one that a client had been told.</summary>
    EndWentBack,
    /// <summary>A start offset below one that a client had been told.</summary>
    StartWentBack,
    /// <summary>Records that neither DeleteRecords nor the topic's retention may have deleted.</summary>
    DeletedEarly,
    /// <summary>ListOffsets by time answers with another offset than that of the first such record.</summary>
    TimeLookup,
    /// <summary>An idempotent producer whose correct sequence is refused.</summary>
    Sequence,
    /// <summary>A committed offset that went back, or that nobody committed in this incarnation of the topic.</summary>
    Commit,
    /// <summary>An assignment other than the group's leader gave.</summary>
    Assignment,
    /// <summary>A member that its group no longer knows, though it had just been heard.</summary>
    Membership,
    /// <summary>An error that the request gives no reason for.</summary>
    Refused,
    /// <summary>A request without an answer, though the broker runs.</summary>
    Unanswered,
    /// <summary>A broker that ended by itself, did not start, or did not stop.</summary>
    Process,
    /// <summary>Two leaders of a partition in one leader epoch.</summary>
    Leader,
    /// <summary>A cluster that does not replace a leader, or does not get its replicas in sync again.</summary>
    Unhealed,
    /// <summary>A replica that differs from the others, or from what was read.</summary>
    Replica,
    /// <summary>A read_committed reader sees records of a transaction that is open or aborted.</summary>
    Uncommitted,
    /// <summary>A read_committed reader sees only a part of a transaction.</summary>
    Torn,
    /// <summary>A request of a producer that has a successor is accepted.</summary>
    Unfenced,
    /// <summary>A transaction that blocks readers, though its coordinator has ended it.</summary>
    Hanging,
    /// <summary>A step of an operator that does not have its effect.</summary>
    Step,
    /// <summary>A fencing, a demotion or an election in a cluster that had no fault.</summary>
    Unsteady,
    /// <summary>A node whose memory, handles or threads keep growing.</summary>
    Growth,
}
