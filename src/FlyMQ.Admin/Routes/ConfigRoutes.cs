using FlyMQ.Admin.Routing;
using FlyMQ.Client.Admin;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Configs;
using FlyMQ.Protocol.Messages.Configs;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;

namespace FlyMQ.Admin.Routes;

internal static class ConfigRoutes
{
    private const sbyte Set = 0,
        Delete = 1;

    public static void Map(IEndpointRouteBuilder api)
    {
        api.MapGet("/topics/{topic}/configs", OfTopicAsync)
            .Declare("A topic's configuration", RouteRight.Topic(AclOperation.DescribeConfigs), Paging.Parameters);
        api.MapPatch("/topics/{topic}/configs", ChangeAsync)
            .Declare("Changes a topic's configuration", RouteRight.Topic(AclOperation.AlterConfigs));
        api.MapGet("/nodes/{node}/configs", OfNodeAsync)
            .Declare(
                "A node's configuration, in Kafka's names",
                RouteRight.Cluster(AclOperation.DescribeConfigs),
                Paging.Parameters
            );
    }

    internal static async Task<Page<ConfigInfo>> OfTopicAsync(AdminCall call) =>
        await DescribeAsync(call, ConfigResourceType.Topic, (await call.TopicAsync()).Name, node: null);

    internal static Task<Page<ConfigInfo>> OfNodeAsync(AdminCall call)
    {
        var node = NodeRoutes.IdOf(call.Name("node"), call.Cluster.Nodes);
        return DescribeAsync(call, ConfigResourceType.Broker, $"{node}", node);
    }

    internal static async Task<ChangeResult> ChangeAsync(AdminCall call, ChangeConfigs body)
    {
        if (body.Configs.Count == 0)
        {
            throw ApiException.Bad("configs names no key.");
        }

        var topic = await call.TopicAsync();
        var resource = new IncrementalAlterConfigsRequest.AlterConfigsResource
        {
            ResourceType = (sbyte)ConfigResourceType.Topic,
            ResourceName = topic.Name,
            Configs =
            [
                .. body.Configs.Select(c => new IncrementalAlterConfigsRequest.AlterableConfig
                {
                    Name = c.Key,
                    Value = c.Value,
                    ConfigOperation = c.Value is null ? Delete : Set,
                }),
            ],
        };
        var result = (
            await call.Kafka.AskAsync(
                new IncrementalAlterConfigsRequest { Resources = [resource], ValidateOnly = call.DryRun }
            )
        ).Responses[0];
        ApiException.ThrowIf(result.ErrorCode, $"The topic {topic.Name}", result.ErrorMessage);
        var changes = body.Configs.Select(c => c.Value is null ? $"the default of {c.Key}" : $"{c.Key}={c.Value}");
        return call.Changed($"The topic {topic.Name}", $"given {string.Join(", ", changes)}");
    }

    private static async Task<Page<ConfigInfo>> DescribeAsync(
        AdminCall call,
        ConfigResourceType type,
        string name,
        int? node
    )
    {
        await call.CatchUpAsync();
        var request = new DescribeConfigsRequest
        {
            Resources = [new() { ResourceType = (sbyte)type, ResourceName = name }],
            IncludeDocumentation = true,
        };
        var result = (await call.Kafka.AskAsync(request, node)).Results[0];
        ApiException.ThrowIf(result.ErrorCode, $"The configuration of {name}", result.ErrorMessage);
        bool IsSet(ConfigSource source) =>
            node is null
                ? source == ConfigSource.Topic
                : source is ConfigSource.DynamicBroker or ConfigSource.StaticBroker;
        return call.PageOf(result.Configs, c => c.Name)
            .Map(c => new ConfigInfo(
                c.Name,
                c.Value,
                NameOf((ConfigSource)c.ConfigSource),
                IsSet((ConfigSource)c.ConfigSource),
                c.ReadOnly,
                c.Documentation
            ));
    }

    private static string NameOf(ConfigSource source) =>
        source switch
        {
            ConfigSource.Topic => "dynamic_topic_config",
            ConfigSource.DynamicBroker => "dynamic_broker_config",
            ConfigSource.DynamicDefaultBroker => "dynamic_default_broker_config",
            ConfigSource.StaticBroker => "static_broker_config",
            ConfigSource.Default => "default_config",
            _ => "unknown",
        };
}
