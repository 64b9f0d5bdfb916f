using FlyMQ.Coordination.Groups.Consumer.Assignors;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Coordinator;
using FlyMQ.Protocol.Messages.ShareGroups;
using static FlyMQ.Protocol.Messages.ShareGroups.ShareGroupHeartbeatResponse;

namespace FlyMQ.Coordination.Groups.Share;

/// <summary>A ShareGroupHeartbeat request, with what its handler knows beside it.</summary>
public sealed record ShareHeartbeat(ShareGroupHeartbeatRequest Request, string ClientId, string ClientHost)
{
    /// <summary>The longest member id, as in Kafka: a UUID with its hyphens.</summary>
    public const int LongestMemberId = 36;

    /// <summary>Is cancelled when the request's connection ends.</summary>
    public CancellationToken Connection { get; init; }

    public bool IsJoin => Request.MemberEpoch == 0;

    public bool IsLeave => Request.MemberEpoch == -1;

    /// <summary>The reason why the request is wrong whatever its group is like; null if it is well formed.</summary>
    public string? Problem =>
        Request switch
        {
            _ when !IsMemberId(Request.MemberId) => $"A member id has 1 to {LongestMemberId} characters.",
            _ when string.IsNullOrWhiteSpace(Request.GroupId) => "The group id is empty.",
            { RackId: { } rack } when string.IsNullOrWhiteSpace(rack) => "The rack id is empty.",
            { MemberEpoch: 0, SubscribedTopicNames: null or [] } => "A member that joins needs topic names.",
            { MemberEpoch: < -1 } => $"The member epoch {Request.MemberEpoch} is below -1.",
            _ => null,
        };

    public static bool IsMemberId(string? id) => !string.IsNullOrWhiteSpace(id) && id.Length <= LongestMemberId;

    public static ShareGroupHeartbeatResponse Refused(ErrorCode error, string? message = null) =>
        new() { ErrorCode = error, ErrorMessage = message };
}

/// <summary>Decides who is a member of a share group. The group's epoch rises when members or their topics change.</summary>
/// <param name="memory">Of members.</param>
public sealed class ShareHeartbeats(MemoryAccount memory, MemberChanges changes)
{
    /// <summary>Renews the member's session, and answers a heartbeat that changes nothing.</summary>
    /// <returns>Null if the heartbeat needs a decision that may append.</returns>
    public static ShareGroupHeartbeatResponse? Look(ShareGroup group, ShareHeartbeat beat, ShardContext context)
    {
        if (beat.IsJoin || beat.IsLeave)
        {
            return null;
        }

        if (RefusalOf(group, beat) is { } refusal)
        {
            return refusal;
        }

        var member = group.Members[beat.Request.MemberId];
        group.Seen(beat.Request.MemberId, context.NowMs);
        if (!AreEqual(member.Metadata, MetadataAfter(beat, member)) || HaveTopicsChanged(group, context.Topics))
        {
            return null;
        }

        var answer = new ShareGroupHeartbeatResponse();
        Fill(answer, beat, group, context);
        return answer;
    }

    /// <param name="group">May be one that the shard does not have yet.</param>
    public ShareGroupHeartbeatResponse Decide(
        ShareGroup group,
        ShareHeartbeat beat,
        Effects effects,
        ShardContext context
    )
    {
        var memberId = beat.Request.MemberId;
        if (!beat.IsJoin && RefusalOf(group, beat) is { } refusal)
        {
            return refusal;
        }

        if (beat.IsLeave)
        {
            Remove(group, [memberId], MemberChangeKind.Left, effects, context);
            return new ShareGroupHeartbeatResponse { MemberId = memberId, MemberEpoch = beat.Request.MemberEpoch };
        }

        var known = group.Members.GetValueOrDefault(memberId);
        if (known is null && group.MemberCount >= group.Options.MaxSize)
        {
            return ShareHeartbeat.Refused(
                ErrorCode.GroupMaxSizeReached,
                $"The group has reached its maximum of {group.Options.MaxSize} members."
            );
        }

        var record = new ShareMemberRecord(group.Id, memberId, MetadataAfter(beat, known));
        var metadata = record.Value!;
        var others = group.Members.Values.Where(member => member != known).Select(member => member.Metadata);
        var records = EpochRecords(group, others.Append(metadata), known?.Metadata, metadata, context.Topics);
        var growth =
            ShareGroup.BytesOf(record) - ShareGroup.BytesOf(known?.Record) + records.Sum(SharePositions.BytesOf);
        var payer = group.Payer.Length > 0 ? group.Payer : GroupMemory.PayerOf(beat.ClientHost);
        if (!memory.TryReserve(growth, known is null ? MemoryClaim.New : MemoryClaim.Known, payer))
        {
            return ShareHeartbeat.Refused(
                ErrorCode.CoordinatorNotAvailable,
                "The coordinator has no memory for the group."
            );
        }

        // The assignment needs the group as it is afterwards. The answer leaves only when the records are committed.
        var answer = new ShareGroupHeartbeatResponse();
        effects.MaySplit = true;
        effects.Records.AddRange([.. records, record]);
        effects.WhenApplied = applied =>
        {
            if (known is null)
            {
                ((ShareGroup)applied).Seats.NoteJoin(context.NowMs);
                changes.Note(applied, beat.ClientId, beat.ClientHost, MemberChangeKind.Joined, context.NowMs, null);
            }

            Fill(answer, beat, (ShareGroup)applied, context);
        };
        return answer;
    }

    public void Remove(
        ShareGroup group,
        List<string> memberIds,
        MemberChangeKind kind,
        Effects effects,
        ShardContext context
    )
    {
        var leaving = memberIds.ConvertAll(id => group.Members[id]);
        var staying = group.Members.Values.Except(leaving).Select(member => member.Metadata);
        effects.MaySplit = true;
        effects.Records.AddRange(EpochRecords(group, staying, leaving[0].Metadata, after: null, context.Topics));
        effects.Records.AddRange(leaving.Select(member => member.Record.ToTombstone()));
        effects.WhenApplied = applied =>
        {
            applied.FindEarliestDeadline();
            group.Seats.NoteLoss(context.NowMs);
            foreach (var member in leaving)
            {
                changes.Note(applied, member.Metadata.ClientId, member.Metadata.ClientHost, kind, context.NowMs, null);
            }
        };
    }

    /// <summary>The next epoch, and the topics that are new to the group. Nothing if no subscription changes.</summary>
    /// <param name="members">All members after the decision.</param>
    private static List<ShareRecord> EpochRecords(
        ShareGroup group,
        IEnumerable<ShareGroupMemberMetadataValue> members,
        ShareGroupMemberMetadataValue? before,
        ShareGroupMemberMetadataValue? after,
        ITopicLookup topics
    )
    {
        var names = members.SelectMany(member => member.SubscribedTopicNames).ToHashSet(StringComparer.Ordinal);
        var subscribed = new SubscribedTopics(names, topics);
        if (
            subscribed.Hash == group.MetadataHash
            && before is not null
            && after?.SubscribedTopicNames.SequenceEqual(before.SubscribedTopicNames) == true
        )
        {
            return [];
        }

        // A topic that is created under a subscription is read from its start, like a partition that is added.
        // That holds also if this decision ends the subscription.
        var (awaited, positions, groupId) = (
            group.SubscribedNames.ToHashSet(StringComparer.Ordinal),
            group.Positions,
            group.Id
        );
        return
        [
            .. from name in names.Union(awaited, StringComparer.Ordinal)
            let id = topics.IdOf(name)
            where id is not null && positions.TopicOrNull(id.Value) is null
            let value = new ShareTopicValue { Partitions = awaited.Contains(name) ? 0 : topics.PartitionsOf(name) }
            select new ShareTopicRecord(groupId, id.Value, value),
            new ShareEpochRecord(
                group.Id,
                new ShareGroupMetadataValue { Epoch = group.Epoch + 1, MetadataHash = subscribed.Hash }
            ),
        ];
    }

    private static bool HaveTopicsChanged(ShareGroup group, ITopicLookup topics)
    {
        var version = topics.Version;
        if (
            group.CheckedTopics != version
            && new SubscribedTopics(group.SubscribedNames, topics).Hash != group.MetadataHash
        )
        {
            return true;
        }

        group.CheckedTopics = version;
        return false;
    }

    private static ShareGroupHeartbeatResponse? RefusalOf(ShareGroup group, ShareHeartbeat beat)
    {
        if (!group.Members.TryGetValue(beat.Request.MemberId, out var member))
        {
            return ShareHeartbeat.Refused(ErrorCode.UnknownMemberId, "The group has no such member.");
        }

        var named = beat.Request.MemberEpoch;
        var isKnown = member.Epoch == 0 ? named <= group.Epoch : named == member.Epoch || named == member.NamedEpoch;
        return beat.IsLeave || isKnown
            ? null
            : ShareHeartbeat.Refused(
                ErrorCode.FencedMemberEpoch,
                $"The member does not have the epoch {named}. It must join again."
            );
    }

    /// <summary>A join says everything, and later requests only what has changed.</summary>
    private static ShareGroupMemberMetadataValue MetadataAfter(ShareHeartbeat beat, ShareMember? member) =>
        new()
        {
            RackId = beat.Request.RackId ?? member?.Metadata.RackId,
            ClientId = beat.ClientId,
            ClientHost = beat.ClientHost,
            SubscribedTopicNames = beat.Request.SubscribedTopicNames is { } names
                ? [.. names.Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal)]
                : member?.Metadata.SubscribedTopicNames ?? [],
        };

    private static bool AreEqual(ShareGroupMemberMetadataValue x, ShareGroupMemberMetadataValue y) =>
        (x.RackId, x.ClientId, x.ClientHost) == (y.RackId, y.ClientId, y.ClientHost)
        && x.SubscribedTopicNames.SequenceEqual(y.SubscribedTopicNames);

    /// <summary>Answers a member, and notes what it is told. Assignments are not stored, and change without the epoch.</summary>
    private static void Fill(
        ShareGroupHeartbeatResponse answer,
        ShareHeartbeat beat,
        ShareGroup group,
        ShardContext context
    )
    {
        var member = group.Members[beat.Request.MemberId];

        // A client names its topics or connects anew after a failure, so it gets an assignment whose answer was lost.
        var needsAssignment =
            beat.Request.MemberEpoch != group.Epoch
            || beat.Request.SubscribedTopicNames is not null
            || beat.Connection != member.Connection;
        member.NamedEpoch = beat.Request.MemberEpoch;
        member.Epoch = group.Epoch;
        member.Connection = beat.Connection;
        if (member.IsAbsent)
        {
            group.Seats.NoteOutdated();
        }

        var topics = group.Seats.AssignmentOf(member, context);
        var hash = topics
            .SelectMany(topic => topic.Partitions, (topic, index) => SubscribedTopics.HashOf(topic.Id, index))
            .Aggregate(0L, (sum, part) => unchecked(sum + part));
        answer.MemberId = beat.Request.MemberId;
        answer.MemberEpoch = group.Epoch;
        answer.HeartbeatIntervalMs = group.Seats.IntervalMs;
        if (needsAssignment || hash != member.ToldHash)
        {
            member.ToldHash = hash;
            answer.Assignment = new AssignmentData
            {
                TopicPartitions = topics.ConvertAll(t => new TopicPartitions
                {
                    TopicId = t.Id,
                    Partitions = t.Partitions,
                }),
            };
        }
    }
}
