using FlyMQ.Broker.Groups;
using FlyMQ.Broker.Network;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Broker.Tracing;
using FlyMQ.Coordination.Offsets;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Groups;
using PartitionResult = FlyMQ.Protocol.Messages.Groups.OffsetCommitResponse.OffsetCommitResponsePartition;

namespace FlyMQ.Broker.Apis.Groups;

/// <summary>
/// Handles OffsetCommit, and answers when the offsets are on disk. Since version 10 topics are named by id.
/// An unknown topic or partition gets its own error, and the other offsets are still committed.
/// </summary>
internal sealed class OffsetCommitHandler(GroupCoordinator groups, IMetadataQuorum metadata, RequestTracing? tracing) : IApiHandler<OffsetCommitRequest, OffsetCommitResponse>
{
    private const short GroupNotFoundSince = 9, MemberEpochsSince = 9, TopicIdsSince = 10;

    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Of((AclOperation.Read, AclResourceType.Group), (AclOperation.Read, AclResourceType.Topic));

    public async ValueTask<OffsetCommitResponse> HandleAsync(OffsetCommitRequest request, RequestContext context)
    {
        var trace = tracing?.Commit(context, request.GroupId);
        var image = metadata.Image;
        var mayCommit = context.IsAllowed(AclOperation.Read, Resource.Group(request.GroupId));
        var response = new OffsetCommitResponse();
        var offsets = new List<OffsetToCommit>();
        var results = new List<PartitionResult>();
        foreach (var topic in request.Topics)
        {
            var answer = new OffsetCommitResponse.OffsetCommitResponseTopic { Name = topic.Name, TopicId = topic.TopicId };
            response.Topics.Add(answer);
            var known = context.Version >= TopicIdsSince ? image.TopicOrNull(topic.TopicId) : image.TopicOrNull(topic.Name);
            var denied = !mayCommit ? ErrorCode.GroupAuthorizationFailed
                : (context.Version < TopicIdsSince || known is not null) && !context.IsAllowed(AclOperation.Read, Resource.Topic(known?.Name ?? topic.Name)) ? ErrorCode.TopicAuthorizationFailed
                : ErrorCode.None;
            foreach (var partition in topic.Partitions)
            {
                var result = new PartitionResult { PartitionIndex = partition.PartitionIndex, ErrorCode = denied };
                answer.Partitions.Add(result);
                if (denied != ErrorCode.None)
                {
                    trace?.Failed(denied);
                    continue;
                }

                if (known?.PartitionOrNull(partition.PartitionIndex) is null)
                {
                    result.ErrorCode = known is null && context.Version >= TopicIdsSince ? ErrorCode.UnknownTopicId : ErrorCode.UnknownTopicOrPartition;
                    trace?.Failed(result.ErrorCode);
                    continue;
                }

                offsets.Add(new OffsetToCommit(
                    known.Name, partition.PartitionIndex, partition.CommittedOffset, partition.CommittedLeaderEpoch, partition.CommittedMetadata ?? "", known.Id,
                    request.RetentionTimeMs));
                results.Add(result);
            }
        }

        if (offsets.Count == 0)
        {
            return response;
        }

        if (offsets.Count == 1)
        {
            trace?.Committed(offsets[0].Topic, offsets[0].Partition, offsets[0].Offset);
        }

        var problems = new ErrorCode[offsets.Count];
        // Copy these values, so that the lambda does not capture `context`. A queued lambda would otherwise keep a closed connection in memory.
        var (host, connectionId, busySince, socket, closed) = (context.Client.Host, context.Client.ConnectionId, context.Client.BusySince, context.Client.Socket, context.Aborted);
        var knowsOnlyGenerations = context.Version < MemberEpochsSince;
        var committed = groups.AskAsync(
            request.GroupId,
            (shard, effects, now) => shard.CommitOffsets(
                request.GroupId, request.GenerationIdOrMemberEpoch, request.MemberId, request.GroupInstanceId, offsets, problems, effects, now, host,
                new CommitSender(connectionId, busySince, Peers.HasGone(socket, closed)) { KnowsOnlyGenerations = knowsOnlyGenerations }),
            static error => error,
            context,
            member: request.MemberId);
        var error = await context.WaitAsync(RequestStage.FlushWait, committed).ConfigureAwait(false);
        if (error == ErrorCode.GroupIdNotFound && context.Version < GroupNotFoundSince)
        {
            error = ErrorCode.IllegalGeneration;
        }

        Guid? counted = null;
        for (var i = 0; i < results.Count; i++)
        {
            results[i].ErrorCode = error == ErrorCode.None ? problems[i] : error;
            trace?.Failed(results[i].ErrorCode);
            // Count one commit for each topic. A topic's partitions are adjacent in the list.
            if (results[i].ErrorCode == ErrorCode.None && counted != offsets[i].TopicId)
            {
                counted = offsets[i].TopicId;
                groups.Metrics.Committed(request.GroupId, offsets[i].TopicId);
            }
        }

        return response;
    }
}
