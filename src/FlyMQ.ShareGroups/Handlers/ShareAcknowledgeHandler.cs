using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.ShareGroups;
using FlyMQ.Records;
using FlyMQ.ShareGroups.Sessions;
using FlyMQ.ShareGroups.Windows;
using static FlyMQ.Protocol.Messages.ShareGroups.ShareAcknowledgeResponse;

namespace FlyMQ.ShareGroups.Handlers;

/// <summary>
/// Handles ShareAcknowledge (KIP-932): accepts, releases, rejects or renews (KIP-1222) records, and answers when that is
/// committed. The epoch −1 ends the session, and releases its other records.
/// </summary>
internal sealed class ShareAcknowledgeHandler(ShareServices services)
    : IApiHandler<ShareAcknowledgeRequest, ShareAcknowledgeResponse>
{
    public RequiredAccess RequiredAccess { get; } =
        RequiredAccess.Of((AclOperation.Read, AclResourceType.Group), (AclOperation.Read, AclResourceType.Topic));

    public async ValueTask<ShareAcknowledgeResponse> HandleAsync(
        ShareAcknowledgeRequest request,
        RequestContext context
    )
    {
        var (error, message) = services.RefusalOf(request.GroupId, request.MemberId, context);
        var epoch = request.ShareSessionEpoch;
        ShareSession? session = null;
        error =
            error != ErrorCode.None ? error
            : epoch == ShareSessions.FirstEpoch ? ErrorCode.InvalidShareSessionEpoch
            : services.Sessions.Enter(
                (request.GroupId!, request.MemberId!),
                epoch,
                added: [],
                forgotten: [],
                context.Client,
                out session
            );
        if (session is null)
        {
            return new ShareAcknowledgeResponse { ErrorCode = error, ErrorMessage = message };
        }

        var committing = services.Acknowledgements.CommitAsync(
            session,
            AcknowledgementsOf(request),
            request.IsRenewAck,
            context
        );
        if (epoch == ShareSessions.LastEpoch)
        {
            services.Sessions.Close(session);
        }

        var response = new ShareAcknowledgeResponse
        {
            AcquisitionLockTimeoutMs = services.Parts.LockMsOf(session.Group),
        };
        var outcomes = await committing.ConfigureAwait(false);
        foreach (var topic in outcomes.GroupBy(outcome => outcome.Partition.TopicId, SeededComparer<Guid>.Instance))
        {
            List<PartitionData> partitions =
            [
                .. topic.Select(outcome => EntryOf(outcome.Partition, outcome.Error, response, context)),
            ];
            response.Responses.Add(new ShareAcknowledgeTopicResponse { TopicId = topic.Key, Partitions = partitions });
        }

        return response;
    }

    private static IEnumerable<(TopicIdPartition, IEnumerable<Acknowledgement>)> AcknowledgementsOf(
        ShareAcknowledgeRequest request
    ) =>
        from topic in request.Topics
        from partition in topic.Partitions
        select (
            new TopicIdPartition(topic.TopicId, partition.PartitionIndex),
            partition.AcknowledgementBatches.Select(b => new Acknowledgement(
                b.FirstOffset,
                b.LastOffset,
                b.AcknowledgeTypes
            ))
        );

    private PartitionData EntryOf(
        TopicIdPartition id,
        ErrorCode error,
        ShareAcknowledgeResponse response,
        RequestContext context
    )
    {
        if (error != ErrorCode.NotLeaderOrFollower)
        {
            return new PartitionData { PartitionIndex = id.Partition, ErrorCode = error };
        }

        var hint = services.HintFor(id, context);
        if (hint is not null && !response.NodeEndpoints.Exists(node => node.NodeId == hint.NodeId))
        {
            response.NodeEndpoints.Add(
                new NodeEndpoint
                {
                    NodeId = hint.NodeId,
                    Host = hint.Host,
                    Port = hint.Port,
                    Rack = hint.Rack,
                }
            );
        }

        return new PartitionData
        {
            PartitionIndex = id.Partition,
            ErrorCode = error,
            CurrentLeader = new LeaderIdAndEpoch { LeaderId = hint?.NodeId ?? -1, LeaderEpoch = hint?.Epoch ?? -1 },
        };
    }
}
