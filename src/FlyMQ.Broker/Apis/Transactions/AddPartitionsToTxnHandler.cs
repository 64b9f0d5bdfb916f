using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Broker.Transactions;
using FlyMQ.Coordination.Transactions;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Transactions;
using static FlyMQ.Protocol.Messages.Transactions.AddPartitionsToTxnRequest;
using static FlyMQ.Protocol.Messages.Transactions.AddPartitionsToTxnResponse;

namespace FlyMQ.Broker.Apis.Transactions;

/// <summary>
/// Handles AddPartitionsToTxn. Either all partitions of a transaction are added, or none. Versions from 4 on are
/// meant for brokers: they name several transactions, and may only verify (KIP-890).
/// </summary>
internal sealed class AddPartitionsToTxnHandler(TransactionCoordinator transactions, IMetadataQuorum metadata)
    : IApiHandler<AddPartitionsToTxnRequest, AddPartitionsToTxnResponse>
{
    private const short FencedSince = 2,
        ForBrokersSince = 4;

    public RequiredAccess RequiredAccess { get; } =
        RequiredAccess.Of(
            (AclOperation.Write, AclResourceType.TransactionalId),
            (AclOperation.Write, AclResourceType.Topic),
            (AclOperation.ClusterAction, AclResourceType.Cluster)
        );

    public async ValueTask<AddPartitionsToTxnResponse> HandleAsync(
        AddPartitionsToTxnRequest request,
        RequestContext context
    )
    {
        var response = new AddPartitionsToTxnResponse();
        if (context.Version < ForBrokersSince)
        {
            var transaction = new AddPartitionsToTxnTransaction
            {
                TransactionalId = request.V3AndBelowTransactionalId,
                ProducerId = request.V3AndBelowProducerId,
                ProducerEpoch = request.V3AndBelowProducerEpoch,
                Topics = request.V3AndBelowTopics,
            };
            response.ResultsByTopicV3AndBelow = await AddAsync(transaction, context).ConfigureAwait(false);
        }
        else if (!context.IsAllowed(AclOperation.ClusterAction, Resource.Cluster))
        {
            response.ErrorCode = ErrorCode.ClusterAuthorizationFailed;
        }
        else
        {
            foreach (var transaction in request.Transactions)
            {
                var results = await AddAsync(transaction, context).ConfigureAwait(false);
                response.ResultsByTransaction.Add(
                    new AddPartitionsToTxnResult
                    {
                        TransactionalId = transaction.TransactionalId,
                        TopicResults = results,
                    }
                );
            }
        }

        return response;
    }

    private static List<AddPartitionsToTxnTopicResult> Results(
        List<(string Topic, int Partition)> partitions,
        Func<int, ErrorCode> errorAt
    ) =>
        [
            .. partitions
                .Index()
                .GroupBy(
                    indexed => indexed.Item.Topic,
                    indexed => new AddPartitionsToTxnPartitionResult
                    {
                        PartitionIndex = indexed.Item.Partition,
                        PartitionErrorCode = errorAt(indexed.Index),
                    },
                    (topic, results) =>
                        new AddPartitionsToTxnTopicResult { Name = topic, ResultsByPartition = [.. results] }
                ),
        ];

    private async ValueTask<List<AddPartitionsToTxnTopicResult>> AddAsync(
        AddPartitionsToTxnTransaction transaction,
        RequestContext context
    )
    {
        var (id, isClient) = (transaction.TransactionalId, context.Version < ForBrokersSince);
        List<(string Topic, int Partition)> partitions =
        [
            .. transaction
                .Topics.SelectMany(topic => topic.Partitions, (topic, index) => (topic.Name, index))
                .Distinct(),
        ];
        if (isClient && !context.IsAllowed(AclOperation.Write, Resource.TransactionalId(id)))
        {
            return Results(partitions, _ => ErrorCode.TransactionalIdAuthorizationFailed);
        }

        var problems = partitions.ConvertAll(one => ProblemOf(one.Topic, one.Partition, isClient, context));
        if (problems.Exists(problem => problem != ErrorCode.None))
        {
            return Results(partitions, i =>
                problems[i] == ErrorCode.None ? ErrorCode.OperationNotAttempted : problems[i]
            );
        }

        if (id.Length == 0)
        {
            return Results(partitions, _ => ErrorCode.InvalidRequest);
        }

        var producer = new ProducerIdentity(transaction.ProducerId, transaction.ProducerEpoch);
        var added = transactions.VerifyAsync(
            new Verification(id, producer, partitions, Adds: !transaction.VerifyOnly),
            Asker.Of(context)
        );
        var verdict = await context.WaitAsync(RequestStage.FlushWait, added).ConfigureAwait(false);
        return Results(partitions, _ => verdict.Error.ForClient(knowsFenced: context.Version >= FencedSince));
    }

    private ErrorCode ProblemOf(string name, int partition, bool isClient, RequestContext context)
    {
        var topic = metadata.Image.TopicOrNull(name);
        return topic?.Name == TopicNames.TransactionState
            || (
                isClient
                && (topic is { IsInternal: true } || !context.IsAllowed(AclOperation.Write, Resource.Topic(name)))
            )
                ? ErrorCode.TopicAuthorizationFailed
            : topic?.PartitionOrNull(partition) is null ? ErrorCode.UnknownTopicOrPartition
            : ErrorCode.None;
    }
}
