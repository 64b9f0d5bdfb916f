using FlyMQ.Broker.Groups;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Coordination;
using FlyMQ.Coordination.Groups;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Groups;
using static FlyMQ.Protocol.Messages.Groups.ConsumerGroupDescribeResponse;

namespace FlyMQ.Broker.Apis.Groups;

/// <summary>
/// Handles ConsumerGroupDescribe (KIP-848). A classic group is not found here, and clients then send DescribeGroups.
/// The client has to be allowed to describe every topic that the group has assigned.
/// </summary>
internal sealed class ConsumerGroupDescribeHandler(GroupCoordinator groups)
    : IApiHandler<ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse>
{
    /// <summary>Roughly the memory of a member's entry and of a topic's, without their texts and numbers.</summary>
    private const int MemberBytes = 400,
        TopicBytes = 150;

    // A request may name a million unknown groups. They share this list, which must stay empty.
    private static readonly List<Member> NoMembers = [];

    public RequiredAccess RequiredAccess { get; } =
        RequiredAccess.Of(
            (AclOperation.Describe, AclResourceType.Group),
            (AclOperation.Describe, AclResourceType.Topic)
        );

    public async ValueTask<ConsumerGroupDescribeResponse> HandleAsync(
        ConsumerGroupDescribeRequest request,
        RequestContext context
    )
    {
        var wanted = request
            .GroupIds.Distinct()
            .ToLookup(id => context.IsAllowed(AclOperation.Describe, Resource.Group(id)).IsGranted);
        using var room = groups.NewAnswerRoom(context);
        var described = await groups
            .ReadEachAsync(wanted[true], id => id, (shard, id, now) => Describe(shard, id, room, now), Failed, context)
            .ConfigureAwait(false);
        return new ConsumerGroupDescribeResponse
        {
            Groups =
            [
                .. wanted[false].Select(id => Failed(id, ErrorCode.GroupAuthorizationFailed)),
                .. described.Select(group => Shown(group, request.IncludeAuthorizedOperations, context)),
            ],
        };
    }

    private static DescribedGroup Describe(GroupShard shard, string id, AnswerRoom room, ShardContext now)
    {
        if (shard.DescribeConsumerGroup(id, now) is { } group)
        {
            // The error makes the client ask for the group again.
            return !room.IsFull && room.TryTake(group.Members.Sum(BytesOf))
                ? group
                : Failed(id, ErrorCode.CoordinatorLoadInProgress);
        }

        return id.Length == 0 && shard.KindOf(id) is null ? Failed(id, ErrorCode.InvalidGroupId)
            : shard.KindOf(id) is null ? Failed(id, ErrorCode.GroupIdNotFound, $"Group {id} not found.")
            : Failed(id, ErrorCode.GroupIdNotFound, $"Group {id} is not a consumer group.");
    }

    private static DescribedGroup Shown(DescribedGroup group, bool withOperations, RequestContext context)
    {
        if (context.Endpoint is not null)
        {
            // The admin API leaves out what its user may not see, as in all its answers.
            foreach (var assignment in group.Members.SelectMany(m => (Assignment[])[m.Assignment, m.TargetAssignment]))
            {
                assignment.TopicPartitions.RemoveAll(t =>
                    !context.IsAllowedWithoutAudit(AclOperation.Describe, Resource.Topic(t.TopicName))
                );
            }
        }

        var topics = group.Members.SelectMany(TopicsOf).Select(topic => topic.TopicName).Distinct();
        if (topics.Any(name => !context.IsAllowed(AclOperation.Describe, Resource.Topic(name))))
        {
            return Failed(
                group.GroupId,
                ErrorCode.TopicAuthorizationFailed,
                "The group reads topics that you may not describe."
            );
        }

        if (withOperations && group.ErrorCode == ErrorCode.None)
        {
            group.AuthorizedOperations = context
                .IsAllowed(AclOperation.Describe, Resource.Group(group.GroupId))
                .OperationsIf(true);
        }

        return group;
    }

    private static IEnumerable<TopicPartitions> TopicsOf(Member member) =>
        member.Assignment.TopicPartitions.Concat(member.TargetAssignment.TopicPartitions);

    private static long BytesOf(Member member)
    {
        string?[] texts =
        [
            member.MemberId,
            member.InstanceId,
            member.RackId,
            member.ClientId,
            member.SubscribedTopicRegex,
        ];
        return MemberBytes
            + (sizeof(char) * texts.Concat(member.SubscribedTopicNames).Sum(text => (long)(text?.Length ?? 0)))
            + TopicsOf(member)
                .Sum(topic => TopicBytes + topic.TopicName.Length + (sizeof(int) * (long)topic.Partitions.Capacity));
    }

    private static DescribedGroup Failed(string id, ErrorCode error) => Failed(id, error, message: null);

    private static DescribedGroup Failed(string id, ErrorCode error, string? message) =>
        new()
        {
            GroupId = id,
            ErrorCode = error,
            ErrorMessage = message,
            Members = NoMembers,
        };
}
