using FlyMQ.Broker.Groups;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Broker.Transactions;
using FlyMQ.Coordination.Offsets;
using FlyMQ.Coordination.Transactions;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Transactions;
using static FlyMQ.Protocol.Messages.Transactions.TxnOffsetCommitResponse;

namespace FlyMQ.Broker.Apis.Transactions;

/// <summary>
/// Handles TxnOffsetCommit: the offsets are stored at once, and count when the transaction's marker commits them.
/// Since version 5 the request itself adds the group to the transaction (KIP-890). Since 6 topics are named by id.
/// </summary>
internal sealed class TxnOffsetCommitHandler(
    GroupCoordinator groups,
    TransactionVerifier verifier,
    PartitionSet partitions,
    IMetadataQuorum metadata
) : IApiHandler<TxnOffsetCommitRequest, TxnOffsetCommitResponse>
{
    private const short LoadInProgressSince = 2,
        AbortableSince = 4,
        AddsSince = 5,
        TopicIdsSince = 6;

    public RequiredAccess RequiredAccess { get; } =
        RequiredAccess.Of(
            (AclOperation.Write, AclResourceType.TransactionalId),
            (AclOperation.Read, AclResourceType.Group),
            (AclOperation.Read, AclResourceType.Topic)
        );

    public async ValueTask<TxnOffsetCommitResponse> HandleAsync(TxnOffsetCommitRequest request, RequestContext context)
    {
        var (response, offsets, results) = Sort(request, context);
        if (offsets.Count == 0)
        {
            return response;
        }

        var problems = new ErrorCode[offsets.Count];
        var committed = CommitAsync(request, offsets, problems, context);
        var error = ForVersion(
            await context.WaitAsync(RequestStage.FlushWait, committed).ConfigureAwait(false),
            context
        );
        for (var i = 0; i < results.Count; i++)
        {
            results[i].ErrorCode = error == ErrorCode.None ? problems[i] : error;
        }

        var stored = offsets.Where((_, i) => results[i].ErrorCode == ErrorCode.None);
        foreach (var topicId in stored.Select(offset => offset.TopicId).Distinct())
        {
            groups.Metrics.Committed(request.GroupId, topicId);
        }

        return response;
    }

    private static ErrorCode ForVersion(ErrorCode error, RequestContext context) =>
        error switch
        {
            ErrorCode.GroupIdNotFound or ErrorCode.StaleMemberEpoch when context.Version < TopicIdsSince =>
                ErrorCode.IllegalGeneration,
            ErrorCode.CoordinatorLoadInProgress when context.Version < LoadInProgressSince =>
                ErrorCode.CoordinatorNotAvailable,
            _ => error.ForClient(knowsAbortable: context.Version >= AbortableSince),
        };

    /// <summary>Makes the answer, with the errors of what cannot be committed.</summary>
    /// <returns>Also the other offsets, each with its place in the answer.</returns>
    private (TxnOffsetCommitResponse, List<OffsetToCommit>, List<TxnOffsetCommitResponsePartition>) Sort(
        TxnOffsetCommitRequest request,
        RequestContext context
    )
    {
        var denied =
            !context.IsAllowed(AclOperation.Write, Resource.TransactionalId(request.TransactionalId))
                ? ErrorCode.TransactionalIdAuthorizationFailed
            : !context.IsAllowed(AclOperation.Read, Resource.Group(request.GroupId))
                ? ErrorCode.GroupAuthorizationFailed
            : ErrorCode.None;
        var (response, byId) = (new TxnOffsetCommitResponse(), context.Version >= TopicIdsSince);
        List<OffsetToCommit> offsets = [];
        List<TxnOffsetCommitResponsePartition> results = [];
        foreach (var topic in request.Topics)
        {
            var answer = new TxnOffsetCommitResponseTopic { Name = topic.Name, TopicId = topic.TopicId };
            response.Topics.Add(answer);
            var known = byId ? metadata.Image.TopicOrNull(topic.TopicId) : metadata.Image.TopicOrNull(topic.Name);
            var problem =
                denied != ErrorCode.None ? denied
                : byId && known is null ? ErrorCode.UnknownTopicId
                : context.IsAllowed(AclOperation.Read, Resource.Topic(known?.Name ?? topic.Name)) ? ErrorCode.None
                : ErrorCode.TopicAuthorizationFailed;
            foreach (var partition in topic.Partitions)
            {
                var index = partition.PartitionIndex;
                var result = new TxnOffsetCommitResponsePartition { PartitionIndex = index, ErrorCode = problem };
                answer.Partitions.Add(result);
                if (problem == ErrorCode.None && known?.PartitionOrNull(index) is null)
                {
                    result.ErrorCode = ErrorCode.UnknownTopicOrPartition;
                }
                else if (problem == ErrorCode.None)
                {
                    var (offset, epoch) = (partition.CommittedOffset, partition.CommittedLeaderEpoch);
                    var text = partition.CommittedMetadata ?? "";
                    offsets.Add(new OffsetToCommit(known!.Name, index, offset, epoch, text, known.Id));
                    results.Add(result);
                }
            }
        }

        return (response, offsets, results);
    }

    private async ValueTask<ErrorCode> CommitAsync(
        TxnOffsetCommitRequest request,
        List<OffsetToCommit> offsets,
        ErrorCode[] problems,
        RequestContext context
    )
    {
        if (
            groups.PartitionOf(request.GroupId) is not { } index
            || partitions.Find(TopicNames.ConsumerOffsets, index) is not { View.IsLeader: true } partition
        )
        {
            return ErrorCode.NotCoordinator;
        }

        var (producer, host) = (new ProducerIdentity(request.ProducerId, request.ProducerEpoch), context.Client.Host);
        var guards = await verifier
            .VerifyAsync(
                request.TransactionalId,
                producer,
                [partition],
                context.Version >= AddsSince,
                Asker.Of(context)
            )
            .ConfigureAwait(false);
        var (guard, error) = guards?[partition] ?? (TransactionGuard.Continues, ErrorCode.None);
        if (guard is null)
        {
            // The client would otherwise look for the group's coordinator, which has not moved.
            return error == ErrorCode.CoordinatorNotAvailable ? ErrorCode.CoordinatorLoadInProgress : error;
        }

        return await groups
            .CommitInTransactionAsync(
                request.GroupId,
                guard,
                (shard, effects, now) =>
                    shard.CommitOffsetsInTransaction(
                        request.GroupId,
                        request.GenerationIdOrMemberEpoch,
                        request.MemberId,
                        request.GroupInstanceId,
                        producer,
                        offsets,
                        problems,
                        effects,
                        now,
                        host
                    ),
                context
            )
            .ConfigureAwait(false);
    }
}
