using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Broker.Transactions;
using FlyMQ.Coordination.Transactions;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Transactions;

namespace FlyMQ.Broker.Apis.Transactions;

/// <summary>
/// Handles EndTxn, and answers when the outcome is on disk. The markers follow. Since version 5 the producer gets a
/// new epoch for its next transaction (KIP-890).
/// </summary>
internal sealed class EndTxnHandler(TransactionCoordinator transactions) : IApiHandler<EndTxnRequest, EndTxnResponse>
{
    private const short FencedSince = 2,
        RaisesEpochSince = 5;

    public RequiredAccess RequiredAccess { get; } =
        RequiredAccess.Of((AclOperation.Write, AclResourceType.TransactionalId));

    public async ValueTask<EndTxnResponse> HandleAsync(EndTxnRequest request, RequestContext context)
    {
        var id = request.TransactionalId;
        if (!context.IsAllowed(AclOperation.Write, Resource.TransactionalId(id)))
        {
            return new EndTxnResponse { ErrorCode = ErrorCode.TransactionalIdAuthorizationFailed };
        }

        if (id.Length == 0)
        {
            return new EndTxnResponse { ErrorCode = ErrorCode.InvalidRequest };
        }

        if (request.Committed)
        {
            await transactions.Gate.Opened.ConfigureAwait(false);
        }

        var producer = new ProducerIdentity(request.ProducerId, request.ProducerEpoch);
        var raisesEpoch = context.Version >= RaisesEpochSince;
        var decided = transactions.DecideAsync(
            id,
            (shard, effects, now) => shard.End(id, producer, request.Committed, raisesEpoch, effects, now),
            Asker.Of(context)
        );
        var verdict = await context.WaitAsync(RequestStage.FlushWait, decided).ConfigureAwait(false);
        var next = raisesEpoch ? verdict.Producer : ProducerIdentity.None;
        return new EndTxnResponse
        {
            ErrorCode = verdict.Error.ForClient(knowsFenced: context.Version >= FencedSince),
            ProducerId = next.Id,
            ProducerEpoch = next.Epoch,
        };
    }
}
