using FlyMQ.Coordination.Groups.Classic;
using FlyMQ.Coordination.Groups.Consumer;
using FlyMQ.Coordination.Groups.Consumer.Records;
using FlyMQ.Coordination.Groups.Share;
using FlyMQ.Coordination.Offsets;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Coordinator;
using FlyMQ.Protocol.Messages.Groups;

namespace FlyMQ.Coordination.Groups;

/// <summary>
/// The groups of one partition of <c>__consumer_offsets</c>, with their committed offsets. Not thread-safe: one owner.
/// </summary>
public sealed partial class GroupShard : ICoordinatorShard
{
    /// <summary>The most unused groups that are dropped in one turn. Requests come in between.</summary>
    private const int DroppedTogether = 100;

    /// <summary>The time without ticks for a consumer group or share group whose records were refused. What was due stays due.</summary>
    private const int FailurePauseMs = 1000;

    private readonly GroupOptions _options;
    private readonly Func<Guid> _newId;
    private readonly GroupCharges _members, _assignments;
    private readonly IGroupListener _listener;
    private readonly Dictionary<string, Group> _groups = new(StringComparer.Ordinal);
    private readonly CommittedOffsets _offsets;
    private readonly Deadlines _deadlines = new();

    /// <summary>Groups whose members or deadlines may have changed since <see cref="TakeStock"/>. Heartbeats only move a deadline further away: it is computed again when it passes.</summary>
    private readonly HashSet<string> _changed = new(StringComparer.Ordinal);

    /// <summary>Groups that have neither members nor offsets. They stay until their next upkeep, which comes early when there are too many.</summary>
    private readonly UnusedGroups _unused;

    private readonly Admission _admission;
    private readonly ClassicProtocol _classic;
    private readonly ClassicMembers _classicMembers;

    /// <summary>The <see cref="CoordinatorRecord.Bytes"/> of the groups' records.</summary>
    private long _groupRecordBytes;
    private long _expirationBeginsMs;

    /// <param name="options">The settings of its groups.</param>
    /// <param name="newId">Makes members' ids.</param>
    /// <param name="memory">Counts the members of all shards; null when this is the only one.</param>
    /// <param name="listener">Hears of the groups; null for nobody.</param>
    /// <param name="offsetMemory">Counts the committed offsets of all shards; null when this is the only one.</param>
    /// <param name="assignmentMemory">Counts the assignments that all shards have decoded for metrics; null when this is the only one.</param>
    public GroupShard(
        GroupOptions options, Func<Guid> newId, GroupMemory? memory = null, IGroupListener? listener = null, GroupMemory? offsetMemory = null, GroupMemory? assignmentMemory = null)
    {
        _options = options;
        _members = new GroupCharges(memory ?? new GroupMemory(long.MaxValue));
        _assignments = new GroupCharges(assignmentMemory ?? new GroupMemory(long.MaxValue));
        _listener = listener ?? new NoGroupListener();
        _offsets = new CommittedOffsets(options, new MemoryAccount(offsetMemory ??= new GroupMemory(long.MaxValue)));
        _admission = new Admission(options, _offsets);
        _unused = new UnusedGroups(options.UnusedBytes);
        _classic = new ClassicProtocol(options, _members.Account, newId);
        _classicMembers = new ClassicMembers(newId);
        _newId = newId;
        ConsumerOptionsOf = _ => options.Consumer;
        ShareOptionsOf = _ => options.Share;
        Shares = new ShardShares(_groups, new ShareHeartbeats(_members.Account, _classic.Changes), offsetMemory, NewShareGroup, id => _changed.Add(id), newId);
    }

    public IReadOnlyCollection<string> Entries => _groups.Keys;

    public long RecordBytes => _groupRecordBytes + _offsets.RecordBytes;

    public long MemoryBytes => _members.Bytes + _assignments.Bytes + _offsets.MemoryBytes + _offsets.Pending.MemoryBytes + Shares.Charges.Bytes;

    /// <summary>Gives the settings that hold for a consumer group now.</summary>
    public Func<string, ConsumerGroupOptions> ConsumerOptionsOf { get; init; }

    /// <summary>The same for a share group.</summary>
    public Func<string, ShareGroupOptions> ShareOptionsOf { get; init; }

    public ShardShares Shares { get; }

    /// <summary>The classic groups.</summary>
    internal IReadOnlyCollection<ClassicGroup> Groups => [.. _groups.Values.OfType<ClassicGroup>()];

    public CommittedOffsets Offsets => _offsets;

    public void Join(JoinRequest request, Action<JoinGroupResponse> reply, Effects effects, ShardContext context)
    {
        if (_admission.JoinProblem(request, _groups.GetValueOrDefault(request.GroupId)) is var error and not ErrorCode.None)
        {
            effects.Answer(reply, MemberAnswers.Refused(request.MemberId, error));
            return;
        }

        MarkChanged(request.GroupId, effects);
        if (_groups.GetValueOrDefault(request.GroupId) is ConsumerGroup consumer)
        {
            JoinConsumerGroup(consumer, request, reply, effects, context);
            return;
        }

        _classic.Join(ClassicGroupOf(request.GroupId, context), request, reply, effects, context);
        while (_classic.Unused.TakeSurplus(_groups, context.NowMs) is var (other, memberId))
        {
            MarkChanged(other.Id, effects);
            // The rebalances of many groups may end here. Each adds one record at most, and none of them should fail because there are others.
            effects.MaySplit = true;
            _classic.ForgetPending(other, memberId, effects, context);
        }
    }

    public void Sync(
        string groupId, int generation, string memberId, string? instanceId, string? protocolType, string? protocolName, IReadOnlyDictionary<string, byte[]> assignments,
        Action<SyncGroupResponse> reply, Effects effects, ShardContext context)
    {
        if (!_groups.TryGetValue(groupId, out var group) || group is ShareGroup)
        {
            effects.Answer(reply, new SyncGroupResponse { ErrorCode = ErrorCode.UnknownMemberId });
            return;
        }

        MarkChanged(groupId, effects);
        if (group is ConsumerGroup consumer)
        {
            effects.Answer(reply, ClassicMembers.Sync(consumer, generation, memberId, instanceId, (protocolType, protocolName), context));
            return;
        }

        _classic.Sync((ClassicGroup)group, generation, memberId, instanceId, protocolType, protocolName, assignments, reply, effects, context);
    }

    public ErrorCode Heartbeat(string groupId, int generation, string memberId, string? instanceId, ShardContext context)
    {
        switch (_groups.GetValueOrDefault(groupId))
        {
            case ClassicGroup classic:
                return _classic.Heartbeat(classic, generation, memberId, instanceId, context);
            case ConsumerGroup consumer:
                var error = ClassicMembers.Heartbeat(consumer, generation, memberId, instanceId, context);
                NoteEarlierDeadline(consumer);
                return error;
            default:
                return ErrorCode.UnknownMemberId;
        }
    }

    /// <inheritdoc cref="Heartbeats.Look"/>
    public HeartbeatLook LookAt(MemberHeartbeat beat, ShardContext context)
    {
        var group = _groups.GetValueOrDefault(beat.Request.GroupId) as ConsumerGroup;
        var look = Heartbeats.Look(group, beat, context);
        NoteEarlierDeadline(group);
        return look;
    }

    /// <summary>Decides on a well-formed ConsumerGroupHeartbeat. A member that joins creates its group, or converts a classic one.</summary>
    public ConsumerGroupHeartbeatResponse Heartbeat(MemberHeartbeat beat, Effects effects, ShardContext context)
    {
        var groupId = beat.Request.GroupId;
        var group = _groups.GetValueOrDefault(groupId);
        if (group is not ConsumerGroup && !beat.IsJoin)
        {
            // A member that was removed before its group became classic joins again. The other error would be fatal to it.
            return MemberHeartbeat.Refused(group is null or ShareGroup ? ErrorCode.GroupIdNotFound : ErrorCode.UnknownMemberId, "There is no consumer group of this name.");
        }

        if (beat.IsJoin && _admission.FirstJoinProblem(groupId, group, isConsumer: true, beat.ClientHost) is var error and not ErrorCode.None)
        {
            return MemberHeartbeat.Refused(error, error == ErrorCode.InvalidGroupId ? GroupIds.TooLong : group is ShareGroup ? GroupIds.TakenBy(group) : null);
        }

        if (group is ConsumerGroup)
        {
            MarkChanged(groupId, effects);
        }

        using var draft = DraftOf(group as ConsumerGroup ?? NewConsumerGroup(groupId, context), context);
        return Heartbeats.Decide(draft, group as ClassicGroup, beat, _newId, effects);
    }

    /// <summary>Removes all named members first, then rebalances the group once. A static member may be named by its instance id alone.</summary>
    /// <returns>One error for each, in their order.</returns>
    public ErrorCode[] Leave(string groupId, IReadOnlyList<(string MemberId, string? InstanceId)> leaving, Effects effects, ShardContext context) =>
        Leave(groupId, leaving, reason: null, effects, context);

    /// <summary>The same with the reason that the client has given (KIP-800).</summary>
    public ErrorCode[] Leave(string groupId, IReadOnlyList<(string MemberId, string? InstanceId)> leaving, string? reason, Effects effects, ShardContext context)
    {
        if (!_groups.TryGetValue(groupId, out var group) || group is ShareGroup)
        {
            return [.. Enumerable.Repeat(ErrorCode.UnknownMemberId, leaving.Count)];
        }

        MarkChanged(groupId, effects);
        if (group is ClassicGroup classic)
        {
            return _classic.Leave(classic, leaving, reason, effects, context);
        }

        using var draft = DraftOf((ConsumerGroup)group, context);
        return ClassicMembers.Leave(draft, leaving, reason, effects);
    }

    /// <summary>
    /// Commits offsets of a member, or with generation −1 of a consumer that assigns itself. The error is the group's; what is wrong with a single offset comes
    /// from <paramref name="problems"/>, one for each. GROUP_ID_NOT_FOUND when a member names a group that is not there, INVALID_GROUP_ID when the id is too long for a new group.
    /// </summary>
    public ErrorCode CommitOffsets(
        string groupId, int generation, string memberId, string? instanceId, IReadOnlyList<OffsetToCommit> offsets, ErrorCode[] problems, Effects effects, ShardContext context,
        string clientHost = "", CommitSender sender = default)
    {
        var group = _groups.GetValueOrDefault(groupId);
        if (Admission.CommitProblem(groupId, group, generation, memberId, instanceId, offsets, sender) is var error and not ErrorCode.None)
        {
            return error;
        }

        var isMember = group?.NoteCommit(memberId, context.NowMs) == true;
        // A reset through the admin API has no connection, and is no consumer.
        if (!isMember && sender.ConnectionId != 0)
        {
            group?.CommitsWithoutMember.Note(context.NowMs);
        }

        return _offsets.Commit(groupId, clientHost, sender, isMember, offsets, problems, effects, context);
    }

    /// <summary>The number of offsets and members that a group has: a decision about all of them takes that long.</summary>
    public int SizeOf(string groupId) => _offsets.Of(groupId).Count + (_groups.GetValueOrDefault(groupId)?.MemberCount ?? 0) + (Shares.Find(groupId)?.Positions.Partitions.Count ?? 0);

    internal bool HasMembers(string groupId) => _groups.GetValueOrDefault(groupId) is { IsEmpty: false };

    public bool HasMember(string entry, string member) => _groups.GetValueOrDefault(entry)?.HasMember(member) == true;

    /// <summary>The error for a member of a consumer group that may not fetch its offsets now.</summary>
    public ErrorCode FetchProblem(string groupId, string? memberId, int memberEpoch) =>
        _groups.GetValueOrDefault(groupId) is ConsumerGroup group ? MemberIdentity.FetchProblem(group.Stored, memberId, memberEpoch) : ErrorCode.None;

    /// <summary>The offsets of a group, to be read during the decision. Null when it has committed nothing.</summary>
    public GroupOffsets? CommittedBy(string groupId) => _offsets.Find(groupId);

    /// <summary>All offsets of a group, without those of topics that are gone.</summary>
    public IReadOnlyList<(string Topic, int Partition, OffsetCommitValue Value)> AllCommittedOffsets(string groupId, ShardContext context)
        => [.. from offset in _offsets.Of(groupId)
               where !CommittedOffsets.IsOrphan(offset.Key.Topic, offset.Value.TopicId, context.Topics)
               select (offset.Key.Topic, offset.Key.Partition, offset.Value)];

    /// <summary>KIP-496. Offsets of topics that the group still reads stay.</summary>
    public ErrorCode DeleteOffsets(string groupId, IReadOnlyList<(string Topic, int Partition)> offsets, ErrorCode[] problems, Effects effects, ShardContext context)
    {
        if (!_groups.TryGetValue(groupId, out var group) || group is ShareGroup)
        {
            return ErrorCode.GroupIdNotFound;
        }

        if (group is { IsEmpty: false, ProtocolType: not Group.ConsumerProtocol })
        {
            return ErrorCode.NonEmptyGroup;
        }

        if (offsets.Count == 0)
        {
            return ErrorCode.None;
        }

        // A group whose subscriptions fit no record cannot become stable. They may be as large as the memory of all members, so nobody reads them.
        var subscribed = group.IsEmpty ? [] : (group as ClassicGroup)?.SubscriptionBytes > context.MaxRecordBytes ? null : group.SubscribedAmong(offsets.Select(offset => offset.Topic));
        if (subscribed is null)
        {
            return ErrorCode.NonEmptyGroup;
        }

        effects.MaySplit = true;
        _offsets.Delete(groupId, offsets, subscribed, problems, effects, context);
        return ErrorCode.None;
    }

    public ErrorCode DeleteGroup(string groupId, Effects effects, ShardContext context)
    {
        if (!_groups.TryGetValue(groupId, out var group))
        {
            return ErrorCode.GroupIdNotFound;
        }

        if (!group.IsEmpty)
        {
            return ErrorCode.NonEmptyGroup;
        }

        effects.MaySplit = true;
        _offsets.DeleteAll(groupId, effects, context);
        effects.Records.AddRange(group.Tombstones);
        return ErrorCode.None;
    }

    public IEnumerable<(string GroupId, string ProtocolType, GroupState State)> List() => _groups.Values.Select(g => (g.Id, g.ProtocolType ?? "", g.State));

    /// <summary>Every group as ListGroups shows it.</summary>
    public List<ListGroupsResponse.ListedGroup> Listed() =>
        [.. _groups.Values.Select(g => new ListGroupsResponse.ListedGroup { GroupId = g.Id, ProtocolType = g.ProtocolType ?? "", GroupState = g.StateName, GroupType = g.Kind })];

    /// <summary>A group's <see cref="Group.Kind"/>; null when there is no such group.</summary>
    public string? KindOf(string groupId) => _groups.GetValueOrDefault(groupId)?.Kind;

    /// <summary>Every group in numbers.</summary>
    public IReadOnlyList<GroupFigures> Figures() => [.. _groups.Values.Select(FiguresOf)];

    /// <summary>One group in numbers, and the partitions that its members read. Null when there is no such group.</summary>
    public (GroupFigures Figures, IReadOnlyList<AssignedPartition> Assigned)? Find(string groupId) =>
        _groups.TryGetValue(groupId, out var group) ? (FiguresOf(group), group.Assigned) : null;

    /// <returns>Null when there is no such group.</returns>
    public GroupActivity? ActivityOf(string groupId, ShardContext context) =>
        _groups.TryGetValue(groupId, out var group)
            ? group.Activity(_offsets.Of(groupId), group.IsEmpty ? _offsets.FirstExpiry(groupId, group.EmptySinceMs) : null, _classic.Changes, context)
            : null;

    /// <returns>Null when there is no such consumer group.</returns>
    public ConsumerGroupDescribeResponse.DescribedGroup? DescribeConsumerGroup(string groupId, ShardContext context) =>
        _groups.GetValueOrDefault(groupId) is ConsumerGroup group ? Descriptions.Of(group, context.Topics) : null;

    /// <returns>Null when there is no such classic group.</returns>
    public DescribeGroupsResponse.DescribedGroup? Describe(string groupId) => _groups.GetValueOrDefault(groupId) is ClassicGroup group ? ClassicDescription.Of(group) : null;

    public IEnumerable<CoordinatorRecord> RecordsOf(string entry)
    {
        foreach (var record in _groups.GetValueOrDefault(entry)?.Records ?? [])
        {
            yield return record;
        }

        foreach (var ((topic, partition), value) in _offsets.Of(entry))
        {
            yield return new OffsetRecord(entry, topic, partition, value);
        }
    }

    public bool Holds(CoordinatorRecord record) => record switch
    {
        GroupRecord group => ReferenceEquals(group.Value, (_groups.GetValueOrDefault(group.Group) as ClassicGroup)?.Recorded),
        ConsumerGroupRecord part => ReferenceEquals(part, (_groups.GetValueOrDefault(part.Group) as ConsumerGroup)?.Stored.Find(part)),
        ShareRecord share => ReferenceEquals(share, Shares.Find(share.Group)?.Find(share)),
        OffsetRecord offset => ReferenceEquals(offset.Value, _offsets.Of(offset.Group).GetValueOrDefault((offset.Topic, offset.Partition))),
        _ => false,
    };

    public CoordinatorRecord? Decode(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? value) => GroupRecords.Decode(key, value);

    /// <remarks>A load drops a group as soon as nothing is left of it. A log may tell of more such groups than the memory holds.</remarks>
    public void Load(CoordinatorRecord record, ShardContext context)
    {
        Store(record, context);
        switch (record)
        {
            case GroupRecord { Group: var id }:
                ChargeLoaded(id);
                break;
            case ConsumerGroupRecord { Group: var id }:
                ChargeLoaded(id);
                break;
            case ShareRecord { Group: var id }:
                ChargeLoaded(id);
                break;
            case OffsetRecord { Value: null, Group: var id } when _groups.GetValueOrDefault(id) is { IsRecorded: false } && _offsets.HasNone(id):
                // The log may have no tombstone for this group.
                _groups.Remove(id);
                break;
            case MarkerRecord { Marker: var marker }:
                LoadMarker(marker);
                break;
            default:
                break;
        }
    }

    public void Apply(CoordinatorRecord record, ShardContext context, Effects effects)
    {
        if (record is ConsumerGroupRecord { IsTombstone: false } first && _groups.GetValueOrDefault(first.Group) is ClassicGroup converted)
        {
            ClassicProtocol.Abandon(converted, ErrorCode.RebalanceInProgress, effects);
        }

        var reassigned = Store(record, context);
        switch (record)
        {
            case GroupRecord { Value: null, Group: var id }:
                AfterApply(id, record, effects, context);
                break;
            case ConsumerGroupRecord { Group: var id }:
                AfterApply(id, record, effects, context);
                break;
            case ShareRecord { Group: var id }:
                AfterApply(id, record, effects, context);
                break;
            case GroupRecord { Group: var id }:
                var group = (ClassicGroup)_groups[id];
                _changed.Add(id);
                _classic.AfterApply(group, effects, context);
                _classic.FindLeader(group, context);
                _listener.Touched(group.Id);
                if (reassigned)
                {
                    _listener.Changed(group.Id, group.Assigned);
                }

                break;
            case OffsetRecord { Value: not null, Group: var id }:
                _listener.Committed(id);
                break;
            case OffsetRecord { Group: var id } when _groups.TryGetValue(id, out var left):
                NoteIfUnused(left);
                _listener.Touched(left.Id);
                break;
            case MarkerRecord { Marker: var marker }:
                ApplyMarker(marker);
                break;
            default:
                break;
        }
    }

    public void Prepare(string entry)
    {
        // The group keeps what it decodes. That is counted at once, because it decides whether the next group has room.
        var group = _groups[entry];
        _ = group.Assigned;
        Charge(entry, group);
    }

    public void Loaded(ShardContext context)
    {
        _expirationBeginsMs = context.NowMs + _options.ExpirationDelayMs;
        foreach (var group in _groups.Values)
        {
            group.BeginSessions(context);
            if (group is ClassicGroup classic)
            {
                _classic.FindLeader(classic, context);
            }

            _changed.Add(group.Id);
            _listener.Changed(group.Id, group.Assigned);
        }
    }

    public IReadOnlyList<string> Due(ShardContext context)
    {
        TakeStock();
        // Heartbeats may have moved a deadline since it was noted.
        foreach (var entry in _deadlines.Until(context.NowMs))
        {
            _groups[entry].FindEarliestDeadline();
            _changed.Add(entry);
        }

        TakeStock();
        var due = _deadlines.Until(context.NowMs);
        for (var i = 0; i < DroppedTogether && _unused.TryTakeSurplus(out var unused); i++)
        {
            due.Add(unused);
        }

        return due;
    }

    /// <summary>Ends sessions, and rebalances that have waited long enough. Drops a group that nobody uses.</summary>
    public void Tick(string entry, Effects effects, ShardContext context)
    {
        if (!_groups.TryGetValue(entry, out var group))
        {
            return;
        }

        if (IsUnused(group))
        {
            Upkeep(entry, effects, context);
            return;
        }

        MarkChanged(entry, effects);
        if (group is ConsumerGroup consumer)
        {
            ReportOwners(consumer, context);
            using var draft = DraftOf(consumer, context);
            Ticks.Tick(draft, _options.MaxSize, effects);
            return;
        }

        if (group is ClassicGroup classic)
        {
            _classic.Tick(classic, effects, context);
        }
        else if (Shares.Tick((ShareGroup)group, effects, context))
        {
            _listener.Touched(entry);
        }
    }

    public long NextDeadlineMs()
    {
        TakeStock();
        return _unused.HasSurplus ? 0 : _deadlines.Next;
    }

    public IReadOnlyCollection<string> Orphaned(ShardContext context) => [.. _offsets.GroupsWithOrphans(context.Topics), .. Shares.Orphaned(context.Topics)];

    /// <summary>
    /// KIP-211: offsets expire some time after their group became empty; those of a consumer that assigns itself after their commit; those of topics that a
    /// living group no longer reads as well. Offsets of deleted topics go at once. A group that has neither members nor offsets goes at the next look.
    /// </summary>
    public void Upkeep(string entry, Effects effects, ShardContext context)
    {
        if (!_groups.TryGetValue(entry, out var group))
        {
            return;
        }

        if (group is ShareGroup share)
        {
            ShardShares.Upkeep(share, effects, context);
            return;
        }

        // While members come and go it is open what the group reads.
        var subscribed = group.State == GroupState.Stable ? group.SubscribedAmong(_offsets.Of(entry).Keys.Select(key => key.Topic)) : null;
        bool IsRead(string topic) => context.NowMs < _expirationBeginsMs || (!group.IsEmpty && subscribed?.Contains(topic) != false);

        effects.MaySplit = true;
        var left = _offsets.Expire(entry, group.EmptySinceMs, IsRead, effects, context);
        if (left == 0 && !_offsets.Pending.Has(entry) && group.IsIdle)
        {
            effects.Records.AddRange(group.Tombstones);
        }
    }

    public void Restore(string entry, ErrorCode error, Effects effects, ShardContext context)
    {
        if (!_groups.TryGetValue(entry, out var group))
        {
            return;
        }

        _changed.Add(entry);
        if (group is not ClassicGroup failed)
        {
            // Its members never run ahead of its records.
            group.PausedUntilMs = context.NowMs + FailurePauseMs;
            return;
        }

        if (_classic.TryRebalanceAfterFailedSync(failed, error, effects, context))
        {
            return;
        }

        _groups.Remove(entry);
        ClassicProtocol.Abandon(failed, error, effects);
        if (failed.Recorded is null && _offsets.HasNone(entry))
        {
            _listener.Gone(entry);
            return;
        }

        var restored = ClassicGroupOf(entry, context);
        if (failed.Recorded is { } value)
        {
            restored.Apply(value, context);
            restored.Payer = failed.Payer;
            restored.BeginSessions(context);
            _classic.FindLeader(restored, context);
        }

        _listener.Changed(entry, restored.Assigned);
    }

    public void Abandon(ErrorCode error, Effects effects)
    {
        foreach (var group in _groups.Values)
        {
            if (group is ClassicGroup classic)
            {
                ClassicProtocol.Abandon(classic, error, effects);
            }

            _listener.Gone(group.Id);
            // Not by way of TakeStock, whose list takes memory. The heap may be full.
            _deadlines.Set(group.Id, long.MaxValue);
            Charge(group.Id, group: null);
        }

        _groups.Clear();
        _groupRecordBytes = 0;
        _offsets.Clear();
        TakeStock();
    }

    /// <summary>Stores what a record says.</summary>
    /// <returns>True if the record changes the assignments of a group.</returns>
    private bool Store(CoordinatorRecord record, ShardContext context)
    {
        switch (record)
        {
            case GroupRecord { Value: { } value, Group: var id }:
                var group = ClassicGroupOf(id, context);
                _groupRecordBytes -= group.RecordBytes;
                var reassigned = group.Apply(value, context);
                _groupRecordBytes += group.RecordBytes;
                return reassigned;
            // A conversion ends with the tombstones of the old kind. They leave the new group and the offsets alone.
            case GroupRecord { Group: var id } when _groups.GetValueOrDefault(id) is null or ClassicGroup:
                Forget(id);
                return false;
            case EpochRecord { Value: null, Group: var id } when _groups.GetValueOrDefault(id) is not (ClassicGroup { IsRecorded: true } or ShareGroup):
                Forget(id);
                return false;
            case ConsumerGroupRecord part when !part.IsTombstone || _groups.GetValueOrDefault(part.Group) is ConsumerGroup:
                var consumer = _groups.GetValueOrDefault(part.Group) as ConsumerGroup ?? Install(NewConsumerGroup(part.Group, context));
                _groupRecordBytes -= consumer.RecordBytes;
                consumer.Apply(part, context);
                _groupRecordBytes += consumer.RecordBytes;
                return false;
            case ShareEpochRecord { Value: null, Group: var id } when Shares.Find(id) is not null:
                Forget(id);
                return false;
            case ShareRecord part when !part.IsTombstone || Shares.Find(part.Group) is not null:
                var share = Shares.Find(part.Group) ?? Install(NewShareGroup(part.Group, context));
                _groupRecordBytes -= share.RecordBytes;
                share.Apply(part, context);
                _groupRecordBytes += share.RecordBytes;
                return false;
            case OffsetRecord offset:
                _offsets.Apply(offset);
                if (offset.Value is not null)
                {
                    Keep(offset.Group, context);
                }

                return false;
            case TransactionalRecord { Inner: OffsetRecord { Value: not null } pending, Producer: var producer }:
                Keep(pending.Group, context);
                _offsets.Pending.Add(producer, pending);
                return false;
            default:
                return false;
        }
    }

    private void Forget(string groupId)
    {
        _groupRecordBytes -= _groups.GetValueOrDefault(groupId)?.RecordBytes ?? 0;
        _groups.Remove(groupId);
        _offsets.Forget(groupId);
    }

    /// <summary>Follows a tombstone of a classic group, or any record of the other kinds.</summary>
    private void AfterApply(string groupId, CoordinatorRecord record, Effects effects, ShardContext context)
    {
        _changed.Add(groupId);
        if (!_groups.TryGetValue(groupId, out var group))
        {
            _listener.Gone(groupId);
        }
        else if (effects.Records is [.., var last] && ReferenceEquals(last, record))
        {
            effects.WhenApplied?.Invoke(group);
            _listener.Touched(group.Id);
            ReportOwners(group as ConsumerGroup, context);
        }
    }

    private void ReportOwners(ConsumerGroup? group, ShardContext context)
    {
        if (group?.TakeNewOwners(context.NowMs) == true)
        {
            _listener.Changed(group.Id, group.Assigned);
        }
    }

    /// <summary>A heartbeat mostly moves a deadline further away, which needs no note.</summary>
    private void NoteEarlierDeadline(ConsumerGroup? group)
    {
        if (group is not null && group.NextDeadlineMs < _deadlines.Of(group.Id))
        {
            _changed.Add(group.Id);
        }
    }

    /// <summary>A classic member becomes one of the consumer group, or makes a classic group of an empty one.</summary>
    private void JoinConsumerGroup(ConsumerGroup group, JoinRequest request, Action<JoinGroupResponse> reply, Effects effects, ShardContext context)
    {
        if (!group.IsEmpty)
        {
            using var draft = DraftOf(group, context);
            effects.Answer(reply, _classicMembers.Join(draft, request, effects));
        }
        else if (request.MemberId.Length > 0)
        {
            effects.Answer(reply, MemberAnswers.Refused(request.MemberId, ErrorCode.UnknownMemberId));
        }
        else if (ClassicGroup.IsWellFormed(request.ProtocolType, request.Protocols) && Conversions.ToClassic(group, context) is { } records)
        {
            effects.Records.AddRange(records);
            // The first member of an empty group causes no record.
            effects.WhenApplied = classic => _classic.Join((ClassicGroup)classic, request, reply, effects, context);
        }
        else
        {
            effects.Answer(reply, MemberAnswers.Refused(request.MemberId, ErrorCode.InconsistentGroupProtocol));
        }
    }

    private Draft DraftOf(ConsumerGroup group, ShardContext context) => new(group, _members.Account, _classic.Changes, context);

    /// <summary>To be called before a decision changes a group's members or what they wait for.</summary>
    private void MarkChanged(string groupId, Effects effects)
    {
        effects.Touch(groupId);
        _changed.Add(groupId);
    }

    /// <summary>Notes deadline and memory of the groups that have changed, and drops those of which nothing is left.</summary>
    private void TakeStock()
    {
        foreach (var id in _changed)
        {
            var group = _groups.GetValueOrDefault(id);
            if (group is ClassicGroup { Recorded: null, Members.Count: 0, Pending.Count: 0 } && _offsets.HasNone(id))
            {
                _groups.Remove(id);
                _listener.Gone(id);
                group = null;
            }
            else if (group is not null)
            {
                group.ShrinkTables();
                NoteIfUnused(group);
            }

            _deadlines.Set(id, group?.NextDeadlineMs ?? long.MaxValue);
            Charge(id, group);
        }

        _changed.Clear();
        _changed.ShrinkIfSparse();
        _members.FreeUnused();
        _assignments.FreeUnused();
        _offsets.FreeUnused();
        Shares.Charges.FreeUnused();
        _groups.ShrinkIfSparse();
    }

    private GroupFigures FiguresOf(Group group) => group.Figures(_offsets.Of(group.Id), group.IsEmpty ? _offsets.FirstExpiry(group.Id, group.EmptySinceMs) : null);

    private bool IsUnused(Group group) => group.IsIdle && _offsets.HasNone(group.Id);

    private void NoteIfUnused(Group group)
    {
        if (IsUnused(group))
        {
            _unused.Add(group.Id, group.Id.Length + (group.ProtocolType?.Length ?? 0));
        }
    }

    private void ChargeLoaded(string groupId)
    {
        var group = _groups.GetValueOrDefault(groupId);
        Charge(group?.Id ?? groupId, group);
    }

    /// <param name="groupId">The group's id.</param>
    /// <param name="group">Null if it is gone.</param>
    private void Charge(string groupId, Group? group)
    {
        _members.Set(groupId, group?.Bytes ?? 0, group?.Payer ?? "");
        _assignments.Set(groupId, group?.AssignedBytes ?? 0, group?.Payer ?? "");
        Shares.Charges.Set(groupId, (group as ShareGroup)?.Positions.Bytes ?? 0, group?.Payer ?? "");
    }

    /// <summary>Offsets need a group. Without members it is a classic one, as in Kafka.</summary>
    private void Keep(string id, ShardContext context)
    {
        if (!_groups.ContainsKey(id))
        {
            ClassicGroupOf(id, context);
        }
    }

    private ClassicGroup ClassicGroupOf(string id, ShardContext context) =>
        _groups.GetValueOrDefault(id) as ClassicGroup ?? Install(new ClassicGroup(id, _listener.CountersOf, _assignments.Account) { StateSinceMs = context.UnixMs });

    private ConsumerGroup NewConsumerGroup(string id, ShardContext context) =>
        new(id, ConsumerOptionsOf, context.Topics, _listener.CountersOf, _assignments.Account) { ProtocolType = Group.ConsumerProtocol, StateSinceMs = context.UnixMs };

    private ShareGroup NewShareGroup(string id, ShardContext context) =>
        new(id, ShareOptionsOf, context.Topics, _listener.CountersOf, _assignments.Account) { ProtocolType = ShareGroup.Name, StateSinceMs = context.UnixMs };

    /// <summary>Adds a group, in place of one of another kind if there is one.</summary>
    private TGroup Install<TGroup>(TGroup group)
        where TGroup : Group
    {
        if (_groups.Remove(group.Id, out var before))
        {
            _groupRecordBytes -= before.RecordBytes;
            group.ChangesKey = before.ChangesKey;
            group.Payer = before.Bytes > 0 ? before.Payer : "";
        }

        _groups.Add(group.Id, group);
        return group;
    }
}
