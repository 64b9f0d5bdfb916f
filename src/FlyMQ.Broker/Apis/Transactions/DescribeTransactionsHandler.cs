using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Broker.Transactions;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Transactions;
using static FlyMQ.Protocol.Messages.Transactions.DescribeTransactionsResponse;

namespace FlyMQ.Broker.Apis.Transactions;

/// <summary>Handles DescribeTransactions (KIP-664). Topics that the client may not describe are left out.</summary>
internal sealed class DescribeTransactionsHandler(TransactionCoordinator transactions)
    : IApiHandler<DescribeTransactionsRequest, DescribeTransactionsResponse>
{
    public RequiredAccess RequiredAccess { get; } =
        RequiredAccess.Of(
            (AclOperation.Describe, AclResourceType.TransactionalId),
            (AclOperation.Describe, AclResourceType.Topic)
        );

    public async ValueTask<DescribeTransactionsResponse> HandleAsync(
        DescribeTransactionsRequest request,
        RequestContext context
    )
    {
        var response = new DescribeTransactionsResponse();
        foreach (var id in request.TransactionalIds.Distinct())
        {
            response.TransactionStates.Add(await DescribeAsync(id, context).ConfigureAwait(false));
        }

        return response;
    }

    private static TransactionStateData Refused(string id, ErrorCode error) =>
        new() { TransactionalId = id, ErrorCode = error };

    private async ValueTask<TransactionStateData> DescribeAsync(string id, RequestContext context)
    {
        if (!context.IsAllowed(AclOperation.Describe, Resource.TransactionalId(id)))
        {
            return Refused(id, ErrorCode.TransactionalIdAuthorizationFailed);
        }

        if (id.Length == 0)
        {
            return Refused(id, ErrorCode.InvalidRequest);
        }

        var (error, state) = await transactions.FindAsync(id, Asker.Of(context)).ConfigureAwait(false);
        if (state is null)
        {
            return Refused(id, error == ErrorCode.None ? ErrorCode.TransactionalIdNotFound : error);
        }

        return new TransactionStateData
        {
            TransactionalId = id,
            TransactionState = state.Status.ToString(),
            TransactionTimeoutMs = state.TimeoutMs,
            TransactionStartTimeMs = state.StartedMs,
            ProducerId = state.Producer.Id,
            ProducerEpoch = state.Producer.Epoch,
            Topics =
            [
                .. state
                    .Partitions.GroupBy(partition => partition.Topic, partition => partition.Partition)
                    .Where(topic => context.IsAllowedWithoutAudit(AclOperation.Describe, Resource.Topic(topic.Key)))
                    .Select(topic => new TopicData { Topic = topic.Key, Partitions = [.. topic] }),
            ],
        };
    }
}
