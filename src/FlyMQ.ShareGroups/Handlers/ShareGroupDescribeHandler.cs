using FlyMQ.Broker.Groups;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Coordination;
using FlyMQ.Coordination.Groups;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.ShareGroups;
using static FlyMQ.Protocol.Messages.ShareGroups.ShareGroupDescribeResponse;

namespace FlyMQ.ShareGroups.Handlers;

/// <summary>
/// Handles ShareGroupDescribe (KIP-932). The client has to be allowed to describe every topic that the group has assigned.
/// </summary>
internal sealed class ShareGroupDescribeHandler(GroupCoordinator groups)
    : IApiHandler<ShareGroupDescribeRequest, ShareGroupDescribeResponse>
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

    public async ValueTask<ShareGroupDescribeResponse> HandleAsync(
        ShareGroupDescribeRequest request,
        RequestContext context
    )
    {
        var wanted = request
            .GroupIds.Distinct()
            .ToLookup(id => context.IsAllowed(AclOperation.Describe, Resource.Group(id)).IsGranted);
        using var room = groups.NewAnswerRoom(context);
        var described = await groups
            .ReadEachAsync(
                wanted[true],
                id => id,
                (shard, id, now) => Describe(shard, id, room, now),
                (id, error) => Failed(id, error),
                context
            )
            .ConfigureAwait(false);
        return new ShareGroupDescribeResponse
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
        if (shard.Shares.Find(id) is not null)
        {
            // The error makes the client ask for the group again.
            return
                !room.IsFull && shard.Shares.Describe(id, now) is { } group && room.TryTake(group.Members.Sum(BytesOf))
                ? group
                : Failed(id, ErrorCode.CoordinatorLoadInProgress);
        }

        return shard.KindOf(id) is not null ? Failed(id, ErrorCode.GroupIdNotFound, $"Group {id} is not a share group.")
            : id.Length == 0 ? Failed(id, ErrorCode.InvalidGroupId)
            : Failed(id, ErrorCode.GroupIdNotFound, $"Group {id} not found.");
    }

    private static DescribedGroup Shown(DescribedGroup group, bool withOperations, RequestContext context)
    {
        foreach (var member in context.Endpoint is null ? [] : group.Members)
        {
            // The admin API leaves out what its user may not see, as in all its answers.
            member.Assignment.TopicPartitions.RemoveAll(t =>
                !context.IsAllowedWithoutAudit(AclOperation.Describe, Resource.Topic(t.TopicName))
            );
        }

        var topics = group
            .Members.SelectMany(member => member.Assignment.TopicPartitions)
            .Select(topic => topic.TopicName)
            .Distinct();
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

    private static long BytesOf(Member member) =>
        MemberBytes
        + (
            sizeof(char)
            * member
                .SubscribedTopicNames.Append(member.ClientId)
                .Append(member.RackId)
                .Sum(text => (long)(text?.Length ?? 0))
        )
        + member.Assignment.TopicPartitions.Sum(topic => TopicBytes + (sizeof(int) * (long)topic.Partitions.Capacity));

    private static DescribedGroup Failed(string id, ErrorCode error, string? message = null) =>
        new()
        {
            GroupId = id,
            ErrorCode = error,
            ErrorMessage = message,
            Members = NoMembers,
        };
}
