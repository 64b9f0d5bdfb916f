using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Cluster;
using static FlyMQ.Protocol.Messages.Cluster.ListPartitionReassignmentsResponse;

namespace FlyMQ.Broker.Apis.Cluster;

/// <summary>Handles ListPartitionReassignments (KIP-455). Partitions that are unknown or stay are left out.</summary>
internal sealed class ListPartitionReassignmentsHandler(IMetadataQuorum metadata)
    : IApiHandler<ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse>
{
    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Of((AclOperation.Describe, AclResourceType.Cluster));

    public ValueTask<ListPartitionReassignmentsResponse> HandleAsync(
        ListPartitionReassignmentsRequest request,
        RequestContext context
    ) =>
        ValueTask.FromResult(
            context.IsAllowed(AclOperation.Describe, Resource.Cluster)
                ? new ListPartitionReassignmentsResponse { Topics = [.. MovesIn(metadata.Image, request)] }
                : new ListPartitionReassignmentsResponse { ErrorCode = ErrorCode.ClusterAuthorizationFailed }
        );

    private static IEnumerable<OngoingTopicReassignment> MovesIn(
        ClusterImage image,
        ListPartitionReassignmentsRequest request
    )
    {
        var asked = request.Topics?.Select(t =>
            (Topic: image.TopicOrNull(t.Name), Indexes: t.PartitionIndexes.AsEnumerable())
        )
            ?? image.Topics.Values.Select(t =>
                (Topic: (TopicImage?)t, Indexes: Enumerable.Range(0, t.Partitions.Length))
            );
        return from one in asked
            from index in one.Indexes.Where(i => one.Topic?.PartitionOrNull(i) is { IsMoving: true })
            group index by one.Topic! into moving
            select new OngoingTopicReassignment
            {
                Name = moving.Key.Name,
                Partitions = [.. moving.Distinct().Select(index => Describe(index, moving.Key.Partitions[index]))],
            };
    }

    private static OngoingPartitionReassignment Describe(int index, PartitionImage partition) =>
        new()
        {
            PartitionIndex = index,
            Replicas = [.. partition.Replicas],
            AddingReplicas = [.. partition.Adding],
            RemovingReplicas = [.. partition.Removing],
        };
}
