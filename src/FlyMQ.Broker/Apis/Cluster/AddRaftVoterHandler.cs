using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Cluster;

namespace FlyMQ.Broker.Apis.Cluster;

/// <summary>Refuses AddRaftVoter (KIP-853) with the error of a Kafka whose quorum is static, and says what to do.</summary>
internal sealed class AddRaftVoterHandler : IApiHandler<AddRaftVoterRequest, AddRaftVoterResponse>
{
    private const string Refusal =
        "The voters of FlyMQ are fixed, and none can be added. A node whose id is not in cluster.nodes joins as an observer, "
        + "and a single node grows to three voters when it is started with cluster.nodes.";

    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Of((AclOperation.Alter, AclResourceType.Cluster));

    public ValueTask<AddRaftVoterResponse> HandleAsync(AddRaftVoterRequest request, RequestContext context) =>
        ValueTask.FromResult<AddRaftVoterResponse>(
            context.IsAllowed(AclOperation.Alter, Resource.Cluster)
                ? new() { ErrorCode = ErrorCode.UnsupportedVersion, ErrorMessage = Refusal }
                : new() { ErrorCode = ErrorCode.ClusterAuthorizationFailed }
        );
}
