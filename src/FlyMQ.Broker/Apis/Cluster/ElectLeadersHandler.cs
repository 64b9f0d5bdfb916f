using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Commands;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Records;
using FlyMQ.Replication.Local;
using PartitionResult = FlyMQ.Protocol.Messages.Cluster.ElectLeadersResponse.PartitionResult;

namespace FlyMQ.Broker.Apis.Cluster;

/// <summary>
/// Handles ElectLeaders (KIP-460). Election type 0 chooses the preferred replica, and type 1 any live replica. A request without a partition list applies to all partitions.
/// Only elections that change a leader are written to the metadata log.
/// </summary>
internal sealed class ElectLeadersHandler(IMetadataQuorum metadata, ILocalPartitions local, Func<Guid> newId) : IApiHandler<ElectLeadersRequest, ElectLeadersResponse>
{
    private const sbyte UncleanElection = 1;

    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Of((AclOperation.Alter, AclResourceType.Cluster));

    public async ValueTask<ElectLeadersResponse> HandleAsync(ElectLeadersRequest request, RequestContext context)
    {
        if (!context.IsAllowed(AclOperation.Alter, Resource.Cluster))
        {
            return Denied(request);
        }

        if (request.ElectionType is not (0 or UncleanElection))
        {
            return new ElectLeadersResponse { ErrorCode = ErrorCode.InvalidRequest };
        }

        var image = metadata.Image;
        var unclean = request.ElectionType == UncleanElection;
        var all = request.TopicPartitions is null;
        var results = new Dictionary<string, Dictionary<int, PartitionResult>>(StringComparer.Ordinal);
        var wanted = new List<(TopicIdPartition Id, PartitionResult Result)>();
        foreach (var (name, index) in request.TopicPartitions?.SelectMany(t => t.Partitions.Select(p => (t.Topic, p))) ?? AllOf(image))
        {
            var topic = image.TopicOrNull(name);
            var error = ElectLeaders.Judge(image, topic?.PartitionOrNull(index), unclean);
            var result = new PartitionResult { PartitionId = index, ErrorCode = error };
            if ((all && error == ErrorCode.ElectionNotNeeded) || !OfTopic(results, name).TryAdd(index, result))
            {
                continue;
            }

            if (error == ErrorCode.None)
            {
                wanted.Add((new TopicIdPartition(topic!.Id, index), result));
            }
        }

        if (wanted.Count > 0)
        {
            using var deadline = new RequestDeadline(context, request.TimeoutMs);
            try
            {
                await ElectAsync(wanted, unclean, deadline.Token).ConfigureAwait(false);
            }
            catch (OperationCanceledException) when (deadline.IsOver)
            {
                return new ElectLeadersResponse { ErrorCode = ErrorCode.RequestTimedOut };
            }
        }

        return new ElectLeadersResponse
        {
            ReplicaElectionResults = [.. results.Select(t => new ElectLeadersResponse.ReplicaElectionResult { Topic = t.Key, PartitionResult = [.. t.Value.Values] })],
        };
    }

    // As in Kafka, the error is repeated for every partition.
    private static ElectLeadersResponse Denied(ElectLeadersRequest request) => new()
    {
        ErrorCode = ErrorCode.ClusterAuthorizationFailed,
        ReplicaElectionResults =
        [
            .. (request.TopicPartitions ?? []).Select(t => new ElectLeadersResponse.ReplicaElectionResult
            {
                Topic = t.Topic, PartitionResult = t.Partitions.ConvertAll(p => new PartitionResult { PartitionId = p, ErrorCode = ErrorCode.ClusterAuthorizationFailed }),
            }),
        ],
    };

    private async ValueTask ElectAsync(List<(TopicIdPartition Id, PartitionResult Result)> wanted, bool unclean, CancellationToken cancellation)
    {
        var outcome = await metadata.ProposeAsync(new ElectLeaders(newId(), unclean, [.. wanted.Select(w => w.Id)]), cancellation).ConfigureAwait(false);
        for (var i = 0; i < wanted.Count; i++)
        {
            (wanted[i].Result.ErrorCode, wanted[i].Result.ErrorMessage) = outcome.OutcomeOf(i);
        }

        await local.WaitForAsync(metadata.Image.Version, cancellation).ConfigureAwait(false);
    }

    private static IEnumerable<(string Topic, int Partition)> AllOf(ClusterImage image) =>
        image.Topics.Values.SelectMany(t => Enumerable.Range(0, t.Partitions.Length).Select(index => (t.Name, index)));

    private static Dictionary<int, PartitionResult> OfTopic(Dictionary<string, Dictionary<int, PartitionResult>> results, string topic)
    {
        if (!results.TryGetValue(topic, out var ofTopic))
        {
            results[topic] = ofTopic = new Dictionary<int, PartitionResult>(SeededComparer<int>.Instance);
        }

        return ofTopic;
    }
}
