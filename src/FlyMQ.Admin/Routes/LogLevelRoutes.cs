using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Routing;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol.Messages.Configs;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;

namespace FlyMQ.Admin.Routes;

/// <summary>The log levels of a node, which last as long as its process.</summary>
internal static class LogLevelRoutes
{
    private const string Root = "root";

    /// <summary>The words of <c>logging.level</c>, and Kafka's. Kafka's request cannot turn a logger off.</summary>
    private static readonly (string Own, string Kafka)[] Levels =
    [
        ("trace", "TRACE"),
        ("debug", "DEBUG"),
        ("info", "INFO"),
        ("warning", "WARN"),
        ("error", "ERROR"),
        ("critical", "FATAL"),
    ];

    public static void Map(IEndpointRouteBuilder api)
    {
        api.MapGet("/nodes/{node}/log-levels", ListAsync)
            .Declare(
                "A node's loggers and levels",
                RouteRight.Cluster(AclOperation.DescribeConfigs),
                Paging.Parameters
            );
        api.MapPatch("/nodes/{node}/log-levels", ChangeAsync)
            .Declare("Changes log levels until the node restarts", RouteRight.Cluster(AclOperation.AlterConfigs));
    }

    internal static async Task<Page<LogLevelInfo>> ListAsync(AdminCall call)
    {
        var node = NodeRoutes.IdOf(call.Name("node"), call.Cluster.Nodes);
        var loggers = await call.DescribeConfigsAsync(LoggersOf(node), node);
        return call.PageOf(loggers, l => l.Name, l => l.Name == Root ? "0" : $"1{l.Name}")
            .Map(l => new LogLevelInfo(l.Name, OwnNameOf(l.Value)));
    }

    internal static async Task<ChangeResult> ChangeAsync(AdminCall call, ChangeLogLevels body)
    {
        var node = NodeRoutes.IdOf(call.Name("node"), call.Cluster.Nodes);
        if (body.Levels.Count == 0)
        {
            throw ApiException.Bad("levels names no logger.");
        }

        var levels = body.Levels.ToDictionary(l => l.Key, l => l.Value is null ? null : KafkaNameOf(l.Value));
        var before = (await call.DescribeConfigsAsync(LoggersOf(node), node)).ToDictionary(l => l.Name);
        try
        {
            await call.AlterConfigsAsync(LoggersOf(node), levels, node, $"Node {node}");
        }
        catch (ApiException refused) when (refused.Problem.Error == "INVALID_CONFIG")
        {
            // The levels are known to be right, so it is a logger. The broker's message sends to a Kafka request.
            var reason = refused.Message.Split(" DescribeConfigs")[0];
            var detail = $"{reason} See: flymq-cli cluster log-levels --node {node}";
            throw new ApiException(refused.Problem with { Detail = detail });
        }

        var changes = levels.Select(l => $"{(l.Value is null ? "the level of root" : OwnNameOf(l.Value))} for {l.Key}");
        return levels.All(l => before.TryGetValue(l.Key, out var logger) && Has(logger, l.Value))
            ? call.Unchanged($"Node {node} has {string.Join(", ", changes)} already")
            : call.Changed($"Node {node}", $"given {string.Join(", ", changes)}, until it restarts");
    }

    /// <summary>A logger that is given the level which it inherits no longer follows the root.</summary>
    /// <param name="level">Null for following the root.</param>
    private static bool Has(DescribeConfigsResponse.DescribeConfigsResourceResult logger, string? level) =>
        level is null
            ? logger.Synonyms is [{ Name: Root }]
            : logger.Value == level && (logger.Name == Root || logger.Synonyms is [{ Name: not Root }]);

    private static ConfigResource LoggersOf(int node) => new(ConfigResourceType.BrokerLogger, $"{node}");

    private static string OwnNameOf(string? kafka) => Array.Find(Levels, l => l.Kafka == kafka).Own ?? "none";

    private static string KafkaNameOf(string level) =>
        Array
            .Find(Levels, l =>
                level.Equals(l.Own, StringComparison.OrdinalIgnoreCase)
                || level.Equals(l.Kafka, StringComparison.OrdinalIgnoreCase)
            )
            .Kafka
        ?? throw ApiException.Bad(
            $"There is no log level {level}. Accepted: {string.Join(", ", Levels.Select(l => l.Own))}"
        );
}
