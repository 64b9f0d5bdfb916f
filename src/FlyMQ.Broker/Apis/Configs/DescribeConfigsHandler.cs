using System.Runtime.InteropServices;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Configs;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Configs;
using ConfigResult = FlyMQ.Protocol.Messages.Configs.DescribeConfigsResponse.DescribeConfigsResourceResult;
using ResourceResult = FlyMQ.Protocol.Messages.Configs.DescribeConfigsResponse.DescribeConfigsResult;

namespace FlyMQ.Broker.Apis.Configs;

/// <summary>
/// Handles DescribeConfigs (KIP-133) for topics, brokers, broker loggers, groups and client metrics. Supports synonyms (KIP-226), and types and documentation (KIP-569).
/// </summary>
internal sealed class DescribeConfigsHandler(IMetadataQuorum metadata, ConfigResolver configs, LoggerConfigs logLevels, WorkLimits limits)
    : IApiHandler<DescribeConfigsRequest, DescribeConfigsResponse>
{
    /// <summary>
    /// A client may ask about any group or client-metrics subscription, even one that does not exist. The answer then holds kilobytes of default values.
    /// So one answer describes at most this many groups and subscriptions that have no settings of their own.
    /// </summary>
    internal const int MaxDefaults = 1000;

    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Of((AclOperation.DescribeConfigs, AclResourceType.Topic), (AclOperation.DescribeConfigs, AclResourceType.Group), (AclOperation.DescribeConfigs, AclResourceType.Cluster));

    public ValueTask<DescribeConfigsResponse> HandleAsync(DescribeConfigsRequest request, RequestContext context)
    {
        var image = metadata.Image;
        var response = new DescribeConfigsResponse();
        var ofDefaults = 0;
        var text = 0L;
        var shared = new SharedResults();
        foreach (var resource in request.Resources.DistinctBy(r => (r.ResourceType, r.ResourceName)))
        {
            var asked = new ConfigResource((ConfigResourceType)resource.ResourceType, resource.ResourceName);
            if (ConfigResources.Refusal(context, AclOperation.DescribeConfigs, asked) is var (error, message))
            {
                response.Results.Add(new ResourceResult { ResourceType = resource.ResourceType, ResourceName = resource.ResourceName, ErrorCode = error, ErrorMessage = message });
                continue;
            }

            // A topic needs about 2,000 characters, or 10,000 with synonyms and documentation.
            var refusal = text > limits.AnswerTextLength ? "The answer is full. Ask for this resource in another request."
                : HasOnlyDefaults(image, resource) && ++ofDefaults > MaxDefaults ? $"More than {MaxDefaults} resources without settings of their own in one request."
                : null;
            var result = refusal is null ? Describe(image, request, resource, shared) : Refused(resource, refusal);
            if (asked.Type == ConfigResourceType.Group && resource.ConfigurationKeys is [ShareConfigs.DeadLetterUser] && result.ErrorCode == ErrorCode.None
                && image.ConfigsOf(asked).TryGetValue(ShareConfigs.DeadLetterUser, out var user) && context.IsAllowedWithoutAudit(AclOperation.DescribeConfigs, Resource.Cluster))
            {
                // A mirror asks for it. It names a user, so a right on the group is not enough.
                result.Configs = [new ConfigResult { Name = ShareConfigs.DeadLetterUser, Value = user, ReadOnly = true, ConfigSource = (sbyte)ConfigSource.Group }];
            }

            response.Results.Add(result);
            text += result.Configs.Sum(TextOf);
        }

        return ValueTask.FromResult(response);
    }

    private static bool HasOnlyDefaults(ClusterImage image, DescribeConfigsRequest.DescribeConfigsResource resource)
        => (ConfigResourceType)resource.ResourceType is ConfigResourceType.Group or ConfigResourceType.ClientMetrics
            && !image.Configs.ContainsKey(new ConfigResource((ConfigResourceType)resource.ResourceType, resource.ResourceName));

    private static ResourceResult Refused(DescribeConfigsRequest.DescribeConfigsResource resource, string reason) => new()
    {
        ResourceType = resource.ResourceType, ResourceName = resource.ResourceName, ErrorCode = ErrorCode.InvalidRequest, ErrorMessage = reason,
    };

    private static long TextOf(ConfigResult config)
        => config.Name.Length + (config.Value?.Length ?? 0) + (config.Documentation?.Length ?? 0) + config.Synonyms.Sum(s => (long)s.Name.Length + (s.Value?.Length ?? 0));

    private ResourceResult Describe(ClusterImage image, DescribeConfigsRequest request, DescribeConfigsRequest.DescribeConfigsResource resource, SharedResults shared)
    {
        var result = new ResourceResult { ResourceType = resource.ResourceType, ResourceName = resource.ResourceName };
        (result.ErrorCode, result.ErrorMessage) = (ConfigResourceType)resource.ResourceType == ConfigResourceType.Topic && !TopicNames.IsValid(resource.ResourceName)
            ? (ErrorCode.InvalidTopicException, $"'{resource.ResourceName}' is no name that a topic can have.")
            : ConfigResources.Check(image, configs.NodeId, resource.ResourceType, resource.ResourceName);
        if (result.ErrorCode != ErrorCode.None)
        {
            return result;
        }

        var keys = resource.ConfigurationKeys is { Count: > 0 } some ? some.ToHashSet(StringComparer.Ordinal) : null;
        var isDefaultTopic = keys is null && (ConfigResourceType)resource.ResourceType == ConfigResourceType.Topic && image.TopicOrNull(resource.ResourceName)!.Configs.IsEmpty;
        result.Configs = isDefaultTopic && shared.OfDefaultTopics is not null
            ? shared.OfDefaultTopics
            : [.. Entries(image, resource).Where(e => keys is null || keys.Contains(e.Name)).Select(ShowOnce)];
        shared.OfDefaultTopics = isDefaultTopic ? result.Configs : shared.OfDefaultTopics;
        return result;

        ConfigResult ShowOnce(ConfigEntry entry) => IsInherited(entry, resource)
            ? CollectionsMarshal.GetValueRefOrAddDefault(shared.Inherited, (resource.ResourceType, entry.Name), out _) ??= Show(entry, request, resource)
            : Show(entry, request, resource);
    }

    private static bool IsInherited(ConfigEntry entry, DescribeConfigsRequest.DescribeConfigsResource resource) =>
        (ConfigResourceType)resource.ResourceType is ConfigResourceType.Topic or ConfigResourceType.Group or ConfigResourceType.ClientMetrics
        && entry.Source is not (ConfigSource.Topic or ConfigSource.Group or ConfigSource.ClientMetrics);

    private IEnumerable<ConfigEntry> Entries(ClusterImage image, DescribeConfigsRequest.DescribeConfigsResource resource) => (ConfigResourceType)resource.ResourceType switch
    {
        ConfigResourceType.Topic => configs.DescribeTopic(image, image.TopicOrNull(resource.ResourceName)!.Configs),
        ConfigResourceType.Broker when resource.ResourceName.Length == 0 => ConfigResolver.DescribeAllBrokers(image),
        ConfigResourceType.Broker => configs.DescribeBroker(image),
        ConfigResourceType.BrokerLogger => logLevels.Describe(),
        ConfigResourceType.Group => configs.DescribeGroup(image, resource.ResourceName),
        _ => ConfigResolver.DescribeClientMetrics(image, resource.ResourceName),
    };

    private static ConfigResult Show(ConfigEntry entry, DescribeConfigsRequest request, DescribeConfigsRequest.DescribeConfigsResource resource) => new()
    {
        Name = entry.Name,
        Value = entry.Key.Sensitive ? null : entry.Value,
        // Only keys of brokers can be read-only.
        ReadOnly = (ConfigResourceType)resource.ResourceType == ConfigResourceType.Broker && entry.Key.ReadOnly,
        IsDefault = entry.Source == ConfigSource.Default,
        ConfigSource = (sbyte)entry.Source,
        IsSensitive = entry.Key.Sensitive,
        ConfigType = (sbyte)entry.Key.Type,
        Documentation = request.IncludeDocumentation ? entry.Key.Documentation : null,
        Synonyms = request.IncludeSynonyms
            ? [.. entry.Synonyms.Select(s => new DescribeConfigsResponse.DescribeConfigsSynonym { Name = s.Name, Value = entry.Key.Sensitive ? null : s.Value, Source = (sbyte)s.Source })]
            : [],
    };

    /// <summary>Descriptions that are built once and reused within one answer. Without them, the answer would take 8 KiB of memory per topic.</summary>
    private sealed class SharedResults
    {
        /// <summary>The description of a topic that overrides no key. It is null until the first such topic is described.</summary>
        public List<ConfigResult>? OfDefaultTopics { get; set; }

        /// <summary>The description of each key that has its default value, by resource type.</summary>
        public Dictionary<(sbyte Type, string Key), ConfigResult?> Inherited { get; } = [];
    }
}
