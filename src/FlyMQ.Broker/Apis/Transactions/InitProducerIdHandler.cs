using FlyMQ.Broker.Coordinators;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Broker.Transactions;
using FlyMQ.Coordination.Transactions;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Transactions;

namespace FlyMQ.Broker.Apis.Transactions;

/// <summary>
/// Handles InitProducerId (KIP-98). As in Kafka, an idempotent producer always gets a new id with epoch 0. It raises its epoch by itself later (KIP-360).
/// A transactional producer gets the next epoch of its id from the coordinator, which fences the id's former producer.
/// </summary>
internal sealed class InitProducerIdHandler(ProducerIds ids, TransactionCoordinator transactions) : IApiHandler<InitProducerIdRequest, InitProducerIdResponse>
{
    private const short NoProducer = -1, FencedSince = 4;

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

        // The client must send both a producer id and an epoch, or neither.
        if (request.TransactionalId is "" || request.ProducerId == NoProducer != (request.ProducerEpoch == NoProducer))
        {
            return Refused(ErrorCode.InvalidRequest);
        }

        if (request.TransactionalId is { } transactionalId)
        {
            var (expected, timeoutMs, host) = (new ProducerIdentity(request.ProducerId, request.ProducerEpoch), request.TransactionTimeoutMs, context.Client.Host);
            var decided = transactions.DecideAsync(transactionalId, (shard, effects, now) => shard.Init(transactionalId, timeoutMs, expected, effects, now, host), Asker.Of(context));
            var (refusal, producer, _) = await context.WaitAsync(RequestStage.FlushWait, decided).ConfigureAwait(false);
            return new InitProducerIdResponse { ErrorCode = refusal.ForClient(knowsFenced: context.Version >= FencedSince), ProducerId = producer.Id, ProducerEpoch = producer.Epoch };
        }

        var (error, producerId) = await ids.NextAsync(context.Aborted).ConfigureAwait(false);
        return error == ErrorCode.None ? new InitProducerIdResponse { ProducerId = producerId, ProducerEpoch = 0 } : Refused(error);
    }

    private static InitProducerIdResponse Refused(ErrorCode error) => new() { ErrorCode = error, ProducerEpoch = NoProducer };
}
