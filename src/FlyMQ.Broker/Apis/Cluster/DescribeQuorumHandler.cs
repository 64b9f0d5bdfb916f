using System.Net;
using FlyMQ.Broker.Authorization;
using FlyMQ.Broker.Dispatch;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Broker.Topics;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Cluster;

namespace FlyMQ.Broker.Apis.Cluster;

/// <summary>
/// Handles DescribeQuorum (KIP-595): lists the voters of the metadata quorum. The request identifies the quorum by Kafka's metadata topic, <c>__cluster_metadata</c>.
/// The leader's last fetch time is always the present (KIP-836). The fetch times of the other voters are unknown.
/// </summary>
internal sealed class DescribeQuorumHandler(IMetadataQuorum metadata, TimeProvider time) : IApiHandler<DescribeQuorumRequest, DescribeQuorumResponse>
{
    /// <summary>Kafka's usual name for the listener of its metadata quorum.</summary>
    private const string ControllerListener = "CONTROLLER";

    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Of((AclOperation.Describe, AclResourceType.Cluster));

    public ValueTask<DescribeQuorumResponse> HandleAsync(DescribeQuorumRequest request, RequestContext context)
    {
        if (!context.IsAllowed(AclOperation.Describe, Resource.Cluster))
        {
            return ValueTask.FromResult(new DescribeQuorumResponse { ErrorCode = ErrorCode.ClusterAuthorizationFailed });
        }

        return ValueTask.FromResult(new DescribeQuorumResponse
        {
            Topics =
            [
                .. request.Topics.DistinctBy(t => t.TopicName).Select(t => new DescribeQuorumResponse.TopicData { TopicName = t.TopicName, Partitions = [.. t.Partitions.DistinctBy(p => p.PartitionIndex, SeededComparer<int>.Instance).Select(p => Describe(t.TopicName, p.PartitionIndex))] }),
            ],
            Nodes =
            [
                .. metadata.Voters.Select(v => new DescribeQuorumResponse.Node { NodeId = v.NodeId, Listeners = v.Address is { } address ? [ListenerOf(address)] : [] }),
            ],
        });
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

    private DescribeQuorumResponse.PartitionData Describe(string topic, int partition) => topic != TopicNames.ClusterMetadata || partition != 0
        ? new DescribeQuorumResponse.PartitionData { PartitionIndex = partition, ErrorCode = ErrorCode.UnknownTopicOrPartition, LeaderId = -1 }
        : new DescribeQuorumResponse.PartitionData
        {
            PartitionIndex = 0,
            LeaderId = metadata.LeaderId ?? -1,
            LeaderEpoch = (int)Math.Min(metadata.Term, int.MaxValue),
            HighWatermark = metadata.CommitIndex + 1,
            CurrentVoters = [.. metadata.Voters.Select(Describe)],
        };

    private DescribeQuorumResponse.ReplicaState Describe(QuorumVoter voter)
    {
        var seenAt = voter.NodeId == metadata.LeaderId ? time.GetUtcNow().ToUnixTimeMilliseconds() : -1;
        return new DescribeQuorumResponse.ReplicaState
        {
            ReplicaId = voter.NodeId, LogEndOffset = voter.LogEndOffset < 0 ? -1 : voter.LogEndOffset + 1, LastFetchTimestamp = seenAt, LastCaughtUpTimestamp = seenAt,
        };
    }
}
