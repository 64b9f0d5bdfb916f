using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.ShareGroups;
using FlyMQ.Records;
using FlyMQ.ShareGroups.Sessions;
using FlyMQ.ShareGroups.Windows;
using static FlyMQ.Protocol.Messages.ShareGroups.ShareFetchResponse;

namespace FlyMQ.ShareGroups.Handlers;

/// <summary>
/// Handles ShareFetch (KIP-932): commits the member's acknowledgements, and then acquires records for it. Version 2 can
/// make the number of records exact (KIP-1206), and renew locks (KIP-1222).
/// </summary>
internal sealed class ShareFetchHandler(ShareServices services) : IApiHandler<ShareFetchRequest, ShareFetchResponse>
{
    public RequiredAccess RequiredAccess { get; } =
        RequiredAccess.Of((AclOperation.Read, AclResourceType.Group), (AclOperation.Read, AclResourceType.Topic));

    public async ValueTask<ShareFetchResponse> HandleAsync(ShareFetchRequest request, RequestContext context)
    {
        var (error, message) = services.RefusalOf(request.GroupId, request.MemberId, context);
        if (error == ErrorCode.None && ProblemOf(request) is { } problem)
        {
            (error, message) = (ErrorCode.InvalidRequest, problem);
        }

        ShareSession? session = null;
        error = error != ErrorCode.None ? error : Enter(request, context, out session);
        if (session is null)
        {
            return new ShareFetchResponse { ErrorCode = error, ErrorMessage = message };
        }

        var committing = services.Acknowledgements.CommitAsync(
            session,
            AcknowledgementsOf(request),
            request.IsRenewAck,
            context
        );

        // A fetch can wait for long, and its request stays in memory meanwhile.
        (request.Topics, request.ForgottenTopicsData) = ([], []);
        if (request.ShareSessionEpoch == ShareSessions.LastEpoch)
        {
            services.Sessions.Close(session);
        }

        var entries = new Dictionary<TopicIdPartition, PartitionData>(SeededComparer<TopicIdPartition>.Instance);
        PartitionData EntryOf(TopicIdPartition id) =>
            entries.GetValueOrDefault(id) ?? (entries[id] = new PartitionData { PartitionIndex = id.Partition });

        foreach (var (id, outcome) in await committing.ConfigureAwait(false))
        {
            EntryOf(id).AcknowledgeErrorCode = outcome;
        }

        if (!session.IsClosed && request is { MaxRecords: > 0, MaxBytes: > 0 })
        {
            // A client must hear of a failed acknowledgement at once. The failure may also have been a long wait.
            request.MaxWaitMs = entries.Values.Any(entry => entry.AcknowledgeErrorCode != ErrorCode.None)
                ? 0
                : request.MaxWaitMs;
            await new ShareFetchRound(services, session, request, context).FetchAsync(EntryOf).ConfigureAwait(false);
        }

        return Answer(entries, session, context);
    }

    private static string? ProblemOf(ShareFetchRequest request) =>
        request switch
        {
            { ShareAcquireMode: not (0 or 1) } => "The acquire mode is neither 0 nor 1.",
            { IsRenewAck: true }
                when (request.MaxWaitMs, request.MinBytes, request.MaxBytes, request.MaxRecords) != (0, 0, 0, 0) =>
                "A fetch that renews locks has to ask for no records, and must not wait.",
            { ShareSessionEpoch: ShareSessions.FirstEpoch } when AcknowledgementsOf(request).Any() =>
                "The first fetch of a session cannot acknowledge records.",
            _ => null,
        };

    private static IEnumerable<(TopicIdPartition, IEnumerable<Acknowledgement>)> AcknowledgementsOf(
        ShareFetchRequest request
    ) =>
        from topic in request.Topics
        from partition in topic.Partitions
        where partition.AcknowledgementBatches.Count > 0
        select (
            new TopicIdPartition(topic.TopicId, partition.PartitionIndex),
            partition.AcknowledgementBatches.Select(b => new Acknowledgement(
                b.FirstOffset,
                b.LastOffset,
                b.AcknowledgeTypes
            ))
        );

    private ErrorCode Enter(ShareFetchRequest request, RequestContext context, out ShareSession? session) =>
        services.Sessions.Enter(
            (request.GroupId!, request.MemberId!),
            request.ShareSessionEpoch,
            [
                .. request.Topics.SelectMany(
                    t => t.Partitions,
                    (t, p) => new TopicIdPartition(t.TopicId, p.PartitionIndex)
                ),
            ],
            request.ForgottenTopicsData.SelectMany(t => t.Partitions, (t, p) => new TopicIdPartition(t.TopicId, p)),
            context.Client,
            out session
        );

    private ShareFetchResponse Answer(
        Dictionary<TopicIdPartition, PartitionData> entries,
        ShareSession session,
        RequestContext context
    )
    {
        var response = new ShareFetchResponse { AcquisitionLockTimeoutMs = services.Parts.LockMsOf(session.Group) };
        foreach (var (id, entry) in entries)
        {
            if (
                entry.ErrorCode != ErrorCode.NotLeaderOrFollower
                && entry.AcknowledgeErrorCode != ErrorCode.NotLeaderOrFollower
            )
            {
                continue;
            }

            var hint = services.HintFor(id, context);
            entry.CurrentLeader = new LeaderIdAndEpoch
            {
                LeaderId = hint?.NodeId ?? -1,
                LeaderEpoch = hint?.Epoch ?? -1,
            };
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
        }

        response.Responses =
        [
            .. entries
                .GroupBy(entry => entry.Key.TopicId, entry => entry.Value, SeededComparer<Guid>.Instance)
                .Select(topic => new ShareFetchableTopicResponse { TopicId = topic.Key, Partitions = [.. topic] }),
        ];
        return response;
    }
}
