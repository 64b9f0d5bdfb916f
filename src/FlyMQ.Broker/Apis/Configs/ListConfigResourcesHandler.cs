using System.Globalization;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Configs;
using ListedResource = FlyMQ.Protocol.Messages.Configs.ListConfigResourcesResponse.ConfigResource;

namespace FlyMQ.Broker.Apis.Configs;

/// <summary>Handles ListConfigResources (KIP-1142): lists the resources that can be configured. Version 0 lists only client-metrics subscriptions (KIP-714).</summary>
internal sealed class ListConfigResourcesHandler(IMetadataQuorum metadata) : IApiHandler<ListConfigResourcesRequest, ListConfigResourcesResponse>
{
    private static readonly ConfigResourceType[] Supported =
        [ConfigResourceType.Topic, ConfigResourceType.Broker, ConfigResourceType.BrokerLogger, ConfigResourceType.ClientMetrics, ConfigResourceType.Group];

    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Of((AclOperation.DescribeConfigs, AclResourceType.Cluster));

    public ValueTask<ListConfigResourcesResponse> HandleAsync(ListConfigResourcesRequest request, RequestContext context)
    {
        if (!context.IsAllowed(AclOperation.DescribeConfigs, Resource.Cluster))
        {
            return ValueTask.FromResult(new ListConfigResourcesResponse { ErrorCode = ErrorCode.ClusterAuthorizationFailed });
        }

        var image = metadata.Image;
        List<ConfigResourceType> types = context.Version == 0 ? [ConfigResourceType.ClientMetrics]
            : request.ResourceTypes.Count == 0 ? [.. Supported]
            : [.. request.ResourceTypes.Select(t => (ConfigResourceType)t)];
        if (types.Exists(t => !Supported.Contains(t)))
        {
            return ValueTask.FromResult(new ListConfigResourcesResponse { ErrorCode = ErrorCode.UnsupportedVersion });
        }

        return ValueTask.FromResult(new ListConfigResourcesResponse
        {
            ConfigResources = [.. types.Distinct().SelectMany(type => Names(image, type).Order(StringComparer.Ordinal).Select(n => new ListedResource { ResourceName = n, ResourceType = (sbyte)type }))],
        });
    }

    private static IEnumerable<string> Names(ClusterImage image, ConfigResourceType type) => type switch
    {
        ConfigResourceType.Topic => image.Topics.Keys,
        ConfigResourceType.Broker or ConfigResourceType.BrokerLogger => image.Brokers.Keys.Select(id => id.ToString(CultureInfo.InvariantCulture)),
        _ => image.Configs.Keys.Where(r => r.Type == type).Select(r => r.Name),
    };
}
