using FlyMQ.Broker.Authorization;
using FlyMQ.Broker.Dispatch;
using FlyMQ.Broker.Producing;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Transactions;

namespace FlyMQ.Broker.Apis.Transactions;

/// <summary>
/// Handles InitProducerId (KIP-98). As in Kafka, an idempotent producer always gets a new id with epoch 0. It raises its epoch by itself later (KIP-360).
/// A request with a transactional id gets a fatal error, because FlyMQ has no transactions yet.
/// </summary>
internal sealed class InitProducerIdHandler(ProducerIds ids) : IApiHandler<InitProducerIdRequest, InitProducerIdResponse>
{
    private const short NoProducer = -1;

    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Of((AclOperation.IdempotentWrite, AclResourceType.Cluster), (AclOperation.Write, AclResourceType.Topic), (AclOperation.Write, AclResourceType.TransactionalId));

    public async ValueTask<InitProducerIdResponse> HandleAsync(InitProducerIdRequest request, RequestContext context)
    {
        if (request.TransactionalId is null && !context.IsAllowedWithoutAudit(AclOperation.IdempotentWrite, Resource.Cluster) && !context.IsAllowedOnAny(AclOperation.Write, AclResourceType.Topic))
        {
            return Refused(ErrorCode.ClusterAuthorizationFailed);
        }

        if (request.TransactionalId is { } id && !context.IsAllowed(AclOperation.Write, Resource.TransactionalId(id)))
        {
            return Refused(ErrorCode.TransactionalIdAuthorizationFailed);
        }

        if (request.TransactionalId is not null)
        {
            return Refused(request.TransactionalId.Length == 0 ? ErrorCode.InvalidRequest : ErrorCode.TransactionalIdAuthorizationFailed);
        }

        // The client must send both a producer id and an epoch, or neither.
        if (request.ProducerId == NoProducer != (request.ProducerEpoch == NoProducer))
        {
            return Refused(ErrorCode.InvalidRequest);
        }

        var (error, producerId) = await ids.NextAsync(context.Aborted).ConfigureAwait(false);
        return error == ErrorCode.None ? new InitProducerIdResponse { ProducerId = producerId, ProducerEpoch = 0 } : Refused(error);
    }

    private static InitProducerIdResponse Refused(ErrorCode error) => new() { ErrorCode = error, ProducerEpoch = NoProducer };
}
