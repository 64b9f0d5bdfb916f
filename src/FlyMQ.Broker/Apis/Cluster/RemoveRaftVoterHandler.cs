using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Cluster;

namespace FlyMQ.Broker.Apis.Cluster;

/// <summary>Refuses RemoveRaftVoter (KIP-853) with the error of a Kafka whose quorum is static, and says what to do.</summary>
internal sealed class RemoveRaftVoterHandler : IApiHandler<RemoveRaftVoterRequest, RemoveRaftVoterResponse>
{
    private const string Refusal =
        "The voters of FlyMQ are fixed, and none can be removed. To replace one, stop it, and start a node with its id and "
        + "an empty data folder.";

    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Of((AclOperation.Alter, AclResourceType.Cluster));

    public ValueTask<RemoveRaftVoterResponse> HandleAsync(RemoveRaftVoterRequest request, RequestContext context) =>
        ValueTask.FromResult<RemoveRaftVoterResponse>(
            context.IsAllowed(AclOperation.Alter, Resource.Cluster)
                ? new() { ErrorCode = ErrorCode.UnsupportedVersion, ErrorMessage = Refusal }
                : new() { ErrorCode = ErrorCode.ClusterAuthorizationFailed }
        );
}
