using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Broker.Topics;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Data;
using PartitionResponse = FlyMQ.Protocol.Messages.Data.DescribeProducersResponse.PartitionResponse;

namespace FlyMQ.Broker.Apis.Data;

/// <summary>Handles DescribeProducers (KIP-664): lists the idempotent producers of each partition.</summary>
internal sealed class DescribeProducersHandler(PartitionSet partitions, IMetadataQuorum? metadata = null) : IApiHandler<DescribeProducersRequest, DescribeProducersResponse>
{
    /// <summary>An answer is full when it lists this many producers. Further partitions with producers get REQUEST_TIMED_OUT, and the client can ask for them again.</summary>
    public const int MaxProducers = 50_000;

    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Of((AclOperation.Read, AclResourceType.Topic));

    public ValueTask<DescribeProducersResponse> HandleAsync(DescribeProducersRequest request, RequestContext context)
    {
        var response = new DescribeProducersResponse();
        var described = 0;
        foreach (var topic in request.Topics.DistinctBy(t => t.Name))
        {
            var mayRead = context.IsAllowed(AclOperation.Read, Resource.Topic(topic.Name));
            List<PartitionResponse> answers = [];
            foreach (var index in topic.PartitionIndexes.Distinct(SeededComparer<int>.Instance))
            {
                answers.Add(mayRead ? Answer(topic.Name, index, hasRoom: described < MaxProducers) : new PartitionResponse { PartitionIndex = index, ErrorCode = ErrorCode.TopicAuthorizationFailed });
                described += answers[^1].ActiveProducers.Count;
            }

            response.Topics.Add(new DescribeProducersResponse.TopicResponse { Name = topic.Name, Partitions = answers });
        }

        return ValueTask.FromResult(response);
    }

    private PartitionResponse Answer(string topic, int index, bool hasRoom)
    {
        if (partitions.Find(topic, index) is not { } partition)
        {
            return new PartitionResponse { PartitionIndex = index, ErrorCode = PartitionLookup.ErrorOfMissing(metadata, topic, index) };
        }

        if (!partition.View.IsLeader)
        {
            return new PartitionResponse { PartitionIndex = index, ErrorCode = ErrorCode.NotLeaderOrFollower };
        }

        if (!hasRoom && partition.ActiveProducers > 0)
        {
            return new PartitionResponse { PartitionIndex = index, ErrorCode = ErrorCode.RequestTimedOut, ErrorMessage = "The answer is full. Ask for fewer partitions at a time." };
        }

        return new PartitionResponse
        {
            PartitionIndex = index,
            ActiveProducers =
            [
                .. partition.Producers().Select(p => new DescribeProducersResponse.ProducerState
                {
                    ProducerId = p.ProducerId,
                    ProducerEpoch = p.ProducerEpoch,
                    LastSequence = p.LastSequence,
                    LastTimestamp = p.LastTimestampMs,
                    CoordinatorEpoch = p.CoordinatorEpoch,
                    CurrentTxnStartOffset = p.CurrentTransactionStartOffset.Value,
                }),
            ],
        };
    }
}
