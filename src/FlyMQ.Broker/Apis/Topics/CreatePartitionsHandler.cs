using System.Collections.Immutable;
using FlyMQ.Broker.Auditing;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Broker.Requests.Quotas;
using FlyMQ.Broker.Topics;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Commands;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Topics;
using FlyMQ.Replication.Local;
using FlyMQ.Security.Audit;
using CreatePartitionsTopic = FlyMQ.Protocol.Messages.Topics.CreatePartitionsRequest.CreatePartitionsTopic;
using TopicResult = FlyMQ.Protocol.Messages.Topics.CreatePartitionsResponse.CreatePartitionsTopicResult;

namespace FlyMQ.Broker.Apis.Topics;

/// <summary>
/// Handles CreatePartitions (KIP-195). Each topic succeeds or fails on its own. The broker chooses the replicas unless the client names them.
/// With <c>validate_only</c> nothing is created.
/// </summary>
internal sealed class CreatePartitionsHandler(IMetadataQuorum metadata, AuditedChanges changes, ILocalPartitions local, Func<Guid> newId) : IApiHandler<CreatePartitionsRequest, CreatePartitionsResponse>
{
    private const short QuotaErrorSince = 3;

    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Of((AclOperation.Alter, AclResourceType.Topic));

    public async ValueTask<CreatePartitionsResponse> HandleAsync(CreatePartitionsRequest request, RequestContext context)
    {
        var image = metadata.Image;
        var response = new CreatePartitionsResponse();
        var wanted = new List<(NewPartitions Partitions, TopicResult Result)>();
        var twice = request.Topics.GroupBy(t => t.Name, StringComparer.Ordinal).Where(g => g.Count() > 1).Select(g => g.Key).ToHashSet(StringComparer.Ordinal);
        var added = 0L;
        foreach (var asked in request.Topics.DistinctBy(t => t.Name))
        {
            var (partitions, error, message) = twice.Contains(asked.Name)
                ? (null, ErrorCode.InvalidRequest, "The topic is named twice in one request.")
                : !context.IsAllowed(AclOperation.Alter, Resource.Topic(asked.Name)) ? (null, ErrorCode.TopicAuthorizationFailed, null)
                : Plan(image, asked, CreateTopicsHandler.MaxPartitions - added);
            if (partitions is not null && !request.ValidateOnly && !context.Quotas.TryChargePartitions(context, partitions.Assignments.Length, context.Version >= QuotaErrorSince))
            {
                (partitions, error, message) = (null, ErrorCode.ThrottlingQuotaExceeded, ClientQuotas.Exceeded);
            }

            var result = new TopicResult { Name = asked.Name, ErrorCode = error, ErrorMessage = message };
            response.Results.Add(result);
            if (partitions is not null)
            {
                added += partitions.Assignments.Length;
                wanted.Add((partitions, result));
            }
        }

        if (wanted.Count == 0 || request.ValidateOnly)
        {
            return response;
        }

        using var deadline = new RequestDeadline(context, request.TimeoutMs);
        try
        {
            await AddAsync(wanted, context.Origin, deadline.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (deadline.IsOver)
        {
            Answer(wanted.Where(w => w.Result.ErrorCode == ErrorCode.None), ErrorCode.RequestTimedOut, "The partitions are not ready yet; their creation goes on.");
        }

        return response;
    }

    private async ValueTask AddAsync(List<(NewPartitions Partitions, TopicResult Result)> wanted, AuditOrigin by, CancellationToken cancellation)
    {
        if (local.RefusalOf(wanted.Sum(w => w.Partitions.Assignments.Length), metadata.Limits) is var (error, message))
        {
            Answer(wanted, error, message);
            return;
        }

        var events = wanted.Select(w => TopicAuditEvents.Grown(w.Result.Name, w.Partitions.ExpectedCount, w.Partitions.ExpectedCount + w.Partitions.Assignments.Length, by));
        var outcome = await changes.ProposeAsync(new CreatePartitions(newId(), [.. wanted.Select(w => w.Partitions)]), [.. events], cancellation).ConfigureAwait(false);
        for (var i = 0; i < wanted.Count; i++)
        {
            (wanted[i].Result.ErrorCode, wanted[i].Result.ErrorMessage) = outcome.OutcomeOf(i);
        }

        var version = metadata.Image.Version;
        foreach (var (partitions, result) in wanted.Where(w => w.Result.ErrorCode == ErrorCode.None))
        {
            if (await local.WaitForAsync(version, partitions.TopicId, cancellation).ConfigureAwait(false) is { } failure)
            {
                // The new partitions stay in the metadata, and the node keeps trying to create their logs.
                (result.ErrorCode, result.ErrorMessage) = (ErrorCode.KafkaStorageError, $"The topic has its new partitions, but not all can be used yet: {failure}");
            }
        }
    }

    private static void Answer(IEnumerable<(NewPartitions Partitions, TopicResult Result)> topics, ErrorCode error, string message)
    {
        foreach (var (_, result) in topics)
        {
            (result.ErrorCode, result.ErrorMessage) = (error, message);
        }
    }

    private static (NewPartitions? Partitions, ErrorCode Error, string? Message) Plan(ClusterImage image, CreatePartitionsTopic asked, long left)
    {
        if (image.TopicOrNull(asked.Name) is not { } topic)
        {
            return (null, ErrorCode.UnknownTopicOrPartition, "This server does not host this topic-partition.");
        }

        if (topic.IsInternal)
        {
            return (null, ErrorCode.InvalidPartitions, $"{asked.Name} cannot have more partitions: the partition count decides where each group is stored. If it changed, groups would not find their committed offsets.");
        }

        if (CreatePartitions.RefusalOfMirrored(topic) is { } mirrored)
        {
            return (null, ErrorCode.PolicyViolation, mirrored);
        }

        var before = topic.Partitions.Length;
        if (asked.Count <= before)
        {
            return (null, ErrorCode.InvalidPartitions, asked.Count == before
                ? $"Topic already has {before} partition(s)."
                : $"The topic {asked.Name} currently has {before} partition(s); {asked.Count} would not be an increase.");
        }

        var added = asked.Count - before;
        if (added > left)
        {
            return (null, ErrorCode.PolicyViolation, $"Cannot add {added} partitions to {asked.Name}: one request may add at most {CreateTopicsHandler.MaxPartitions} to all its topics together.");
        }

        var replicationFactor = topic.Partitions[0].Target.Length;
        if (asked.Assignments is not { } told)
        {
            return ReplicaPlacement.Place(image, image.PartitionCount, added, replicationFactor) is { } placed
                ? (new NewPartitions(topic.Id, before, placed), ErrorCode.None, null)
                : (null, ErrorCode.InvalidReplicationFactor, $"There are fewer brokers than the topic's {replicationFactor} replicas.{Cordons.Notice(image)}");
        }

        if (told.Count != added)
        {
            return (null, ErrorCode.InvalidReplicaAssignment, $"Attempted to add {added} additional partition(s), but only {told.Count} assignment(s) were specified.");
        }

        foreach (var replicas in told.Select(t => t.BrokerIds))
        {
            if (replicas.Count != replicationFactor || replicas.Distinct().Count() != replicas.Count)
            {
                return (null, ErrorCode.InvalidReplicaAssignment, $"Each partition needs {replicationFactor} distinct replica(s), but the request assigns the brokers {string.Join(", ", replicas)}.");
            }

            if (replicas.FindIndex(b => image.BrokerOrNull(b) is null) is >= 0 and var at)
            {
                return (null, ErrorCode.InvalidReplicaAssignment, $"Broker {replicas[at]} is not registered.");
            }

            if (Cordons.Refusal(image, replicas) is var (error, message))
            {
                return (null, error, message);
            }
        }

        return (new NewPartitions(topic.Id, before, [.. told.Select(t => t.BrokerIds.ToImmutableArray())]), ErrorCode.None, null);
    }
}
