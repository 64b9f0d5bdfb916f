using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Broker.Topics;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Topics;
using FlyMQ.Replication.Local;

namespace FlyMQ.Broker.Apis.Cluster;

/// <summary>Handles DescribeTopicPartitions (KIP-966): returns one page of partitions, sorted by topic name. The answer's cursor says where the next page begins.</summary>
internal sealed class DescribeTopicPartitionsHandler(IMetadataQuorum metadata, NamedLeaders leaders)
    : IApiHandler<DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse>
{
    private const int MaxPartitions = 2000;

    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Of((AclOperation.Describe, AclResourceType.Topic));

    public ValueTask<DescribeTopicPartitionsResponse> HandleAsync(DescribeTopicPartitionsRequest request, RequestContext context)
    {
        var image = metadata.Image;
        var denied = new List<string>();
        var names = request.Topics.Count == 0
            ? SortedTopics.NamesFrom(image, request.Cursor?.TopicName).Where(n => context.IsAllowedWithoutAudit(AclOperation.Describe, Resource.Topic(n)))
            : request.Topics.Select(t => t.Name).Distinct().Where(n => request.Cursor is null || string.CompareOrdinal(n, request.Cursor.TopicName) >= 0).Order(StringComparer.Ordinal).Where(MayDescribe);
        var response = new DescribeTopicPartitionsResponse();
        var left = Math.Clamp(request.ResponsePartitionLimit, 1, MaxPartitions);
        foreach (var name in names)
        {
            var first = request.Cursor?.TopicName == name ? Math.Max(0, request.Cursor.PartitionIndex) : 0;
            if (left == 0)
            {
                response.NextCursor = new DescribeTopicPartitionsResponse.Cursor { TopicName = name, PartitionIndex = first };
                break;
            }

            if (image.TopicOrNull(name) is not { } topic)
            {
                response.Topics.Add(new DescribeTopicPartitionsResponse.DescribeTopicPartitionsResponseTopic
                {
                    Name = name,
                    ErrorCode = TopicNames.IsValid(name) ? ErrorCode.UnknownTopicOrPartition : ErrorCode.InvalidTopicException,
                    TopicAuthorizedOperations = context.IsAllowedWithoutAudit(AclOperation.Describe, Resource.Topic(name)).Operations,
                });
                continue;
            }

            var count = Math.Min(left, topic.Partitions.Length - first);
            response.Topics.Add(Describe(image, topic, first, Math.Max(0, count), context.IsAllowedWithoutAudit(AclOperation.Describe, Resource.Topic(name)).Operations));
            left -= Math.Max(0, count);
            if (first + count < topic.Partitions.Length)
            {
                response.NextCursor = new DescribeTopicPartitionsResponse.Cursor { TopicName = name, PartitionIndex = first + count };
                break;
            }
        }

        response.Topics.AddRange(denied.Select(n => new DescribeTopicPartitionsResponse.DescribeTopicPartitionsResponseTopic { Name = n, ErrorCode = ErrorCode.TopicAuthorizationFailed }));
        return ValueTask.FromResult(response);

        bool MayDescribe(string name)
        {
            if (context.IsAllowed(AclOperation.Describe, Resource.Topic(name)))
            {
                return true;
            }

            denied.Add(name);
            return false;
        }
    }

    private DescribeTopicPartitionsResponse.DescribeTopicPartitionsResponseTopic Describe(ClusterImage image, TopicImage topic, int first, int count, int operations) => new()
    {
        Name = topic.Name,
        TopicId = topic.Id,
        IsInternal = topic.IsInternal,
        TopicAuthorizedOperations = operations,
        Partitions =
        [
            .. leaders.PartitionsOf(topic).Select((partition, index) => (Index: index, Partition: partition)).Skip(first).Take(count).Select(p =>
                new DescribeTopicPartitionsResponse.DescribeTopicPartitionsResponsePartition
                {
                    PartitionIndex = p.Index,
                    ErrorCode = p.Partition.HasLeader ? ErrorCode.None : ErrorCode.LeaderNotAvailable,
                    LeaderId = p.Partition.Leader,
                    LeaderEpoch = p.Partition.LeaderEpoch.Value,
                    ReplicaNodes = [.. p.Partition.Replicas],
                    IsrNodes = [.. p.Partition.Isr],
                    EligibleLeaderReplicas = [.. p.Partition.Eligible],
                    LastKnownElr = [],
                    OfflineReplicas = [.. p.Partition.Replicas.Where(r => image.BrokerOrNull(r) is not { Fenced: false })],
                }),
        ],
    };
}
