using FlyMQ.Broker.Authorization;
using FlyMQ.Broker.Dispatch;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Cluster;

namespace FlyMQ.Broker.Apis.Cluster;

/// <summary>Handles ListPartitionReassignments (KIP-455). The list is always empty, because FlyMQ cannot reassign partitions yet.</summary>
internal sealed class ListPartitionReassignmentsHandler : IApiHandler<ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse>
{
    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Of((AclOperation.Describe, AclResourceType.Cluster));

    public ValueTask<ListPartitionReassignmentsResponse> HandleAsync(ListPartitionReassignmentsRequest request, RequestContext context)
        => ValueTask.FromResult(new ListPartitionReassignmentsResponse
        {
            ErrorCode = context.IsAllowed(AclOperation.Describe, Resource.Cluster) ? ErrorCode.None : ErrorCode.ClusterAuthorizationFailed,
        });
}
