using System.Collections.Immutable;
using FlyMQ.Broker.Auditing;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Commands;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Records;
using FlyMQ.Security.Audit;
using PartitionResult = FlyMQ.Protocol.Messages.Cluster.AlterPartitionReassignmentsResponse.ReassignablePartitionResponse;

namespace FlyMQ.Broker.Apis.Cluster;

/// <summary>
/// Handles AlterPartitionReassignments (KIP-455, KIP-860): begins or cancels moves. The answer does not wait for
/// records to be copied.
/// </summary>
internal sealed class AlterPartitionReassignmentsHandler(
    IMetadataQuorum metadata,
    AuditedChanges changes,
    Func<Guid> newId
) : IApiHandler<AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse>
{
    /// <summary>Each has an audit event, and those of one command need room in the trail together.</summary>
    private const int PartitionsOfCommand = 500;

    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Of((AclOperation.Alter, AclResourceType.Cluster));

    public async ValueTask<AlterPartitionReassignmentsResponse> HandleAsync(
        AlterPartitionReassignmentsRequest request,
        RequestContext context
    )
    {
        if (!context.IsAllowed(AclOperation.Alter, Resource.Cluster))
        {
            return Refused(request, ErrorCode.ClusterAuthorizationFailed);
        }

        var image = metadata.Image;
        var response = AnswerOf(request, ErrorCode.RequestTimedOut);
        using var deadline = new RequestDeadline(context, request.TimeoutMs);
        try
        {
            foreach (var piece in Judge(request, response, image, context.Origin).Chunk(PartitionsOfCommand))
            {
                await ProposeAsync(piece, request.AllowReplicationFactorChange, deadline.Token).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException) when (deadline.IsOver)
        {
            // The partitions without an outcome keep REQUEST_TIMED_OUT.
        }

        return response;
    }

    /// <summary>Writes refusals into the response, and returns the other partitions.</summary>
    private static List<Accepted> Judge(
        AlterPartitionReassignmentsRequest request,
        AlterPartitionReassignmentsResponse response,
        ClusterImage image,
        AuditOrigin by
    )
    {
        List<Accepted> accepted = [];
        HashSet<TopicIdPartition> seen = [];
        foreach (var (named, results) in request.Topics.Zip(response.Responses))
        {
            var topic = image.TopicOrNull(named.Name);
            foreach (var (asked, result) in named.Partitions.Zip(results.Partitions))
            {
                if (topic?.PartitionOrNull(asked.PartitionIndex) is not { } partition)
                {
                    result.ErrorCode = ErrorCode.UnknownTopicOrPartition;
                    continue;
                }

                var id = new TopicIdPartition(topic.Id, asked.PartitionIndex);
                // One replica more than there are brokers is enough for a refusal, and keeps its message short.
                var target = asked.Replicas?.Take(image.Brokers.Count + 1).ToImmutableArray();
                var refusal = seen.Add(id)
                    ? ReassignPartitions.Refusal(image, partition, target, request.AllowReplicationFactorChange)
                        ?? Cordons.Refusal(image, target?.Except(partition.Replicas) ?? [])
                    : (ErrorCode.InvalidRequest, "Duplicate partition.");
                if (refusal is { } refused)
                {
                    (result.ErrorCode, result.ErrorMessage) = refused;
                    continue;
                }

                var move = new Reassignment(id, target);
                accepted.Add(new Accepted(move, TopicAuditEvents.Reassigned(topic, move, by), result));
            }
        }

        return accepted;
    }

    // The Java client looks for the partitions even when the whole request is refused.
    private static AlterPartitionReassignmentsResponse Refused(
        AlterPartitionReassignmentsRequest request,
        ErrorCode error
    )
    {
        var response = AnswerOf(request, error);
        response.ErrorCode = error;
        return response;
    }

    private static AlterPartitionReassignmentsResponse AnswerOf(
        AlterPartitionReassignmentsRequest request,
        ErrorCode ofEach
    ) =>
        new()
        {
            AllowReplicationFactorChange = request.AllowReplicationFactorChange,
            Responses = request.Topics.ConvertAll(
                topic => new AlterPartitionReassignmentsResponse.ReassignableTopicResponse
                {
                    Name = topic.Name,
                    Partitions = topic.Partitions.ConvertAll(p => new PartitionResult
                    {
                        PartitionIndex = p.PartitionIndex,
                        ErrorCode = ofEach,
                    }),
                }
            ),
        };

    private async ValueTask ProposeAsync(Accepted[] piece, bool allowsOtherFactor, CancellationToken cancellation)
    {
        var command = new ReassignPartitions(newId(), allowsOtherFactor, [.. piece.Select(one => one.Move)]);
        var outcome = await changes
            .ProposeAsync(command, [.. piece.Select(one => one.Event)], cancellation)
            .ConfigureAwait(false);
        foreach (var (i, one) in piece.Index())
        {
            (one.Result.ErrorCode, one.Result.ErrorMessage) = outcome.OutcomeOf(i);
        }
    }

    private sealed record Accepted(Reassignment Move, AuditEvent Event, PartitionResult Result);
}
