using System.Globalization;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;

namespace FlyMQ.Broker.Apis.Configs;

/// <summary>Judges whether a request names a resource that this broker can speak for.</summary>
internal static class ConfigResources
{
    /// <summary>Asks whether the client may describe or alter the configuration of a resource.</summary>
    /// <returns>The error when it may not.</returns>
    public static (ErrorCode Error, string? Message)? Refusal(RequestContext context, AclOperation operation, ConfigResource resource)
    {
        var (asked, error, what) = resource.Type switch
        {
            ConfigResourceType.Topic => (Resource.Topic(resource.Name), ErrorCode.TopicAuthorizationFailed, "topic"),
            ConfigResourceType.Group => (Resource.Group(resource.Name), ErrorCode.GroupAuthorizationFailed, "group"),
            _ => (Resource.Cluster, ErrorCode.ClusterAuthorizationFailed, "cluster"),
        };
        return context.IsAllowed(operation, asked) ? null : (error, $"Not authorized to access the {what}'s configuration.");
    }

    /// <returns>The problem when there is one.</returns>
    public static (ErrorCode Error, string? Message) Check(ClusterImage image, int nodeId, sbyte type, string name) => (ConfigResourceType)type switch
    {
        ConfigResourceType.Topic when name.Length == 0 => (ErrorCode.InvalidRequest, "The resource has no name."),
        ConfigResourceType.Topic when image.TopicOrNull(name) is null => (ErrorCode.UnknownTopicOrPartition, $"The topic '{name}' does not exist."),
        ConfigResourceType.Topic => (ErrorCode.None, null),
        ConfigResourceType.Broker when name.Length == 0 => (ErrorCode.None, null),
        ConfigResourceType.Broker or ConfigResourceType.BrokerLogger when name != nodeId.ToString(CultureInfo.InvariantCulture) =>
            (ErrorCode.InvalidRequest, $"This is broker {nodeId}, which cannot speak for broker '{name}'."),
        ConfigResourceType.Broker or ConfigResourceType.BrokerLogger => (ErrorCode.None, null),
        ConfigResourceType.Group or ConfigResourceType.ClientMetrics when name.Length == 0 => (ErrorCode.InvalidRequest, "The resource has no name."),
        ConfigResourceType.Group or ConfigResourceType.ClientMetrics => (ErrorCode.None, null),
        _ => (ErrorCode.InvalidRequest, $"Unsupported resource type: {type}"),
    };
}
