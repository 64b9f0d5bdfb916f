using FlyMQ.Broker.Apis.Topics;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Broker.Topics;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Replication.Local;
using MetadataResponseTopic = FlyMQ.Protocol.Messages.Cluster.MetadataResponse.MetadataResponseTopic;

namespace FlyMQ.Broker.Apis.Cluster;

/// <summary>
/// Handles Metadata: lists the brokers and describes topics. The brokers' addresses belong to the listener that the client has connected to. The client names a topic by name or by id (KIP-516).
/// A missing topic is created if that is allowed. The answer then waits until its partitions have leaders.
/// </summary>
internal sealed class MetadataHandler(IMetadataQuorum metadata, NamedLeaders leaders, ITopicCreation creation, Func<bool> autoCreate)
    : IApiHandler<MetadataRequest, MetadataResponse>
{
    /// <summary>A request may spend this long creating topics. The client asks again for the topics that are still missing.</summary>
    private static readonly TimeSpan MaxCreationTime = TimeSpan.FromSeconds(5);

    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Of(
        (AclOperation.Describe, AclResourceType.Topic), (AclOperation.Create, AclResourceType.Topic), (AclOperation.Create, AclResourceType.Cluster),
        (AclOperation.Describe, AclResourceType.Cluster));

    public async ValueTask<MetadataResponse> HandleAsync(MetadataRequest request, RequestContext context)
    {
        // If an entry of the request gives a topic id, the name in that entry is ignored. Two entries with the same id are one topic.
        var asked = request.Topics?.DistinctBy(t => (t.TopicId == Guid.Empty ? t.Name : null, t.TopicId), AskedTopicComparer.Instance).ToList();
        // Null means all topics. Version 0 cannot send null, and sends an empty list instead.
        asked = context.Version == 0 && asked is [] ? null : asked;
        List<string> names = asked is null ? [] : [.. asked.Where(t => t.TopicId == Guid.Empty).Select(t => t.Name).OfType<string>()];
        var refused = names.Where(name => !context.IsAllowed(AclOperation.Describe, Resource.Topic(name))).ToDictionary(name => name, _ => ErrorCode.TopicAuthorizationFailed, StringComparer.Ordinal);
        if (request.AllowAutoTopicCreation && autoCreate())
        {
            await CreateAsync(names.FindAll(name => !refused.ContainsKey(name)), refused, context).ConfigureAwait(false);
        }

        return Answer(request, asked, refused, context);
    }

    /// <param name="asked">Null for all topics.</param>
    private MetadataResponse Answer(MetadataRequest request, List<MetadataRequest.MetadataRequestTopic>? asked, Dictionary<string, ErrorCode> refused, RequestContext context)
    {
        var image = metadata.Image;
        int OperationsOn(string topic) => request.IncludeTopicAuthorizedOperations ? context.IsAllowedWithoutAudit(AclOperation.Describe, Resource.Topic(topic)).Operations : Access.NotAsked;
        return new MetadataResponse
        {
            ClusterId = image.ClusterIdText,
            ControllerId = NamedLeaders.ControllerOf(image, metadata.LeaderId),
            Brokers =
            [
                .. from broker in image.Brokers.Values
                   where !broker.Fenced
                   let endpoint = broker.EndpointOf(context.Client.Listener)
                   where endpoint is not null
                   select new MetadataResponse.MetadataResponseBroker { NodeId = broker.Id, Host = endpoint.Host, Port = endpoint.Port, Rack = broker.Rack },
            ],
            ClusterAuthorizedOperations = context.ClusterOperationsIf(request.IncludeClusterAuthorizedOperations),
            Topics = asked is null
                ? [.. SortedTopics.Of(image).Where(t => context.IsAllowedWithoutAudit(AclOperation.Describe, Resource.Topic(t.Name))).Select(t => Describe(image, t, OperationsOn(t.Name), request.IncludeOriginIds))]
                : [.. asked.Select(t => t.TopicId == Guid.Empty ? Find(image, t.Name, OperationsOn, refused) : Find(image, t.TopicId, OperationsOn, context))],
        };
    }

    private async ValueTask CreateAsync(List<string> names, Dictionary<string, ErrorCode> refused, RequestContext context)
    {
        var missing = MissingOf(names);
        // If a request names too many new topics, none of them is created.
        var tooMany = missing.Count > CreateTopicsHandler.MaxPartitions;
        var began = context.Clock.GetTimestamp();
        foreach (var name in names)
        {
            // EnsureAsync is also called for existing topics. Another client may have just created one, and its partitions may not be ready.
            var isNew = missing.Contains(name);
            var error = isNew && !context.IsAllowedWithoutAudit(AclOperation.Create, Resource.Cluster) && !context.IsAllowed(AclOperation.Create, Resource.Topic(name)) ? ErrorCode.TopicAuthorizationFailed
                : tooMany && isNew ? ErrorCode.PolicyViolation
                : context.Clock.GetElapsedTime(began) > MaxCreationTime ? ErrorCode.LeaderNotAvailable
                : isNew && creation.NewPartitionsOf(name) is > 0 and var partitions && !context.Quotas.MayAutoCreate(context, partitions) ? ErrorCode.LeaderNotAvailable
                : await creation.EnsureAsync(name, context.Origin, context.Aborted).ConfigureAwait(false);
            if (error != ErrorCode.None)
            {
                refused[name] = error;
            }
        }
    }

    private HashSet<string> MissingOf(List<string> names)
    {
        var image = metadata.Image;
        return names.Where(name => image.TopicOrNull(name) is null).ToHashSet(StringComparer.Ordinal);
    }

    // A client without the right to describe the topic learns that the id exists, but not the topic's name.
    private MetadataResponseTopic Find(ClusterImage image, Guid id, Func<string, int> operationsOn, RequestContext context) =>
        image.TopicOrNull(id) is not { } topic ? new MetadataResponseTopic { ErrorCode = ErrorCode.UnknownTopicId, TopicId = id, Name = null }
        : context.IsAllowed(AclOperation.Describe, Resource.Topic(topic.Name)) ? Describe(image, topic, operationsOn(topic.Name))
        : new MetadataResponseTopic { ErrorCode = ErrorCode.TopicAuthorizationFailed, TopicId = id, Name = null };

    private MetadataResponseTopic Find(ClusterImage image, string? name, Func<string, int> operationsOn, Dictionary<string, ErrorCode> refused)
    {
        if (name is null)
        {
            return new MetadataResponseTopic { ErrorCode = ErrorCode.InvalidRequest, Name = null };
        }

        var error = refused.GetValueOrDefault(name, ErrorCode.UnknownTopicOrPartition);
        if (error == ErrorCode.TopicAuthorizationFailed)
        {
            return new MetadataResponseTopic { Name = name, ErrorCode = error };
        }

        return image.TopicOrNull(name) is { } topic
            ? Describe(image, topic, operationsOn(name))
            : new MetadataResponseTopic { Name = name, ErrorCode = TopicNames.IsValid(name) ? error : ErrorCode.InvalidTopicException, TopicAuthorizedOperations = operationsOn(name) };
    }

    private MetadataResponseTopic Describe(ClusterImage image, TopicImage topic, int operations, bool withOrigins = false) => new()
    {
        Name = topic.Name,
        TopicId = topic.Id,
        IsInternal = topic.IsInternal,
        TopicAuthorizedOperations = operations,
        OriginIds = withOrigins ? [.. topic.OriginIds] : [],
        Partitions =
        [
            .. leaders.PartitionsOf(topic).Select((partition, index) => new MetadataResponse.MetadataResponsePartition
            {
                PartitionIndex = index,
                LeaderId = partition.Leader,
                LeaderEpoch = partition.LeaderEpoch.Value,
                ErrorCode = partition.HasLeader ? ErrorCode.None : ErrorCode.LeaderNotAvailable,
                ReplicaNodes = [.. partition.Replicas],
                IsrNodes = [.. partition.Isr],
                OfflineReplicas = [.. partition.Replicas.Where(r => image.BrokerOrNull(r) is not { Fenced: false })],
            }),
        ],
    };
}
