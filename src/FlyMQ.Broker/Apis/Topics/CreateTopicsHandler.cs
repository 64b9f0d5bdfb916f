using System.Collections.Immutable;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Broker.Requests.Quotas;
using FlyMQ.Broker.Topics;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Configs;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Topics;
using FlyMQ.Security.Audit;
using CreatableTopic = FlyMQ.Protocol.Messages.Topics.CreateTopicsRequest.CreatableTopic;
using CreatableTopicResult = FlyMQ.Protocol.Messages.Topics.CreateTopicsResponse.CreatableTopicResult;

namespace FlyMQ.Broker.Apis.Topics;

/// <summary>
/// Handles CreateTopics. Each topic succeeds or fails on its own. A partition count or replication factor of −1 means the broker's default (KIP-464).
/// With <c>validate_only</c> nothing is created (KIP-4). The answer is sent once this node has created the topics' logs, or when the request times out.
/// The answer includes each topic's configuration if the client has the DescribeConfigs permission (KIP-525).
/// </summary>
internal sealed class CreateTopicsHandler(
    IMetadataQuorum metadata, TopicProposals proposals, ConfigResolver configs, TopicDefaults defaults, WorkLimits limits, Func<Guid> newId)
    : IApiHandler<CreateTopicsRequest, CreateTopicsResponse>
{
    internal const int MaxPartitions = 10_000;

    /// <summary>This node's settings name a bucket, so topics can be tiered.</summary>
    public bool HasBucket { get; init; }

    private const short QuotaErrorSince = 6;

    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Of(
        (AclOperation.Create, AclResourceType.Cluster), (AclOperation.Create, AclResourceType.Topic), (AclOperation.DescribeConfigs, AclResourceType.Topic));

    public async ValueTask<CreateTopicsResponse> HandleAsync(CreateTopicsRequest request, RequestContext context)
    {
        // As in Kafka, one request can create only a limited number of partitions. A huge number could use up all memory.
        var requested = request.Topics.Sum(t => Math.Max(t.NumPartitions == -1 ? defaults.NumPartitions : (long)t.NumPartitions, t.Assignments.Count));
        if (requested > MaxPartitions)
        {
            return new CreateTopicsResponse
            {
                Topics =
                [
                    .. request.Topics.DistinctBy(t => t.Name).Select(t => Refused(
                        t.Name, ErrorCode.PolicyViolation, $"{requested} partitions in one request; accepted: at most {MaxPartitions}.")),
                ],
            };
        }

        var image = metadata.Image;
        var duplicates = request.Topics.GroupBy(t => t.Name, StringComparer.Ordinal).Where(g => g.Count() > 1).Select(g => g.Key).ToHashSet(StringComparer.Ordinal);
        var results = new Dictionary<string, CreatableTopicResult>(StringComparer.Ordinal);
        var wanted = new List<NewTopic>();
        // Each topic's configuration takes kilobytes in the answer. To save memory, the default configuration is built once and reused.
        List<CreateTopicsResponse.CreatableTopicConfigs>? defaultConfigs = null;
        List<CreateTopicsResponse.CreatableTopicConfigs> ConfigsOf(NewTopic topic) => topic.Configs.IsEmpty ? defaultConfigs ??= Describe(image, topic) : Describe(image, topic);
        var (text, placed) = (0L, image.PartitionCount);
        var mayCreateAll = context.IsAllowedWithoutAudit(AclOperation.Create, Resource.Cluster);
        foreach (var topic in request.Topics)
        {
            if (duplicates.Contains(topic.Name))
            {
                results[topic.Name] = Refused(topic.Name, ErrorCode.InvalidRequest, "The topic is named twice in one request.");
                continue;
            }

            if (!mayCreateAll && !context.IsAllowed(AclOperation.Create, Resource.Topic(topic.Name)))
            {
                results[topic.Name] = Refused(topic.Name, ErrorCode.TopicAuthorizationFailed, "Authorization failed.");
                continue;
            }

            var (planned, refusal) = Plan(image, topic, placed);
            if (planned is not null && !request.ValidateOnly && !context.Quotas.TryChargePartitions(context, planned.Assignments.Length, knowsError: context.Version >= QuotaErrorSince))
            {
                (planned, refusal) = (null, Refused(topic.Name, ErrorCode.ThrottlingQuotaExceeded, ClientQuotas.Exceeded));
            }

            var result = results[topic.Name] = refusal
                ?? (!context.IsAllowedWithoutAudit(AclOperation.DescribeConfigs, Resource.Topic(topic.Name)) ? AcceptedWithoutConfigs(planned!, ErrorCode.TopicAuthorizationFailed)
                    : text > limits.AnswerTextLength ? AcceptedWithoutConfigs(planned!, ErrorCode.InvalidRequest)
                    : Accepted(planned!, ConfigsOf(planned!)));
            text += result.Configs?.Sum(config => (long)config.Name.Length + (config.Value?.Length ?? 0)) ?? 0;
            if (planned is not null)
            {
                wanted.Add(planned);
                placed += planned.Assignments.Length;
            }
        }

        if (wanted.Count > 0 && !request.ValidateOnly)
        {
            using var deadline = new RequestDeadline(context, request.TimeoutMs);
            await CreateAsync(wanted, results, context.Origin, deadline).ConfigureAwait(false);
        }

        return new CreateTopicsResponse { Topics = [.. results.Values] };
    }

    private async ValueTask CreateAsync(List<NewTopic> wanted, Dictionary<string, CreatableTopicResult> results, AuditOrigin by, RequestDeadline deadline)
    {
        IReadOnlyList<(ErrorCode Error, string? Message)> outcomes;
        try
        {
            outcomes = await proposals.CreateAsync(wanted, by, deadline.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (deadline.IsOver)
        {
            outcomes = [.. wanted.Select(_ => (ErrorCode.RequestTimedOut, (string?)"The topic is not ready yet; its creation goes on."))];
        }

        foreach (var (topic, (error, message)) in wanted.Zip(outcomes))
        {
            if (error != ErrorCode.None)
            {
                results[topic.Name] = Refused(topic.Name, error, message);
            }
        }
    }

    private (NewTopic? Topic, CreatableTopicResult? Refusal) Plan(ClusterImage image, CreatableTopic topic, int placedBefore)
    {
        (NewTopic?, CreatableTopicResult?) Refuse(ErrorCode error, string message) => (null, Refused(topic.Name, error, message));

        if ((TopicNames.Problem(topic.Name) ?? InternalTopics.ProblemOfName(topic.Name)) is { } problem)
        {
            return Refuse(ErrorCode.InvalidTopicException, problem);
        }

        if (image.TopicOrNull(topic.Name) is not null)
        {
            return Refuse(ErrorCode.TopicAlreadyExists, $"Topic '{topic.Name}' already exists.");
        }

        if (image.CollidingTopic(topic.Name) is { } other)
        {
            return Refuse(ErrorCode.InvalidTopicException, $"Topic '{topic.Name}' collides with existing topic: {other}");
        }

        if (topic.Configs.FirstOrDefault(c => c.Value is null) is { } empty)
        {
            return Refuse(ErrorCode.InvalidConfig, $"Null value not supported for topic configs: {empty.Name}");
        }

        // If the request sets a configuration key more than once, the last value is used, as in Kafka.
        var given = Enumerable.Reverse(topic.Configs).DistinctBy(c => c.Name, StringComparer.Ordinal).Reverse()
            .Select(c => KeyValuePair.Create(c.Name, TopicConfigs.Table.Canonical(c.Name, c.Value!))).ToList();
        if (TopicConfigs.Table.Problem(given) is { } invalid)
        {
            return Refuse(ErrorCode.InvalidConfig, invalid);
        }

        var (assignments, error, message) = Assign(image, topic, placedBefore);
        if (assignments is null)
        {
            return Refuse(error, message);
        }

        var isOffsets = topic.Name == TopicNames.ConsumerOffsets;
        if (isOffsets && InternalTopics.ProblemOfOffsetsPartitions(assignments.Value.Length, defaults) is { } tooMany)
        {
            return Refuse(ErrorCode.InvalidPartitions, tooMany);
        }

        var overrides = (isOffsets ? InternalTopics.OffsetsConfigs(defaults) : ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal))
            .SetItems(given);
        var none = ImmutableSortedDictionary<string, string>.Empty;
        return (InternalTopics.Problem(topic.Name, overrides, before: none, assignments.Value[0].Length)
            ?? TieringConfigs.Problem(configs, image, new TopicImage(Guid.Empty, topic.Name, isOffsets, [], overrides), before: none, HasBucket)) is { } broken
            ? Refuse(ErrorCode.InvalidConfig, broken)
            : (new NewTopic(newId(), topic.Name, isOffsets, assignments.Value, overrides), null);
    }

    private (ImmutableArray<ImmutableArray<int>>? Assignments, ErrorCode Error, string Message) Assign(ClusterImage image, CreatableTopic topic, int placedBefore)
    {
        if (topic.Assignments.Count > 0)
        {
            return ManualAssignment(image, topic);
        }

        var partitions = topic.NumPartitions == -1 ? defaults.NumPartitions : topic.NumPartitions;
        if (partitions <= 0)
        {
            return (null, ErrorCode.InvalidPartitions, $"Number of partitions was set to an invalid non-positive value: {topic.NumPartitions}.");
        }

        var replicas = topic.ReplicationFactor == -1 ? defaults.ReplicationFactor : topic.ReplicationFactor;
        if (replicas <= 0)
        {
            return (null, ErrorCode.InvalidReplicationFactor, $"Replication factor must be larger than 0, or -1 to use the default value: {topic.ReplicationFactor}.");
        }

        return ReplicaPlacement.Place(image, placedBefore, partitions, replicas) is { } placed
            ? (placed, ErrorCode.None, "")
            : (null, ErrorCode.InvalidReplicationFactor,
                $"Unable to replicate the partition {replicas} time(s): only {image.Brokers.Count} broker(s) are registered, and {image.Brokers.Values.Count(b => b.IsActive)} active.{Cordons.Notice(image)}");
    }

    private static (ImmutableArray<ImmutableArray<int>>? Assignments, ErrorCode Error, string Message) ManualAssignment(ClusterImage image, CreatableTopic topic)
    {
        if (topic.NumPartitions != -1 || topic.ReplicationFactor != -1)
        {
            return (null, ErrorCode.InvalidRequest, "A manual partition assignment was specified, so number of partitions and replication factor must be -1.");
        }

        var byIndex = topic.Assignments.OrderBy(a => a.PartitionIndex).ToList();
        if (byIndex.Where((a, i) => a.PartitionIndex != i).Any())
        {
            return (null, ErrorCode.InvalidReplicaAssignment, "partitions should be a consecutive 0-based integer sequence.");
        }

        foreach (var partition in byIndex)
        {
            if (partition.BrokerIds.Count == 0)
            {
                return (null, ErrorCode.InvalidReplicaAssignment, $"Partition {partition.PartitionIndex} has no replicas.");
            }

            if (partition.BrokerIds.Distinct(SeededComparer<int>.Instance).Count() != partition.BrokerIds.Count)
            {
                return (null, ErrorCode.InvalidReplicaAssignment, $"Partition {partition.PartitionIndex} names a broker more than once: {string.Join(", ", partition.BrokerIds)}.");
            }

            if (partition.BrokerIds.FindIndex(b => image.BrokerOrNull(b) is null) is >= 0 and var at)
            {
                return (null, ErrorCode.InvalidReplicaAssignment, $"Broker {partition.BrokerIds[at]} of partition {partition.PartitionIndex} is not registered.");
            }

            if (Cordons.Refusal(image, partition.BrokerIds) is var (error, message))
            {
                return (null, error, message);
            }

            if (partition.BrokerIds.Count != byIndex[0].BrokerIds.Count)
            {
                return (null, ErrorCode.InvalidReplicaAssignment,
                    $"Partition {partition.PartitionIndex} has {partition.BrokerIds.Count} replicas and partition 0 has {byIndex[0].BrokerIds.Count}. All must have the same number.");
            }
        }

        return ([.. byIndex.Select(a => a.BrokerIds.ToImmutableArray())], ErrorCode.None, "");
    }

    /// <param name="why">The reason for omitting the configuration: the client lacks the DescribeConfigs permission, or the answer has reached its size limit.</param>
    private static CreatableTopicResult AcceptedWithoutConfigs(NewTopic topic, ErrorCode why) => new() { Name = topic.Name, TopicId = topic.TopicId, TopicConfigErrorCode = why, Configs = [] };

    private static CreatableTopicResult Accepted(NewTopic topic, List<CreateTopicsResponse.CreatableTopicConfigs> described) =>
        new() { Name = topic.Name, TopicId = topic.TopicId, NumPartitions = topic.Assignments.Length, ReplicationFactor = (short)topic.Assignments[0].Length, Configs = described };

    private List<CreateTopicsResponse.CreatableTopicConfigs> Describe(ClusterImage image, NewTopic topic) =>
    [
        .. configs.DescribeTopic(image, topic.Configs).Select(c => new CreateTopicsResponse.CreatableTopicConfigs
        {
            Name = c.Name, Value = c.Key.Sensitive ? null : c.Value, ConfigSource = (sbyte)c.Source, IsSensitive = c.Key.Sensitive, ReadOnly = c.Key.ReadOnly,
        }),
    ];

    private static CreatableTopicResult Refused(string name, ErrorCode error, string? message) => new()
    {
        Name = name, ErrorCode = error, ErrorMessage = message, TopicConfigErrorCode = ErrorCode.None, Configs = [],
    };
}
