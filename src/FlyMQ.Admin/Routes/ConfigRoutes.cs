using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Routing;
using FlyMQ.Broker.Auditing;
using FlyMQ.Broker.Groups;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Configs;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Configs;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;

namespace FlyMQ.Admin.Routes;

internal static class ConfigRoutes
{
    public static void Map(IEndpointRouteBuilder api)
    {
        var describe = RouteRight.Cluster(AclOperation.DescribeConfigs);
        var alter = RouteRight.Cluster(AclOperation.AlterConfigs);
        api.MapGet("/topics/{topic}/configs", OfTopicAsync)
            .Declare("A topic's configuration", RouteRight.Topic(AclOperation.DescribeConfigs), Paging.Parameters);
        api.MapPatch("/topics/{topic}/configs", ChangeAsync)
            .Declare("Changes a topic's configuration", RouteRight.Topic(AclOperation.AlterConfigs));
        api.MapGet("/groups/{group}/configs", OfGroupAsync)
            .Declare("A group's configuration", RouteRight.Group(AclOperation.DescribeConfigs), Paging.Parameters);
        api.MapPatch("/groups/{group}/configs", ChangeGroupAsync)
            .Declare(
                "Changes a group's configuration, also before the group exists",
                RouteRight.Group(AclOperation.AlterConfigs)
            );
        api.MapGet("/nodes/{node}/configs", OfNodeAsync)
            .Declare("A node's configuration, in Kafka's names", describe, Paging.Parameters);
        api.MapPatch("/nodes/{node}/configs", ChangeNodeAsync).Declare("Changes dynamic keys of one node", alter);
        api.MapGet("/cluster/configs", OfClusterAsync)
            .Declare("The dynamic keys that are set for all nodes", describe, Paging.Parameters);
        api.MapPatch("/cluster/configs", ChangeClusterAsync).Declare("Changes dynamic keys of all nodes", alter);
    }

    internal static async Task<Page<ConfigInfo>> OfTopicAsync(AdminCall call) =>
        await DescribeAsync(call, ConfigResource.Topic((await call.TopicAsync()).Name), node: null);

    internal static Task<Page<ConfigInfo>> OfGroupAsync(AdminCall call) =>
        DescribeAsync(call, new ConfigResource(ConfigResourceType.Group, call.Name("group")), node: null);

    internal static Task<Page<ConfigInfo>> OfNodeAsync(AdminCall call)
    {
        var node = NodeRoutes.IdOf(call.Name("node"), call.Cluster.Nodes);
        return DescribeAsync(call, ConfigResource.Broker(node), node);
    }

    internal static Task<Page<ConfigInfo>> OfClusterAsync(AdminCall call) =>
        DescribeAsync(call, ConfigResource.AllBrokers, node: null);

    internal static async Task<ChangeResult> ChangeAsync(AdminCall call, ChangeConfigs body)
    {
        var topic = await call.TopicAsync();
        RefuseKeysOfQueues(body.Configs.Where(config => config.Value is not null).Select(config => config.Key));
        return await AlterAsync(call, ConfigResource.Topic(topic.Name), body, node: null, $"The topic {topic.Name}");
    }

    internal static async Task<ChangeResult> ChangeGroupAsync(AdminCall call, ChangeConfigs body)
    {
        var id = call.Name("group");
        // Kafka's request accepts the deletion of any key, so a mistyped one would seem to be reset.
        if (body.Configs.Keys.FirstOrDefault(name => GroupConfigs.Table.Find(name) is null) is { } unknown)
        {
            var advice = ConfigTable.Of(ConfigResourceType.Topic)!.Find(unknown) is null
                ? "Its keys are listed by: flymq-cli groups configs"
                : "A topic has: flymq-cli topics alter";
            throw ApiException.Bad($"A group has no key {unknown}. {advice}");
        }

        var warnings = await QueueWarnings.OfChangeAsync(call, id, body);
        var change = await AlterAsync(
            call,
            new ConfigResource(ConfigResourceType.Group, id),
            body,
            node: null,
            $"The group {id}"
        );
        return change with { Summary = change.Summary + warnings };
    }

    internal static Task<ChangeResult> ChangeNodeAsync(AdminCall call, ChangeConfigs body)
    {
        var node = NodeRoutes.IdOf(call.Name("node"), call.Cluster.Nodes);
        CheckAreDynamic(call, ConfigResource.Broker(node), body);
        return AlterAsync(call, ConfigResource.Broker(node), body, node, $"Node {node}");
    }

    internal static async Task<ChangeResult> ChangeClusterAsync(AdminCall call, ChangeConfigs body)
    {
        CheckAreDynamic(call, ConfigResource.AllBrokers, body);
        var change = await AlterAsync(call, ConfigResource.AllBrokers, body, node: null, "The cluster");
        var overrides =
            from node in call.Cluster.Nodes
            let own = call.Image.ConfigsOf(ConfigResource.Broker(node))
            from key in body.Configs.Keys.Where(own.ContainsKey)
            select $" Node {node} keeps its own {key}={own[key]}.";
        return change with { Summary = change.Summary + string.Concat(overrides) };
    }

    /// <summary>In other brokers the queue has these keys, so users try them on the topic.</summary>
    internal static void RefuseKeysOfQueues(IEnumerable<string> keysOfTopic)
    {
        if (keysOfTopic.FirstOrDefault(ShareConfigs.Has) is { } key)
        {
            var message = $"A topic has no key {key}. A share group has: flymq-cli groups alter";
            throw ApiException.Of(ErrorCode.InvalidConfig, "", message);
        }
    }

    // Kafka's request accepts the deletion of any key, so a mistyped one would seem to be reset.
    private static void CheckAreDynamic(AdminCall call, ConfigResource resource, ChangeConfigs body)
    {
        var table = ConfigTable.Of(ConfigResourceType.Broker)!;
        foreach (var name in body.Configs.Keys.Where(name => !call.Image.ConfigsOf(resource).ContainsKey(name)))
        {
            var key = table.Find(name)
                ?? throw ApiException.Bad(
                    $"A node has no key {name}. Use Kafka's name of it, from: flymq-cli cluster configs"
                );
            if (key.ReadOnly)
            {
                throw ApiException.Bad($"{name} is not dynamic. Change the node's configuration, and restart it.");
            }
        }
    }

    private static async Task<ChangeResult> AlterAsync(
        AdminCall call,
        ConfigResource resource,
        ChangeConfigs body,
        int? node,
        string subject
    )
    {
        if (body.Configs.Count == 0)
        {
            throw ApiException.Bad("configs names no key.");
        }

        var values = body.Configs.ToDictionary(
            c => c.Key,
            c => c.Value is null ? null : Quantities.InUnitOf(c.Key, c.Value)
        );
        await call.CatchUpAsync();
        var (before, after) = Foresee(call, resource, values);
        await call.AlterConfigsAsync(resource, values, node, subject);
        var changes = string.Join(
            ", ",
            values.Select(c => c.Value is null ? $"the default of {c.Key}" : $"{c.Key}={c.Value}")
        );
        if (after.SequenceEqual(before))
        {
            return call.Unchanged($"{subject} has {changes} already");
        }

        var change = call.Changed(subject, $"given {changes}");
        return ConfigAuditEvents.Handover(before, after) is (var last, var next)
            ? change with
            {
                Summary =
                    $"{change.Summary} Its dead letters {(call.DryRun ? "would" : "now")} need the rights of {next}, "
                    + $"and no longer those of {last}.",
            }
            : change;
    }

    /// <summary>The stored keys before and after a change. Some keys make the caller the user of dead letters.</summary>
    private static (IReadOnlyDictionary<string, string> Before, IReadOnlyDictionary<string, string> After) Foresee(
        AdminCall call,
        ConfigResource resource,
        Dictionary<string, string?> values
    )
    {
        var (image, table) = (call.Image, ConfigTable.Of(resource.Type)!);
        var entries = values.Select(c =>
            c.Value is null
                ? new ConfigEntryChange(c.Key, ConfigOperation.Delete, null)
                : new ConfigEntryChange(c.Key, ConfigOperation.Set, table.Canonical(c.Key, c.Value))
        );
        var change = new ConfigChange(resource, ReplaceAll: false, [.. entries]);
        var before = image.ConfigsOf(resource);
        return (before, DeadLetterRights.WithUser(change, image, call.Node.Configs, call.Caller).ApplyTo(before));
    }

    private static async Task<Page<ConfigInfo>> DescribeAsync(AdminCall call, ConfigResource resource, int? node)
    {
        bool IsSet(ConfigSource source) =>
            resource.Type == ConfigResourceType.Topic ? source == ConfigSource.Topic
            : resource.Type == ConfigResourceType.Group ? source == ConfigSource.Group
            : node is null ? source == ConfigSource.DynamicDefaultBroker
            : source is ConfigSource.DynamicBroker or ConfigSource.StaticBroker;
        var described = await call.DescribeConfigsAsync(resource, node);
        // Kafka's request lists the keys of streams groups, which are refused.
        described.RemoveAll(c =>
            resource.Type == ConfigResourceType.Group
            && c.Name.StartsWith("streams.", StringComparison.Ordinal)
            && !IsSet((ConfigSource)c.ConfigSource)
        );
        // Kafka's request leaves these out until they are set, and the console sets only what is listed.
        var unset =
            from key in resource.Type == ConfigResourceType.Topic ? SchemaConfigs.Keys : []
            where !described.Exists(c => c.Name == key.Name)
            select new DescribeConfigsResponse.DescribeConfigsResourceResult
            {
                Name = key.Name,
                Value = key.Default,
                ConfigSource = (sbyte)ConfigSource.Default,
                Documentation = key.Documentation,
            };
        return call.PageOf([.. described, .. unset], c => c.Name)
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
            ConfigSource.Group => "dynamic_group_config",
            ConfigSource.DynamicBroker => "dynamic_broker_config",
            ConfigSource.DynamicDefaultBroker => "dynamic_default_broker_config",
            ConfigSource.StaticBroker => "static_broker_config",
            ConfigSource.Default => "default_config",
            _ => "unknown",
        };
}
