using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Coordinator;
using FlyMQ.Protocol.Messages.Groups;

namespace FlyMQ.Coordination.Groups.Classic;

/// <summary>One classic group. Touched by its shard's owner only.</summary>
public sealed class ClassicGroup(string id, Func<string, GroupCounters> countersOf, MemoryAccount assignmentMemory) : Group(id, countersOf, assignmentMemory)
{
    /// <summary>How many members offer each protocol.</summary>
    private readonly Dictionary<string, int> _offers = new(StringComparer.Ordinal);

    private readonly MemberTotals _totals = new();
    private long _recordBytes;
    private long _bytesOfRecordedMembers;
    private ITopicLookup? _topics;
    private long? _rebalanceBeganMs;
    private List<JoinGroupResponse.JoinGroupResponseMember>? _toldToLeader;
    private List<DescribeGroupsResponse.DescribedGroupMember>? _described;

    /// <summary>The leader in the record of a group that has just been a consumer group. Such a group rebalances, because only a leader notices new partitions.</summary>
    public const string NoLeader = "";

    /// <summary>The most protocols that a member may offer. Clients offer a handful, and those of all members are compared with one another.</summary>
    public const int MaxProtocols = 100;

    /// <summary>
    /// The most characters of a protocol type, and of a protocol's name. Clients say "consumer" and "range". A group without members keeps its type as long as its offsets, and the names of all
    /// members are compared whenever a static one comes back.
    /// </summary>
    private const int LongestName = 255;

    /// <summary>The memory of a group with its tables, without its members.</summary>
    private const int OverheadBytes = 2000;

    public override string Kind => "classic";

    public override GroupState State
    {
        get => base.State;
        set
        {
            base.State = value;
            ForgetAnswers();
        }
    }

    public int Generation { get; set; }

    public string? Protocol
    {
        get;
        set
        {
            field = value;
            ForgetAnswers();
        }
    }

    public string? LeaderId { get; set; }

    public Dictionary<string, Member> Members { get; } = new(StringComparer.Ordinal);

    /// <summary>
    /// The members as the group's leader is told of them. Answers share the list until something changes, because a group may have tens of thousands of members, and a client may ask again and
    /// again.
    /// </summary>
    public List<JoinGroupResponse.JoinGroupResponseMember> ToldToLeader => _toldToLeader ??=
    [
        .. Members.Values.Select(m => new JoinGroupResponse.JoinGroupResponseMember { MemberId = m.Id, GroupInstanceId = m.InstanceId, Metadata = m.MetadataFor(Protocol) }),
    ];

    /// <summary>The members as an administrator is told of them. Answers share the list, too.</summary>
    public List<DescribeGroupsResponse.DescribedGroupMember> Described => _described ??=
    [
        .. Members.Values.Select(m => new DescribeGroupsResponse.DescribedGroupMember
        {
            MemberId = m.Id,
            GroupInstanceId = m.InstanceId,
            ClientId = m.ClientId,
            ClientHost = m.ClientHost,
            MemberMetadata = State == GroupState.Stable ? m.MetadataFor(Protocol) : [],
            MemberAssignment = m.Assignment,
        }),
    ];

    /// <summary>Static members: instance id → member id (KIP-345).</summary>
    public Dictionary<string, string> Instances { get; } = new(StringComparer.Ordinal);

    /// <summary>Member ids handed out by KIP-394 and not yet used, with the end of their patience.</summary>
    public Dictionary<string, long> Pending { get; } = new(StringComparer.Ordinal);

    /// <summary>While a rebalance is prepared: the time at which it continues without members that have not joined.</summary>
    public long RebalanceDeadlineMs { get; set; } = long.MaxValue;

    /// <summary>While a first rebalance is delayed for more members: how much longer it may be.</summary>
    public long? InitialDelayLeftMs { get; set; }

    public bool MemberCameDuringDelay { get; set; }

    /// <summary>True from a refused record with assignments until the next record.</summary>
    public bool HasFailedSync { get; set; }

    /// <summary>From the end of a join until every member has asked for its assignment: the time at which members that have not are removed, even if the group is stable.</summary>
    public long SyncDeadlineMs { get; set; } = long.MaxValue;

    public HashSet<string> PendingSync { get; } = new(StringComparer.Ordinal);

    /// <summary>The group's last record: the part of its state that outlives this process. Null before the first record.</summary>
    public GroupMetadataValue? Recorded { get; private set; }

    public override long RecordBytes => _recordBytes;

    public override IEnumerable<CoordinatorRecord> Records => Recorded is null ? [] : [new GroupRecord(Id, Recorded)];

    public override IEnumerable<CoordinatorRecord> Tombstones => [new GroupRecord(Id, null)];

    public override int MemberCount => Members.Count;

    public override bool IsIdle => IsEmpty && Pending.Count == 0;

    public override long NextDeadlineMs => ClassicProtocol.NextDeadline(this);

    /// <summary>The memory that the group may take because it has members, or had some before a rebalance, about.</summary>
    /// <remarks>Members that have left count until the next record. A load or a failed append brings them back, and cannot ask for room.</remarks>
    public override long Bytes => Math.Max(BytesOfMembers, _bytesOfRecordedMembers);

    private long BytesOfMembers => Members.Count == 0 ? 0 : ChargeOf(_totals.Bytes, ProtocolType);

    /// <summary>The least that all members add to the group's record.</summary>
    public long MinRecordBytes => _totals.MinRecordBytes;

    /// <summary>No member's session ends before this time.</summary>
    public long EarliestDeadlineMs => _totals.EarliestDeadlineMs;

    /// <summary>The growth of <see cref="Bytes"/> if the members take so many bytes more. Zero or less if it does not grow.</summary>
    public long GrowthBy(long memberBytes, string? protocolType) => ChargeOf(_totals.Bytes + memberBytes, protocolType) - Bytes;

    public void BeginRebalance(RebalanceReason reason, ShardContext context)
    {
        Counters.Began(reason);
        // A rebalance that restarts before it completes keeps its first start time, because its members have been waiting since then.
        _rebalanceBeganMs ??= context.NowMs;
        MoveTo(GroupState.PreparingRebalance, context);
    }

    public void Add(Member member)
    {
        LeaderId = Members.Count == 0 ? LeaderId ?? member.Id : LeaderId;
        Members[member.Id] = member;
        ForgetAnswers();
        member.CountIn(_totals);
        CountOffers(member, 1);
        Pending.Remove(member.Id);
        if (member.InstanceId is not null)
        {
            Instances[member.InstanceId] = member.Id;
        }
    }

    public void Remove(Member member)
    {
        if (Members.Remove(member.Id))
        {
            ForgetAnswers();
            CountOffers(member, -1);
            member.CountIn(null);
        }

        Synced(member);
        if (member.InstanceId is not null && Instances.GetValueOrDefault(member.InstanceId) == member.Id)
        {
            Instances.Remove(member.InstanceId);
        }

        if (LeaderId == member.Id)
        {
            // The next join chooses another one.
            LeaderId = null;
        }
    }

    /// <summary>A member offers other protocols from now on, or knows other topics.</summary>
    public void ChangeProtocols(Member member, IReadOnlyList<(string Name, byte[] Metadata)> protocols)
    {
        ForgetAnswers();
        CountOffers(member, -1);
        member.Protocols = protocols;
        CountOffers(member, 1);
    }

    public void Synced(Member member)
    {
        if (PendingSync.Remove(member.Id) && PendingSync.Count == 0)
        {
            SyncDeadlineMs = long.MaxValue;
        }
    }

    public override void ShrinkTables()
    {
        Members.ShrinkIfSparse();
        Instances.ShrinkIfSparse();
        Pending.ShrinkIfSparse();
        PendingSync.ShrinkIfSparse();
    }

    public bool AllJoined => Pending.Count == 0 && _totals.Joining == Members.Count;

    public bool NobodyJoins => _totals.Joining == 0;

    public override void FindEarliestDeadline() => _totals.EarliestDeadlineMs = Members.Count == 0 ? long.MaxValue : Members.Values.Min(m => m.SessionEndsMs);

    public override bool HasMember(string name) => Members.ContainsKey(name) || Pending.ContainsKey(name) || Instances.ContainsKey(name);

    public override bool NoteCommit(string memberId, long nowMs)
    {
        var member = Members.GetValueOrDefault(memberId);
        member?.Seen(nowMs);
        member?.Commits.Note(nowMs, member.JoinedMs);
        return member is not null;
    }

    /// <summary>Whether any group could take a member with these protocols.</summary>
    public static bool IsWellFormed(string protocolType, IReadOnlyList<(string Name, byte[] Metadata)> protocols) =>
        protocolType.Length is > 0 and <= LongestName && protocols.Count is > 0 and <= MaxProtocols && protocols.All(p => p.Name.Length <= LongestName);

    public bool CanTake(string protocolType, IReadOnlyList<(string Name, byte[] Metadata)> protocols) =>
        IsWellFormed(protocolType, protocols) && (Members.Count == 0 || (ProtocolType == protocolType && protocols.Any(p => IsCommon(p.Name))));

    /// <summary>Whether all members offer a protocol.</summary>
    public bool IsCommon(string protocol) => _offers.GetValueOrDefault(protocol) == Members.Count;

    /// <summary>The protocol that all support and most prefer.</summary>
    public string SelectProtocol()
    {
        // Any member offers all that are common. Nobody has to be asked about a single one.
        List<string> common = [.. Members.Values.First().Protocols.Select(p => p.Name).Where(IsCommon).Distinct(StringComparer.Ordinal)];
        return common is [var only]
            ? only
            : Members.Values
                .Select(m => m.Protocols.First(p => IsCommon(p.Name)).Name)
                .GroupBy(name => name, StringComparer.Ordinal)
                .MaxBy(g => g.Count())!.Key;
    }

    /// <summary>The size of the subscriptions that <see cref="SubscribedAmong"/> reads. Members that have not agreed on a protocol yet may say more than a record can hold.</summary>
    public long SubscriptionBytes => Members.Values.Sum(m => (long)SubscriptionOf(m).Length);

    public override HashSet<string>? SubscribedAmong(IEnumerable<string> topics)
    {
        if (ProtocolType != ConsumerProtocol)
        {
            return null;
        }

        var search = new TopicSearch(topics);
        foreach (var member in Members.Values)
        {
            if (!search.TryReadSubscription(SubscriptionOf(member)))
            {
                return null;
            }

            if (State == GroupState.Stable)
            {
                // A static member may come back with other topics and no rebalance. It goes on reading what it was assigned.
                search.ReadAssignment(member.Assignment);
            }
        }

        return search.Found;
    }

    // A client can name a quarter of a million partitions in a MiB, so those that do not exist are left out.
    protected override IEnumerable<AssignedPartition> ReadAssigned()
        => ProtocolType == ConsumerProtocol && _topics is not null ? Members.Values.SelectMany(new AssignmentReader(_topics).PartitionsOf) : [];

    public GroupMetadataValue ToValue(IReadOnlyDictionary<string, byte[]>? assignments, ShardContext context) => new()
    {
        ProtocolType = ProtocolType ?? "",
        Generation = Generation,
        Protocol = Protocol,
        Leader = LeaderId,
        CurrentStateTimestamp = context.UnixMs,
        Members =
        [
            .. Members.Values.Select(m => new GroupMetadataValue.MemberMetadata
            {
                MemberId = m.Id,
                GroupInstanceId = m.InstanceId,
                ClientId = m.ClientId,
                ClientHost = m.ClientHost,
                RebalanceTimeout = m.RebalanceTimeoutMs,
                SessionTimeout = m.SessionTimeoutMs,
                Subscription = m.MetadataFor(Protocol),
                Assignment = assignments is null ? m.Assignment : assignments.GetValueOrDefault(m.Id) ?? [],
            }),
        ],
    };

    /// <summary>Replaces the group's last record, when it is appended or loaded. During a rebalance the members, the generation and the protocol run ahead of the record.</summary>
    /// <returns>Whether <see cref="Group.Assigned"/> may have changed. It has not when a client came back as the static member that it was.</returns>
    public bool Apply(GroupMetadataValue value, ShardContext context)
    {
        var reassigns = Recorded?.Generation != value.Generation || !ReadersIn(Recorded).SetEquals(ReadersIn(value));
        (Recorded, _recordBytes) = (value, new GroupRecord(Id, value).Bytes);
        ProtocolType = value.ProtocolType.Length == 0 ? null : value.ProtocolType;
        Generation = value.Generation;
        Protocol = value.Protocol;
        LeaderId = value.Leader;
        foreach (var member in value.Members)
        {
            if (!Members.TryGetValue(member.MemberId, out var known))
            {
                known = new Member
                {
                    Id = member.MemberId,
                    InstanceId = member.GroupInstanceId,
                    ClientId = member.ClientId,
                    ClientHost = member.ClientHost,
                    JoinedMs = context.NowMs,
                };
                Payer = PayerWith(known.ClientHost);
                Add(known);
            }

            known.Assignment = member.Assignment;
            known.RebalanceTimeoutMs = member.RebalanceTimeout < 0 ? member.SessionTimeout : member.RebalanceTimeout;
            // This changes only members that are being loaded: the record of a living member has the values it has already.
            if (known.SessionTimeoutMs != member.SessionTimeout)
            {
                known.SessionTimeoutMs = member.SessionTimeout;
                known.Seen(context.NowMs);
            }

            var protocol = value.Protocol ?? "";
            if (!known.Supports(protocol) || !known.MetadataFor(protocol).AsSpan().SequenceEqual(member.Subscription))
            {
                ChangeProtocols(known, [(protocol, member.Subscription)]);
            }

            // A loaded record has its own copies of what the member knows from an earlier record. Only one copy is charged.
            (member.MemberId, member.Subscription) = (known.Id, known.MetadataFor(protocol));
            member.GroupInstanceId = member.GroupInstanceId == known.InstanceId ? known.InstanceId : member.GroupInstanceId;
            member.ClientId = member.ClientId == known.ClientId ? known.ClientId : member.ClientId;
        }

        var named = value.Members.Select(m => m.MemberId).ToHashSet(StringComparer.Ordinal);
        foreach (var gone in Members.Values.Where(m => !named.Contains(m.Id)).ToList())
        {
            Remove(gone);
        }

        LeaderId = value.Leader;
        if (State == GroupState.CompletingRebalance && Members.Count > 0)
        {
            CompleteRebalance(context.NowMs - (_rebalanceBeganMs ?? context.NowMs));
        }

        (_rebalanceBeganMs, HasFailedSync) = (null, false);
        _bytesOfRecordedMembers = BytesOfMembers;
        _topics = context.Topics;
        if (reassigns)
        {
            ForgetAssigned();
        }

        State = Members.Count == 0 ? GroupState.Empty : GroupState.Stable;
        StateSinceMs = value.CurrentStateTimestamp < 0 ? context.UnixMs : value.CurrentStateTimestamp;
        return reassigns;
    }

    public override void BeginSessions(ShardContext context)
    {
        foreach (var member in Members.Values)
        {
            member.Seen(context.NowMs);
        }
    }

    protected override IEnumerable<MemberActivity> MemberActivities(long nowMs)
    {
        bool IsAwaited(Member member) => State == GroupState.PreparingRebalance ? member.AwaitingJoin is null : State == GroupState.CompletingRebalance && member.Id == LeaderId;

        return Members.Values.Select(m => new MemberActivity(m.Id, (nowMs - m.JoinedMs) / 1000.0, m.Commits.PaceAt(nowMs), IsAwaited(m)));
    }

    // Members count twice, because a rebalance keeps two copies: the current members, and those in the last record. A rebalance cannot be refused, so its memory is paid in advance.
    private long ChargeOf(long memberBytes, string? protocolType) => OverheadBytes + (sizeof(char) * ((long)Id.Length + (protocolType?.Length ?? 0))) + (2 * memberBytes);

    // An assignment that stays is the same array.
    private static HashSet<(string ClientId, string ClientHost, byte[] Assignment)> ReadersIn(GroupMetadataValue value)
        => [.. value.Members.Select(m => (m.ClientId, m.ClientHost, m.Assignment))];

    // A member that is about to join may not support the protocol that was chosen before.
    private byte[] SubscriptionOf(Member member)
        => member.MetadataFor(Protocol is not null && member.Supports(Protocol) ? Protocol : member.Protocols.FirstOrDefault().Name);

    private void ForgetAnswers() => (_toldToLeader, _described) = (null, null);

    private void CountOffers(Member member, int change)
    {
        foreach (var name in member.Protocols.Select(p => p.Name).Distinct(StringComparer.Ordinal))
        {
            _offers.AddTo(name, change);
        }
    }
}
