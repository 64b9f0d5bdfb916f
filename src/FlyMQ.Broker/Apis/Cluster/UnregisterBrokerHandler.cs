using FlyMQ.Broker.Auditing;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Commands;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Security.Audit;

namespace FlyMQ.Broker.Apis.Cluster;

/// <summary>
/// Handles UnregisterBroker (KIP-500): removes a dead broker from the cluster's metadata. It refuses a broker that runs, because its partitions would lose their leader.
/// </summary>
internal sealed class UnregisterBrokerHandler(IMetadataQuorum metadata, AuditedChanges changes, int nodeId, Func<Guid> newId) : IApiHandler<UnregisterBrokerRequest, UnregisterBrokerResponse>
{
    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Of((AclOperation.Alter, AclResourceType.Cluster));

    public async ValueTask<UnregisterBrokerResponse> HandleAsync(UnregisterBrokerRequest request, RequestContext context)
    {
        if (!context.IsAllowed(AclOperation.Alter, Resource.Cluster))
        {
            return new UnregisterBrokerResponse { ErrorCode = ErrorCode.ClusterAuthorizationFailed };
        }

        if (request.BrokerId == nodeId || (metadata.Voters.Length > 1 && metadata.Image.BrokerOrNull(request.BrokerId) is { Fenced: false }))
        {
            return new UnregisterBrokerResponse { ErrorCode = ErrorCode.InvalidRequest, ErrorMessage = $"Broker {request.BrokerId} is running. Only a broker that is gone can be unregistered." };
        }

        if (metadata.Image.BrokerOrNull(request.BrokerId) is null)
        {
            return new UnregisterBrokerResponse { ErrorCode = ErrorCode.BrokerIdNotRegistered, ErrorMessage = $"Broker {request.BrokerId} is not registered." };
        }

        var left = new AuditEvent(AuditType.ClusterLeave, context.Origin, $"Broker:{request.BrokerId}", "Unregister");
        var outcome = await changes.ProposeAsync(new UnregisterBroker(newId(), request.BrokerId), [left], context.Aborted).ConfigureAwait(false);
        return new UnregisterBrokerResponse { ErrorCode = outcome.Error, ErrorMessage = outcome.Message };
    }
}
