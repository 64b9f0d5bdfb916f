using FlyMQ.Broker.Groups;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Broker.Topics;
using FlyMQ.Broker.Transactions;
using FlyMQ.Coordination.Transactions;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Transactions;

namespace FlyMQ.Broker.Apis.Transactions;

/// <summary>Handles AddOffsetsToTxn: adds the group's partition of <c>__consumer_offsets</c> to a transaction.</summary>
internal sealed class AddOffsetsToTxnHandler(
    TransactionCoordinator transactions,
    GroupCoordinator groups,
    ITopicCreation creation
) : IApiHandler<AddOffsetsToTxnRequest, AddOffsetsToTxnResponse>
{
    private const short FencedSince = 2;

    public RequiredAccess RequiredAccess { get; } =
        RequiredAccess.Of(
            (AclOperation.Write, AclResourceType.TransactionalId),
            (AclOperation.Read, AclResourceType.Group)
        );

    public async ValueTask<AddOffsetsToTxnResponse> HandleAsync(AddOffsetsToTxnRequest request, RequestContext context)
    {
        var error = await AddAsync(request, context).ConfigureAwait(false);
        return new AddOffsetsToTxnResponse { ErrorCode = error.ForClient(knowsFenced: context.Version >= FencedSince) };
    }

    private async ValueTask<ErrorCode> AddAsync(AddOffsetsToTxnRequest request, RequestContext context)
    {
        if (!context.IsAllowed(AclOperation.Write, Resource.TransactionalId(request.TransactionalId)))
        {
            return ErrorCode.TransactionalIdAuthorizationFailed;
        }

        if (!context.IsAllowed(AclOperation.Read, Resource.Group(request.GroupId)))
        {
            return ErrorCode.GroupAuthorizationFailed;
        }

        if (request.TransactionalId.Length == 0)
        {
            return ErrorCode.InvalidRequest;
        }

        // The producer asks for the group's coordinator only afterwards.
        await creation.EnsureAsync(TopicNames.ConsumerOffsets, context.Origin, context.Aborted).ConfigureAwait(false);
        if (groups.PartitionOf(request.GroupId) is not { } partition)
        {
            return ErrorCode.CoordinatorNotAvailable;
        }

        var producer = new ProducerIdentity(request.ProducerId, request.ProducerEpoch);
        var added = transactions.VerifyAsync(
            new Verification(request.TransactionalId, producer, [(TopicNames.ConsumerOffsets, partition)], Adds: true),
            Asker.Of(context)
        );
        return (await context.WaitAsync(RequestStage.FlushWait, added).ConfigureAwait(false)).Error;
    }
}
