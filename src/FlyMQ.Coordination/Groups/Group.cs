using FlyMQ.Protocol.Messages.Coordinator;

namespace FlyMQ.Coordination.Groups;

/// <summary>
/// The part of a group that is the same for every protocol: what its shard needs to store it, to charge it, and to
/// report on it. Touched by the shard's owner only.
/// </summary>
public abstract class Group(string id, Func<string, GroupCounters> countersOf, MemoryAccount assignmentMemory)
{
    /// <summary>The protocol type of groups whose members read topics.</summary>
    public const string ConsumerProtocol = "consumer";

    /// <summary>
    /// The most partitions that are told apart by the members that read them. That takes almost a microsecond for each,
    /// whenever one of the clients is replaced.
    /// </summary>
    public const int MaxAttributed = 10_000;

    private Assignments? _assignments;

    // The bytes of the assignments that were decoded last. The memory counts them until the shard takes stock.
    private long _decodedBytes;
    private CommitTimes _commitsWithoutMember;

    public string Id => id;

    /// <summary>The group's type, as ListGroups names it.</summary>
    public abstract string Kind { get; }

    /// <summary>The state in the words of classic groups, which metrics and alerts use for all kinds.</summary>
    public virtual GroupState State { get; set; }

    /// <summary>The state in the words of the group's own protocol.</summary>
    public virtual string StateName => State.ToString();

    public string? ProtocolType { get; set; }

    /// <summary>The host of the group's first member. It pays for the group until <see cref="Bytes"/> is 0.</summary>
    public string Payer { get; set; } = "";

    /// <summary>When the group came into its state, ms since 1970.</summary>
    public long StateSinceMs { get; set; }

    /// <summary>Made on first use: a group that a log names and deletes again is not counted among the others.</summary>
    public GroupCounters Counters => field ??= countersOf(id);

    /// <summary>How long the last rebalance took that was completed since this node coordinates the group.</summary>
    public long? LastRebalanceMs { get; private set; }

    /// <summary>Stands for the group in <see cref="MemberChanges"/>; null before the first change.</summary>
    public long? ChangesKey { get; set; }

    /// <summary>The commits of consumers that assign their partitions themselves.</summary>
    public ref CommitTimes CommitsWithoutMember => ref _commitsWithoutMember;

    /// <summary>After a failed append, a group that is not classic gets no tick before this time.</summary>
    public long PausedUntilMs { get; set; }

    public bool IsEmpty => State == GroupState.Empty;

    /// <summary>True if the group has no members, and expects none.</summary>
    public virtual bool IsIdle => IsEmpty;

    /// <summary>When the group lost its last member, in ms since 1970. 0 if it has members or never had any.</summary>
    public long EmptySinceMs => IsEmpty && ProtocolType is not null ? StateSinceMs : 0;

    public abstract int MemberCount { get; }

    /// <summary>The memory that the group may take because of its members, about.</summary>
    public abstract long Bytes { get; }

    /// <summary>The <see cref="CoordinatorRecord.Bytes"/> of <see cref="Records"/>.</summary>
    public abstract long RecordBytes { get; }

    /// <summary>False for a group that only its offsets, or members that are not stored yet, keep alive.</summary>
    public bool IsRecorded => RecordBytes > 0;

    /// <summary>The records that say all that the log says of the group, apart from its offsets.</summary>
    public abstract IEnumerable<CoordinatorRecord> Records { get; }

    /// <summary>The records that delete the group. Only the last one ends it.</summary>
    public abstract IEnumerable<CoordinatorRecord> Tombstones { get; }

    /// <summary>The time before which the group needs no tick.</summary>
    public abstract long NextDeadlineMs { get; }

    /// <summary>
    /// The existing partitions that each member reads. Empty if the group is none of consumers, there are more than
    /// <see cref="MaxAttributed"/>, or memory is short.
    /// </summary>
    public IReadOnlyList<AssignedPartition> Assigned => Assignments.Attributed;

    /// <summary>The memory of <see cref="Assigned"/>, about.</summary>
    public long AssignedBytes => _assignments?.Bytes ?? 0;

    private Assignments Assignments => _assignments ??= Decode();

    /// <summary>The group's payer if a member from this host joins.</summary>
    public string PayerWith(string clientHost) => Bytes == 0 ? GroupMemory.PayerOf(clientHost) : Payer;

    public void MoveTo(GroupState state, ShardContext context)
    {
        State = state;
        StateSinceMs = context.UnixMs;
    }

    /// <summary>Whether the group knows a member by this id or instance id.</summary>
    public abstract bool HasMember(string name);

    /// <summary>Those of some topics that its members read; null when that cannot be told.</summary>
    public abstract HashSet<string>? SubscribedAmong(IEnumerable<string> topics);

    /// <summary>Members have had no chance to send a heartbeat until now.</summary>
    public abstract void BeginSessions(ShardContext context);

    /// <summary>Looks through all members for the one whose session ends first.</summary>
    public abstract void FindEarliestDeadline();

    /// <summary>Gives back the room of members that have left. Called between decisions.</summary>
    public abstract void ShrinkTables();

    /// <summary>Notes the time of a commit.</summary>
    /// <returns>False if the group has no such member.</returns>
    public abstract bool NoteCommit(string memberId, long nowMs);

    public GroupFigures Figures(
        IReadOnlyDictionary<(string Topic, int Partition), OffsetCommitValue> offsets,
        long? firstExpiryMs
    )
    {
        var committed = new List<CommittedFigure>(offsets.Count);
        long? lastCommitMs = null;
        foreach (var ((topic, partition), value) in offsets)
        {
            committed.Add(new CommittedFigure(topic, value.TopicId, partition, value.Offset));
            lastCommitMs = Math.Max(lastCommitMs ?? 0, value.CommitTimestamp);
        }

        var figures = new GroupFigures
        {
            GroupId = id,
            State = State,
            Members = MemberCount,
            Counters = Counters,
            LastRebalanceMs = LastRebalanceMs,
            LastCommitMs = lastCommitMs,
            FirstExpiryMs = firstExpiryMs,
            Committed = committed,
            Uncommitted = [.. Assignments.Partitions.Where(p => !offsets.ContainsKey(p))],
        };
        return WithPositions(figures);
    }

    public GroupActivity Activity(
        IReadOnlyDictionary<(string Topic, int Partition), OffsetCommitValue> offsets,
        long? firstExpiryMs,
        MemberChanges changes,
        ShardContext context
    )
    {
        double AgeOf(long unixMs) => Math.Max(0, context.UnixMs - unixMs) / 1000.0;

        return new GroupActivity(
            State,
            AgeOf(StateSinceMs),
            firstExpiryMs is { } expiry ? Math.Max(0, expiry - context.UnixMs) / 1000.0 : null,
            CommitsWithoutMember.PaceAt(context.NowMs),
            [.. MemberActivities(context.NowMs)],
            changes.Of(this, context.NowMs),
            [
                .. offsets.Select(o => new OffsetActivity(
                    o.Key.Topic,
                    o.Key.Partition,
                    o.Value.Offset,
                    AgeOf(o.Value.CommitTimestamp)
                )),
            ]
        );
    }

    /// <summary>Adds the positions that the group has in place of committed offsets.</summary>
    protected virtual GroupFigures WithPositions(GroupFigures figures) => figures;

    protected abstract IEnumerable<MemberActivity> MemberActivities(long nowMs);

    /// <summary>Each member's existing partitions, once.</summary>
    protected abstract IEnumerable<AssignedPartition> ReadAssigned();

    /// <summary>Has <see cref="Assigned"/> read again when it is next asked for.</summary>
    protected void ForgetAssigned() => _assignments = null;

    protected void CompleteRebalance(long durationMs)
    {
        LastRebalanceMs = Math.Max(0, durationMs);
        Counters.Completed(LastRebalanceMs.Value);
    }

    private Assignments Decode()
    {
        var decoded = new Assignments(ReadAssigned(), bytes =>
            assignmentMemory.TryReserve(bytes - _decodedBytes, MemoryClaim.New, Payer)
        );
        _decodedBytes = decoded.Bytes;
        return decoded;
    }
}
