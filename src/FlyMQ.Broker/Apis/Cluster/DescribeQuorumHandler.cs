using System.Net;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Cluster;

namespace FlyMQ.Broker.Apis.Cluster;

/// <summary>
/// Handles DescribeQuorum (KIP-595): lists the voters and observers of the metadata quorum, as its leader sees them. The request identifies the quorum by Kafka's metadata topic, <c>__cluster_metadata</c>.
/// The leader's last fetch time is always the present (KIP-836).
/// </summary>
internal sealed class DescribeQuorumHandler(IMetadataQuorum metadata, TimeProvider time) : IApiHandler<DescribeQuorumRequest, DescribeQuorumResponse>
{
    /// <summary>Kafka's usual name for the listener of its metadata quorum.</summary>
    private const string ControllerListener = "CONTROLLER";

    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Of((AclOperation.Describe, AclResourceType.Cluster));

    public async ValueTask<DescribeQuorumResponse> HandleAsync(DescribeQuorumRequest request, RequestContext context)
    {
        if (!context.IsAllowed(AclOperation.Describe, Resource.Cluster))
        {
            return new DescribeQuorumResponse { ErrorCode = ErrorCode.ClusterAuthorizationFailed };
        }

        var status = metadata.Voters is [var only] ? StatusOf(only) : await metadata.DescribeAsync(context.Aborted).ConfigureAwait(false);
        return new DescribeQuorumResponse
        {
            Topics =
            [
                .. request.Topics.DistinctBy(t => t.TopicName).Select(t => new DescribeQuorumResponse.TopicData { TopicName = t.TopicName, Partitions = [.. t.Partitions.DistinctBy(p => p.PartitionIndex, SeededComparer<int>.Instance).Select(p => Describe(status, t.TopicName, p.PartitionIndex))] }),
            ],
            Nodes =
            [
                .. metadata.Voters.Select(v => new DescribeQuorumResponse.Node { NodeId = v.NodeId, Listeners = v.Address is { } address ? [ListenerOf(address)] : [] }),
            ],
        };
    }

    private static DescribeQuorumResponse.Listener ListenerOf(EndPoint address)
    {
        var (host, port) = address switch
        {
            DnsEndPoint dns => (dns.Host, dns.Port),
            IPEndPoint ip => (ip.Address.ToString(), ip.Port),
            _ => throw new InvalidOperationException($"A voter's address is of the kind {address.GetType().Name}."),
        };
        return new DescribeQuorumResponse.Listener { Name = ControllerListener, Host = host, Port = (ushort)port };
    }

    private static DescribeQuorumResponse.PartitionData Describe(QuorumStatus? status, string topic, int partition) =>
        topic != TopicNames.ClusterMetadata || partition != 0 ? new() { PartitionIndex = partition, ErrorCode = ErrorCode.UnknownTopicOrPartition, LeaderId = -1 }
        : status is null ? new() { ErrorCode = ErrorCode.NotLeaderOrFollower, ErrorMessage = "This node reaches no leader of the metadata quorum.", LeaderId = -1 }
        : new DescribeQuorumResponse.PartitionData
        {
            PartitionIndex = 0,
            LeaderId = status.LeaderId,
            LeaderEpoch = (int)Math.Min(status.Term, int.MaxValue),
            HighWatermark = status.CommitIndex + 1,
            CurrentVoters = [.. status.Replicas.Where(r => r.IsVoter).Select(Describe)],
            Observers = [.. status.Replicas.Where(r => !r.IsVoter).Select(Describe)],
        };

    private static DescribeQuorumResponse.ReplicaState Describe(QuorumReplica replica) => new()
    {
        ReplicaId = replica.NodeId, LogEndOffset = replica.LastIndex < 0 ? -1 : replica.LastIndex + 1, LastFetchTimestamp = replica.HeardAtMs, LastCaughtUpTimestamp = replica.CaughtUpAtMs,
    };

    private QuorumStatus StatusOf(QuorumVoter only)
    {
        var now = time.GetUtcNow().ToUnixTimeMilliseconds();
        return new QuorumStatus(only.NodeId, metadata.Term, metadata.CommitIndex, [new QuorumReplica(only.NodeId, IsVoter: true, only.LogEndOffset, now, now)]);
    }
}
