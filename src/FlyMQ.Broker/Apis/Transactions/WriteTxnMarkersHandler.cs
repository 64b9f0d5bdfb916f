using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Broker.Transactions;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Transactions;
using FlyMQ.Records;
using static FlyMQ.Protocol.Messages.Transactions.WriteTxnMarkersResponse;

namespace FlyMQ.Broker.Apis.Transactions;

/// <summary>
/// Handles WriteTxnMarkers, with which an administrator aborts a hanging transaction (KIP-664). The coordinators'
/// own markers travel on the connections between nodes.
/// </summary>
internal sealed class WriteTxnMarkersHandler(LocalMarkers markers, TransactionEvents events)
    : IApiHandler<WriteTxnMarkersRequest, WriteTxnMarkersResponse>
{
    private const sbyte RaisingVersion = 2;

    public RequiredAccess RequiredAccess { get; } =
        RequiredAccess.Of(
            (AclOperation.Alter, AclResourceType.Cluster),
            (AclOperation.ClusterAction, AclResourceType.Cluster)
        );

    public async ValueTask<WriteTxnMarkersResponse> HandleAsync(WriteTxnMarkersRequest request, RequestContext context)
    {
        bool isAllowed = context.IsAllowedWithoutAudit(AclOperation.ClusterAction, Resource.Cluster)
            ? context.IsAllowed(AclOperation.ClusterAction, Resource.Cluster)
            : context.IsAllowed(AclOperation.Alter, Resource.Cluster);
        var response = new WriteTxnMarkersResponse();
        foreach (var asked in request.Markers)
        {
            List<(string Topic, int Partition)> partitions =
            [
                .. asked.Topics.SelectMany(topic => topic.PartitionIndexes, (topic, i) => (topic.Name, i)).Distinct(),
            ];
            var errors =
                !isAllowed ? [.. partitions.Select(_ => ErrorCode.ClusterAuthorizationFailed)]
                : asked is { ProducerId: < 0 } or { ProducerEpoch: < 0 }
                    ? [.. partitions.Select(_ => ErrorCode.InvalidRequest)]
                : await WriteAsync(asked, partitions, context).ConfigureAwait(false);
            var topics = partitions
                .Zip(errors)
                .GroupBy(
                    one => one.First.Topic,
                    one => new WritableTxnMarkerPartitionResult
                    {
                        PartitionIndex = one.First.Partition,
                        ErrorCode = one.Second,
                    },
                    (topic, results) => new WritableTxnMarkerTopicResult { Name = topic, Partitions = [.. results] }
                );
            response.Markers.Add(new WritableTxnMarkerResult { ProducerId = asked.ProducerId, Topics = [.. topics] });
        }

        return response;
    }

    private async Task<ErrorCode[]> WriteAsync(
        WriteTxnMarkersRequest.WritableTxnMarker asked,
        List<(string Topic, int Partition)> partitions,
        RequestContext context
    )
    {
        var marker = new TransactionMarker(
            asked.ProducerId,
            asked.ProducerEpoch,
            asked.TransactionResult,
            asked.CoordinatorEpoch
        )
        {
            RaisesEpoch = asked.TransactionVersion >= RaisingVersion,
        };
        var errors = await markers.WriteAsync(marker, partitions, context.Aborted).ConfigureAwait(false);
        if (errors.Contains(ErrorCode.None))
        {
            events.EndedByHand($"{context.Client.Principal}", marker.ProducerId, marker.Commits ? "commit" : "abort");
        }

        return errors;
    }
}
