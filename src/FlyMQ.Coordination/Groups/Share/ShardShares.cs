using FlyMQ.Coordination.Offsets;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Coordinator;
using FlyMQ.Protocol.Messages.ShareGroups;
using FlyMQ.Records;
using Described = FlyMQ.Protocol.Messages.ShareGroups.ShareGroupDescribeResponse;

namespace FlyMQ.Coordination.Groups.Share;

/// <summary>
/// Decides on the requests about a shard's share groups. A group changes only when its records are applied, so a refused
/// append leaves nothing to take back. Used by the shard's owner only.
/// </summary>
/// <param name="groups">The shard's groups of all kinds.</param>
/// <param name="offsetMemory">Counts the positions.</param>
/// <param name="newGroup">Makes a group that the shard does not have yet.</param>
/// <param name="noteChanged">Has the shard look at a group's deadline and memory again.</param>
public sealed class ShardShares(
    IReadOnlyDictionary<string, Group> groups,
    ShareHeartbeats heartbeats,
    GroupMemory offsetMemory,
    Func<string, ShardContext, ShareGroup> newGroup,
    Action<string> noteChanged,
    Func<Guid> newId
)
{
    private const string NotFound = "There is no share group of this name.";

    /// <summary>What each group was charged for its positions.</summary>
    public GroupCharges Charges { get; } = new(offsetMemory);

    /// <summary>Hears of a group and a partition with unwritten dead letters. A new leader knows nothing of them.</summary>
    public Action<string, TopicIdPartition>? Remind { get; set; }

    /// <summary>Hears of a group whose assignment needs the bounds of some logs. It calls <see cref="NoteBounds"/> later.</summary>
    public Action<string, List<TopicIdPartition>>? AskForBounds { get; set; }

    /// <summary>True if leaders are to read no further ahead, because what they read is stored here.</summary>
    public bool LacksMemory => offsetMemory.IsNearlyFull;

    private ShareStore Positions => field ??= new ShareStore(Charges.Account, newId);

    public ShareGroup? Find(string groupId) => groups.GetValueOrDefault(groupId) as ShareGroup;

    /// <inheritdoc cref="ShareHeartbeats.Look"/>
    public ShareGroupHeartbeatResponse? LookAt(ShareHeartbeat beat, ShardContext context)
    {
        if (Find(beat.Request.GroupId) is not { } group)
        {
            return null;
        }

        var deadlineMs = group.NextDeadlineMs;
        var answer = ShareHeartbeats.Look(group, beat, context);
        Survey(group, context);
        if (group.NextDeadlineMs < deadlineMs)
        {
            noteChanged(group.Id);
        }

        return answer;
    }

    /// <summary>Decides on a well-formed ShareGroupHeartbeat. A member that joins creates its group.</summary>
    public ShareGroupHeartbeatResponse Heartbeat(ShareHeartbeat beat, Effects effects, ShardContext context)
    {
        var groupId = beat.Request.GroupId;
        var error =
            beat.IsJoin ? CreationProblem(groupId)
            : Find(groupId) is null ? ErrorCode.GroupIdNotFound
            : ErrorCode.None;
        if (error != ErrorCode.None)
        {
            return ShareHeartbeat.Refused(
                error,
                error == ErrorCode.GroupIdNotFound ? WhyNotFound(groupId) : GroupIds.TooLong
            );
        }

        var answer = heartbeats.Decide(Find(groupId) ?? newGroup(groupId, context), beat, effects, context);
        if (effects.Records.Count > 0)
        {
            effects.WhenApplied += applied => Survey((ShareGroup)applied, context);
        }

        return answer;
    }

    /// <summary>Takes the answer to <see cref="AskForBounds"/>.</summary>
    public ErrorCode NoteBounds(
        string groupId,
        IReadOnlyDictionary<TopicIdPartition, SurveyedLog> bounds,
        ShardContext context
    )
    {
        Find(groupId)?.Seats.NoteBounds(bounds, context);
        return ErrorCode.None;
    }

    /// <inheritdoc cref="ShareStore.Load"/>
    public LoadedShare Load(
        string groupId,
        TopicIdPartition partition,
        int leaderEpoch,
        Effects effects,
        ShardContext context
    ) =>
        Find(groupId) is { } group
            ? Positions.Load(group, partition, leaderEpoch, effects, context)
            : new LoadedShare(ErrorCode.GroupIdNotFound);

    /// <inheritdoc cref="ShareStore.Store"/>
    public ErrorCode Store(
        string groupId,
        TopicIdPartition partition,
        ShareHeadValue head,
        IReadOnlyList<SharePageValue> pages,
        Effects effects
    ) =>
        Find(groupId) is { } group
            ? ShareStore.Store(group, partition, head, pages, effects)
            : ErrorCode.FencedStateEpoch;

    /// <summary>Has a group without members begin anew at some offsets. Creates the group if there is none.</summary>
    /// <param name="starts">Each partition once.</param>
    public ErrorCode Reset(
        string groupId,
        IReadOnlyList<(TopicIdPartition Partition, long Offset)> starts,
        string clientHost,
        Effects effects,
        ShardContext context
    )
    {
        if (CreationProblem(groupId) is var error and not ErrorCode.None)
        {
            return error;
        }

        var group = Find(groupId) ?? newGroup(groupId, context);
        var payer = group.Payer.Length > 0 ? group.Payer : GroupMemory.PayerOf(clientHost);
        return !group.IsEmpty ? ErrorCode.NonEmptyGroup
            : starts.Count == 0 || Positions.TryReset(group, starts, payer, effects) ? ErrorCode.None
            : ErrorCode.CoordinatorNotAvailable;
    }

    /// <summary>Gives a group without members the positions of a mirror's source. Creates the group if there is none.</summary>
    public MirroredCommit Follow(
        string groupId,
        IEnumerable<MirroredShare> shares,
        Effects effects,
        ShardContext context
    )
    {
        if (CreationProblem(groupId) is var error and not ErrorCode.None)
        {
            return new MirroredCommit(groupId, error, []);
        }

        var group = Find(groupId) ?? newGroup(groupId, context);
        return group.IsEmpty
            ? new MirroredShares(group, Charges.Account, Positions.NewStateEpoch).Take(shares, effects)
            : new MirroredCommit(groupId, ErrorCode.NonEmptyGroup, MirroredShares.Missed(group, shares));
    }

    /// <summary>Forgets the positions that a group without members has in some topics.</summary>
    /// <param name="found">Gets the topics of which the group had anything.</param>
    public ErrorCode DeletePositions(string groupId, IReadOnlySet<Guid> topicIds, HashSet<Guid> found, Effects effects)
    {
        if (Find(groupId) is not { IsEmpty: true } group)
        {
            return Find(groupId) is null ? ErrorCode.GroupIdNotFound : ErrorCode.NonEmptyGroup;
        }

        bool IsDeleted(Guid topicId)
        {
            if (topicIds.Contains(topicId))
            {
                found.Add(topicId);
            }

            return topicIds.Contains(topicId);
        }

        effects.MaySplit = true;
        effects.Records.AddRange(group.Positions.RecordsOf(IsDeleted).Select(record => record.ToTombstone()));
        return ErrorCode.None;
    }

    /// <returns>Null when there is no such share group.</returns>
    public Described.DescribedGroup? Describe(string groupId, ShardContext context) =>
        Find(groupId) is { } group
            ? new Described.DescribedGroup
            {
                GroupId = groupId,
                GroupState = group.StateName,
                GroupEpoch = group.Epoch,
                AssignmentEpoch = group.Epoch,
                AssignorName = "simple",
                Members =
                [
                    .. group
                        .Members.OrderBy(m => m.Key, StringComparer.Ordinal)
                        .Select(m => Describe(m.Value, group, context)),
                ],
            }
            : null;

    /// <summary>The groups that have positions in topics that are gone.</summary>
    public IEnumerable<string> Orphaned(ITopicLookup topics) =>
        Charges.Groups.Where(id =>
            Find(id)?.Positions.RecordsOf(topicId => topics.NameOf(topicId) is null).Any() == true
        );

    /// <summary>Removes members that are silent, and reminds leaders of dead letters.</summary>
    /// <returns>True if the group's lag may have grown, because delayed records have become due.</returns>
    public bool Tick(ShareGroup group, Effects effects, ShardContext context)
    {
        if (group.Sessions.Overdue(context.NowMs) is [_, ..] silent)
        {
            heartbeats.Remove(group, silent.ConvertAll(s => s.MemberId), MemberChangeKind.Expired, effects, context);
        }

        if (context.NowMs >= group.RemindsAtMs)
        {
            group.TakeReminders(context.NowMs).ForEach(partition => Remind?.Invoke(group.Id, partition));
        }

        if (context.NowMs < group.ReportsAtMs)
        {
            return false;
        }

        group.PlanReport(context);
        return true;
    }

    /// <summary>Deletes the positions in topics that are gone. Others never expire, as in Kafka.</summary>
    public static void Upkeep(ShareGroup group, Effects effects, ShardContext context)
    {
        effects.MaySplit = true;
        effects.Records.AddRange(
            group.IsIdle
                ? group.Tombstones
                : group.Positions.RecordsOf(id => context.Topics.NameOf(id) is null).Select(r => r.ToTombstone())
        );
    }

    private static Described.Member Describe(ShareMember member, ShareGroup group, ShardContext context) =>
        new()
        {
            MemberId = member.Record.MemberId,
            RackId = member.Metadata.RackId,
            MemberEpoch = member.Epoch > 0 ? member.Epoch : group.Epoch,
            ClientId = member.Metadata.ClientId,
            ClientHost = member.Metadata.ClientHost,
            SubscribedTopicNames = member.Metadata.SubscribedTopicNames,
            Assignment = new Described.Assignment
            {
                TopicPartitions =
                [
                    .. group
                        .Seats.AssignmentOf(member, context)
                        .Select(t => new Described.TopicPartitions
                        {
                            TopicId = t.Id,
                            TopicName = t.Name,
                            Partitions = t.Partitions,
                        }),
                ],
            },
        };

    private void Survey(ShareGroup group, ShardContext context)
    {
        if (group.Seats.TakeSurvey(context) is { } partitions)
        {
            AskForBounds?.Invoke(group.Id, partitions);
        }
    }

    private string WhyNotFound(string groupId) =>
        groups.GetValueOrDefault(groupId) is { } other ? GroupIds.TakenBy(other) : NotFound;

    private ErrorCode CreationProblem(string groupId) =>
        groups.GetValueOrDefault(groupId) switch
        {
            null when groupId.Length > GroupIds.LongestNew => ErrorCode.InvalidGroupId,
            null or ShareGroup => ErrorCode.None,
            _ => ErrorCode.GroupIdNotFound,
        };
}
