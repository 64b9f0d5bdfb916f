using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Broker.Topics;

/// <summary>Finds the partitions that produces and fetches ask for: by topic id in versions that have one (KIP-516), by name in older ones.</summary>
public sealed record PartitionLookup(PartitionSet Partitions, IMetadataQuorum Metadata)
{
    /// <returns>NOT_LEADER_OR_FOLLOWER for a partition that other nodes have. Else UNKNOWN_TOPIC_ID or UNKNOWN_TOPIC_OR_PARTITION when this node does not have it.</returns>
    public ErrorCode Find(bool byId, Guid topicId, string topic, int index, out Partition? partition)
    {
        partition = byId ? Partitions.Find(new TopicIdPartition(topicId, index)) : Partitions.Find(topic, index);
        if (partition is not null)
        {
            return ErrorCode.None;
        }

        var known = byId ? Metadata.Image.TopicOrNull(topicId) : Metadata.Image.TopicOrNull(topic);
        return byId && known is null ? ErrorCode.UnknownTopicId : ErrorOfMissing(Metadata, known, index);
    }

    /// <summary>The error for a partition that is not open on this node.</summary>
    public static ErrorCode ErrorOfMissing(IMetadataQuorum? metadata, string topic, int index) =>
        metadata is null ? ErrorCode.UnknownTopicOrPartition : ErrorOfMissing(metadata, metadata.Image.TopicOrNull(topic), index);

    private static ErrorCode ErrorOfMissing(IMetadataQuorum metadata, TopicImage? topic, int index) =>
        topic?.PartitionOrNull(index) is not null && metadata.Image.Brokers.Count > 1 ? ErrorCode.NotLeaderOrFollower : ErrorCode.UnknownTopicOrPartition;

    /// <summary>The same for a client that wants to do something with the topic. If it may not, the answer does not depend on whether the topic exists.</summary>
    /// <param name="operation"><see cref="AclOperation.ClusterAction"/> for another broker, which needs it on the cluster.</param>
    public ErrorCode FindFor(RequestContext context, AclOperation operation, bool byId, Guid topicId, string topic, int index, out Partition? partition)
    {
        var error = Find(byId, topicId, topic, index, out partition);
        var name = partition?.Topic ?? (byId ? Metadata.Image.TopicOrNull(topicId)?.Name : topic);
        // Nobody has rights to a topic whose id means nothing.
        if (operation == AclOperation.ClusterAction ? context.IsAllowed(operation, Resource.Cluster) : name is null || context.IsAllowed(operation, Resource.Topic(name)))
        {
            return error;
        }

        partition = null;
        return ErrorCode.TopicAuthorizationFailed;
    }
}
