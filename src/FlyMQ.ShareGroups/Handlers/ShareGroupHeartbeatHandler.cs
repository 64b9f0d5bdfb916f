using FlyMQ.Broker.Groups;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Coordination.Groups.Share;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.ShareGroups;
using static FlyMQ.Coordination.Groups.Share.ShareHeartbeat;

namespace FlyMQ.ShareGroups.Handlers;

/// <summary>Handles ShareGroupHeartbeat (KIP-932), with which a member joins, learns its partitions, and leaves.</summary>
internal sealed class ShareGroupHeartbeatHandler(GroupCoordinator groups, IMetadataQuorum metadata)
    : IApiHandler<ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse>
{
    public RequiredAccess RequiredAccess { get; } =
        RequiredAccess.Of((AclOperation.Read, AclResourceType.Group), (AclOperation.Describe, AclResourceType.Topic));

    public async ValueTask<ShareGroupHeartbeatResponse> HandleAsync(
        ShareGroupHeartbeatRequest request,
        RequestContext context
    )
    {
        var beat = new ShareHeartbeat(request, context.ClientId ?? "", context.Client.Host)
        {
            Connection = context.Aborted,
        };
        var answer = RefusalOf(beat, context)
            ?? (beat.IsJoin || beat.IsLeave ? null : await LookAsync(beat, context).ConfigureAwait(false))
            ?? await context.WaitAsync(RequestStage.FlushWait, DecideAsync(beat, context)).ConfigureAwait(false);
        return HasLostTopic(answer, context) ? Refused(ErrorCode.TopicAuthorizationFailed) : answer;
    }

    // A client names its topics only when they change, or after an error.
    private bool HasLostTopic(ShareGroupHeartbeatResponse answer, RequestContext context) =>
        answer.Assignment?.TopicPartitions.Exists(assigned =>
            metadata.Image.TopicOrNull(assigned.TopicId) is { } topic
            && !context.IsAllowed(AclOperation.Describe, Resource.Topic(topic.Name))
        ) == true;

    private ShareGroupHeartbeatResponse? RefusalOf(ShareHeartbeat beat, RequestContext context) =>
        !context.IsAllowed(AclOperation.Read, Resource.Group(beat.Request.GroupId))
            ? Refused(ErrorCode.GroupAuthorizationFailed)
        : beat.Request.SubscribedTopicNames?.Count(name =>
            !context.IsAllowed(AclOperation.Describe, Resource.Topic(name))
        ) > 0
            ? Refused(ErrorCode.TopicAuthorizationFailed)
        : beat.Problem is { } problem ? Refused(ErrorCode.InvalidRequest, problem)
        : null;

    // This question appends nothing, so a settled group goes on while its shard's log has no room.
    private ValueTask<ShareGroupHeartbeatResponse?> LookAsync(ShareHeartbeat beat, RequestContext context) =>
        groups.ReadAsync(
            beat.Request.GroupId,
            (shard, now) => shard.Shares.LookAt(beat, now),
            static error => Refused(error),
            context,
            isForAnswer: false,
            beat.Request.MemberId
        );

    // A member may leave without waiting for the answer. Any other request of a closed connection may be outdated.
    private ValueTask<ShareGroupHeartbeatResponse> DecideAsync(ShareHeartbeat beat, RequestContext context) =>
        groups.AskAsync(
            beat.Request.GroupId,
            (shard, effects, now) => shard.Shares.Heartbeat(beat, effects, now),
            static error => Refused(error),
            context,
            endsWithClient: !beat.IsLeave,
            isForAnswer: !beat.IsLeave,
            beat.Request.MemberId
        );
}
