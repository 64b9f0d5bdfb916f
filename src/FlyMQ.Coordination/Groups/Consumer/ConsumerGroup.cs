using FlyMQ.Coordination.Groups.Consumer.Records;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Coordination.Groups.Consumer;

/// <summary>
/// One group of the consumer protocol (KIP-848): what its records say, and the times that only this process knows.
/// Touched by its shard's owner only.
/// </summary>
/// <param name="optionsOf">Gives the settings that hold for a group now.</param>
public sealed class ConsumerGroup(
    string id,
    Func<string, ConsumerGroupOptions> optionsOf,
    ITopicLookup topics,
    Func<string, GroupCounters> countersOf,
    MemoryAccount assignmentMemory
) : Group(id, countersOf, assignmentMemory)
{
    /// <summary>A rebalancing group with more partitions reports their owners once a second, and not at every step.</summary>
    private const int PromptlyReported = 1000;

    private const int ReportIntervalMs = 1000;

    private long? _rebalanceBeganMs;
    private bool _hasNewOwners;
    private long _reportsAtMs;

    public StoredGroup Stored { get; } = new(id);

    public MemberSessions Sessions { get; } = new();

    public ConsumerGroupOptions Options => optionsOf(Id);

    public PatternViews Patterns => field ??= new PatternViews(Stored);

    /// <summary>A <see cref="ITopicLookup.Version"/> for which the stored metadata hash is known to be right.</summary>
    public long? CheckedTopics { get; set; }

    /// <summary>Set when a request that cannot append has seen the subscribed topics change.</summary>
    public bool WantsTick { get; set; }

    /// <summary>The time from which the group may get its next target.</summary>
    public long AssignsAtMs { get; set; }

    /// <summary>The time from which the group may try to become a classic group.</summary>
    public long ConvertsAtMs { get; set; }

    /// <summary>True once the group can become a classic group whose record says what each member holds.</summary>
    public bool IsReadyForClassic =>
        Stored is { ClassicMembers: > 0, IsStable: true }
        && Stored.ClassicMembers == MemberCount
        && Options.Migration.HasFlag(MigrationPolicy.Downgrade);

    public override string Kind => "consumer";

    public override string StateName =>
        State switch
        {
            GroupState.PreparingRebalance => "Assigning",
            GroupState.CompletingRebalance => "Reconciling",
            _ => base.StateName,
        };

    public override int MemberCount => Stored.Members.Count;

    public override long Bytes => Stored.Bytes;

    public override long RecordBytes => Stored.RecordBytes;

    public override IEnumerable<CoordinatorRecord> Records => Stored.Records;

    public override IEnumerable<CoordinatorRecord> Tombstones =>
        Stored.Records.Where(r => r is not EpochRecord).Select(r => r.ToTombstone()).Append(new EpochRecord(Id, null));

    public override long NextDeadlineMs
    {
        get
        {
            var next = WantsTick ? 0 : Sessions.EarliestDeadlineMs;
            next = Stored.NeedsTarget ? Math.Min(next, AssignsAtMs) : next;
            next = _hasNewOwners ? Math.Min(next, _reportsAtMs) : next;
            next = IsReadyForClassic ? Math.Min(next, ConvertsAtMs) : next;
            return Math.Max(next, PausedUntilMs);
        }
    }

    /// <summary>Takes in a record that was appended or loaded.</summary>
    public void Apply(ConsumerGroupRecord record, ShardContext context)
    {
        var hadMembers = MemberCount > 0;
        Stored.Put(record);
        switch (record)
        {
            case EpochRecord:
                CheckedTopics = null;
                break;
            case PatternRecord pattern:
                Patterns.FollowPattern(pattern.Pattern);
                break;
            case RecordOfMember ofMember when Stored.Members.TryGetValue(ofMember.MemberId, out var member):
                FollowRecord(member, ofMember, context);
                break;
            case RecordOfMember gone:
                Sessions.End(gone.MemberId);
                break;
            default:
                break;
        }

        if (record is MemberRecord changed)
        {
            Patterns.FollowMember(changed.MemberId);
        }

        _hasNewOwners |= record is CurrentRecord or MemberRecord;
        Payer = hadMembers && MemberCount == 0 ? "" : Payer;
        FollowState(context);
    }

    /// <summary>Counts a rebalance, unless one is under way.</summary>
    public void BeginRebalance(RebalanceReason reason, ShardContext context)
    {
        if (_rebalanceBeganMs is null && MemberCount > 0)
        {
            Counters.Began(reason);
            _rebalanceBeganMs = context.NowMs;
            FollowState(context);
        }
    }

    /// <summary>Whether the shard's listener is to hear of <see cref="Group.Assigned"/> now. True once for each change.</summary>
    public bool TakeNewOwners(long nowMs)
    {
        if (
            !_hasNewOwners
            || (Stored is { HeldPartitions: > PromptlyReported, IsStable: false } && nowMs < _reportsAtMs)
        )
        {
            return false;
        }

        _hasNewOwners = false;
        _reportsAtMs = nowMs + ReportIntervalMs;
        ForgetAssigned();
        return true;
    }

    /// <summary>Renews a member's session.</summary>
    public void Seen(ConsumerMember member, long nowMs) =>
        Sessions.Renew(
            member.Id,
            nowMs,
            member.Metadata.ClassicMemberMetadata?.SessionTimeoutMs ?? Options.SessionTimeoutMs
        );

    /// <summary>Gives a member its rebalance timeout if it has partitions to give up, and otherwise expects nothing.</summary>
    public void AwaitRevocation(ConsumerMember member, long nowMs) =>
        Sessions.Await(
            member.Id,
            member.Current.State == MemberState.Revoking ? nowMs + member.Metadata.RebalanceTimeoutMs : long.MaxValue
        );

    /// <summary>A member's next step towards its target; the same instance if it can take none.</summary>
    /// <param name="owned">The partitions that the member reports; null if it reports nothing.</param>
    public CurrentAssignment NextStepOf(ConsumerMember member, IEnumerable<TopicIdPartition>? owned) =>
        Reconciliation.Next(
            member.Current,
            Stored.TargetEpoch,
            member.Target,
            partition => (Stored.OwnerOf(partition) ?? member.Id) == member.Id,
            owned
        );

    public override bool HasMember(string name) =>
        Stored.Members.ContainsKey(name) || Stored.MemberOf(name) is not null;

    public override HashSet<string> SubscribedAmong(IEnumerable<string> topics) =>
        topics.Intersect(Stored.SubscribedNames, StringComparer.Ordinal).ToHashSet(StringComparer.Ordinal);

    public override void BeginSessions(ShardContext context)
    {
        _hasNewOwners = false;
        foreach (var member in Stored.Members.Values)
        {
            Seen(member, context.NowMs);
            AwaitRevocation(member, context.NowMs);
        }
    }

    public override void FindEarliestDeadline() => Sessions.FindEarliestDeadline();

    public override void ShrinkTables()
    {
        Stored.ShrinkTables();
        Sessions.ShrinkTable();
        Patterns.ShrinkTables();
    }

    public override bool NoteCommit(string memberId, long nowMs)
    {
        if (!Stored.Members.ContainsKey(memberId))
        {
            return false;
        }

        var session = Sessions[memberId];
        session.Commits.Note(nowMs, session.JoinedMs);
        return true;
    }

    protected override IEnumerable<MemberActivity> MemberActivities(long nowMs) =>
        from member in Stored.Members.Values
        let session = Sessions[member.Id]
        select new MemberActivity(
            member.Id,
            (nowMs - session.JoinedMs) / 1000.0,
            session.Commits.PaceAt(nowMs),
            member.HoldsUp
        );

    protected override IEnumerable<AssignedPartition> ReadAssigned() =>
        from member in Stored.Members.Values
        let clientId = AssignedPartition.Shortened(member.Metadata.ClientId)
        from topic in member.Current.Held.ByName(topics)
        from partition in topic.Partitions
        select new AssignedPartition(topic.Name, partition, clientId, member.Metadata.ClientHost);

    private void FollowRecord(ConsumerMember member, RecordOfMember record, ShardContext context)
    {
        // Other members' requests write targets, so a target says nothing of its member's health.
        if (record is not TargetRecord || member is { MemberRecord: null, CurrentRecord: null })
        {
            Seen(member, context.NowMs);
        }

        if (record is CurrentRecord)
        {
            AwaitRevocation(member, context.NowMs);
        }

        if (Payer.Length == 0)
        {
            Payer = GroupMemory.PayerOf(member.Metadata.ClientHost);
        }
    }

    private void FollowState(ShardContext context)
    {
        var state =
            MemberCount == 0 ? GroupState.Empty
            : Stored.NeedsTarget ? GroupState.PreparingRebalance
            : Stored.IsStable ? GroupState.Stable
            : GroupState.CompletingRebalance;
        if (state != State)
        {
            MoveTo(state, context);
        }

        if (state == GroupState.Empty)
        {
            // A group gets a target when its last member goes. Its offsets expire from that time, also after a load.
            StateSinceMs = Stored is { NeedsTarget: false, TargetUnixMs: > 0 } ? Stored.TargetUnixMs : context.UnixMs;
            _rebalanceBeganMs = null;
        }
        else if (state == GroupState.Stable && _rebalanceBeganMs is { } beganMs)
        {
            CompleteRebalance(context.NowMs - beganMs);
            _rebalanceBeganMs = null;
        }
    }
}
