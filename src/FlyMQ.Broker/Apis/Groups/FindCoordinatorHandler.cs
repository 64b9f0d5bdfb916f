using FlyMQ.Broker.Groups;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Broker.Topics;
using FlyMQ.Broker.Transactions;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Groups;
using Coordinator = FlyMQ.Protocol.Messages.Groups.FindCoordinatorResponse.Coordinator;

namespace FlyMQ.Broker.Apis.Groups;

/// <summary>
/// Handles FindCoordinator. A group's id hashes to a partition of <c>__consumer_offsets</c>, and that partition's leader is the coordinator.
/// Since version 4 a request may name several groups (KIP-699). A transactional id hashes to a partition of <c>__transaction_state</c>.
/// A share group's state is kept by its group's coordinator, so there is no share coordinator, and no client asks for one.
/// </summary>
internal sealed class FindCoordinatorHandler(IMetadataQuorum metadata, GroupCoordinator groups, TransactionCoordinator transactions, TopicCreation creation, int nodeId)
    : IApiHandler<FindCoordinatorRequest, FindCoordinatorResponse>
{
    private const short SeveralSince = 4;
    private const sbyte GroupKey = 0, TransactionKey = 1;

    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Of((AclOperation.Describe, AclResourceType.Group), (AclOperation.Describe, AclResourceType.TransactionalId));

    public async ValueTask<FindCoordinatorResponse> HandleAsync(FindCoordinatorRequest request, RequestContext context)
    {
        List<string> keys = context.Version >= SeveralSince ? [.. request.CoordinatorKeys.Distinct()] : [request.Key];
        var denied = keys.Where(key => !MayFind(context, request.KeyType, key)).ToHashSet(StringComparer.Ordinal);
        if (request.KeyType == GroupKey && denied.Count < keys.Count)
        {
            // The topic is created when the first group needs it.
            await creation.EnsureAsync(TopicNames.ConsumerOffsets, context.Origin, context.Aborted).ConfigureAwait(false);
        }
        else if (request.KeyType == TransactionKey && denied.Count < keys.Count)
        {
            await creation.EnsureTransactionStateAsync(context.Aborted).ConfigureAwait(false);
        }

        if (context.Version >= SeveralSince)
        {
            return new FindCoordinatorResponse { Coordinators = [.. keys.Select(Answer)] };
        }

        var found = Answer(request.Key);
        return new FindCoordinatorResponse { ErrorCode = found.ErrorCode, ErrorMessage = found.ErrorMessage, NodeId = found.NodeId, Host = found.Host, Port = found.Port };

        Coordinator Answer(string key) => denied.Contains(key) ? Denied(request.KeyType, key) : Find(request.KeyType, key, context.Client.Listener);
    }

    private static bool MayFind(RequestContext context, sbyte keyType, string key) => keyType switch
    {
        GroupKey => context.IsAllowed(AclOperation.Describe, Resource.Group(key)),
        TransactionKey => context.IsAllowed(AclOperation.Describe, Resource.TransactionalId(key)),
        _ => true,
    };

    private static Coordinator Denied(sbyte keyType, string key) => keyType == GroupKey
        ? Refused(key, ErrorCode.GroupAuthorizationFailed, "Not authorized to access group.")
        : Refused(key, ErrorCode.TransactionalIdAuthorizationFailed, "Not authorized to access transactional id.");

    private Coordinator Find(sbyte keyType, string key, string listener)
    {
        if (keyType is not (GroupKey or TransactionKey))
        {
            return Refused(key, ErrorCode.InvalidRequest, $"FlyMQ has no coordinator of key type {keyType}.");
        }

        var image = metadata.Image;
        var (topic, hashed) = keyType == GroupKey ? (TopicNames.ConsumerOffsets, groups.PartitionOf(key)) : (TopicNames.TransactionState, transactions.PartitionOf(key));
        if (hashed is not { } index || image.TopicOrNull(topic)?.PartitionOrNull(index) is not { HasLeader: true } partition
            || image.BrokerOrNull(partition.Leader)?.EndpointOf(listener) is not { } endpoint
            // This node leads the partition, but its coordinator has not started yet. A client sent here would get an error, and some clients then stop committing.
            || (partition.Leader == nodeId && !(keyType == GroupKey ? groups.Coordinates(index) : transactions.Coordinates(index))))
        {
            return Refused(key, ErrorCode.CoordinatorNotAvailable, "The coordinator is not available.");
        }

        return new Coordinator { Key = key, NodeId = partition.Leader, Host = endpoint.Host, Port = endpoint.Port };
    }

    private static Coordinator Refused(string key, ErrorCode error, string message) => new() { Key = key, ErrorCode = error, ErrorMessage = message, NodeId = -1, Port = -1 };
}
