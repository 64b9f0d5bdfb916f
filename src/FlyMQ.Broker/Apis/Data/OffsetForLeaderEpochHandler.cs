using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Broker.Topics;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Records;

namespace FlyMQ.Broker.Apis.Data;

/// <summary>Handles OffsetForLeaderEpoch (KIP-101, KIP-279, KIP-320): returns the offset at which a leader epoch ends. Clients use it to detect that a log was truncated.</summary>
internal sealed class OffsetForLeaderEpochHandler(PartitionSet partitions, IMetadataQuorum? metadata = null) : IApiHandler<OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse>
{
    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Of((AclOperation.ClusterAction, AclResourceType.Cluster), (AclOperation.Describe, AclResourceType.Topic));

    public ValueTask<OffsetForLeaderEpochResponse> HandleAsync(OffsetForLeaderEpochRequest request, RequestContext context) => ValueTask.FromResult(new OffsetForLeaderEpochResponse
    {
        Topics =
        [
            .. request.Topics.Select(t => new OffsetForLeaderEpochResponse.OffsetForLeaderTopicResult { Topic = t.Topic, Partitions = Answers(t, context) }),
        ],
    });

    private List<OffsetForLeaderEpochResponse.EpochEndOffset> Answers(OffsetForLeaderEpochRequest.OffsetForLeaderTopic asked, RequestContext context) =>
        context.IsAllowedWithoutAudit(AclOperation.ClusterAction, Resource.Cluster) || context.IsAllowed(AclOperation.Describe, Resource.Topic(asked.Topic))
            ? asked.Partitions.ConvertAll(p => Answer(asked.Topic, p))
            : asked.Partitions.ConvertAll(p => new OffsetForLeaderEpochResponse.EpochEndOffset { Partition = p.Partition, ErrorCode = ErrorCode.TopicAuthorizationFailed });

    private OffsetForLeaderEpochResponse.EpochEndOffset Answer(string topic, OffsetForLeaderEpochRequest.OffsetForLeaderPartition asked)
    {
        if (partitions.Find(topic, asked.Partition) is not { } partition)
        {
            return new OffsetForLeaderEpochResponse.EpochEndOffset { Partition = asked.Partition, ErrorCode = PartitionLookup.ErrorOfMissing(metadata, topic, asked.Partition) };
        }

        var outcome = partition.EndOfEpoch(new LeaderEpoch(asked.CurrentLeaderEpoch), new LeaderEpoch(asked.LeaderEpoch));
        return new OffsetForLeaderEpochResponse.EpochEndOffset
        {
            Partition = asked.Partition, ErrorCode = outcome.Error, LeaderEpoch = outcome.Epoch.Value, EndOffset = outcome.EndOffset.Value,
        };
    }
}
