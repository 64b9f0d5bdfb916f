using FlyMQ.Metadata;
using FlyMQ.Protocol.Messages.Configs;

namespace FlyMQ.Admin.Routing;

/// <summary>Reads and changes the keys of a topic, a node or its loggers, with Kafka's requests.</summary>
internal static class ConfigRequests
{
    private const sbyte Set = 0,
        Delete = 1;

    /// <param name="node">The node that speaks for the resource; null for this one.</param>
    public static async Task<List<DescribeConfigsResponse.DescribeConfigsResourceResult>> DescribeConfigsAsync(
        this AdminCall call,
        ConfigResource resource,
        int? node
    )
    {
        await call.CatchUpAsync();
        var request = new DescribeConfigsRequest
        {
            Resources = [new() { ResourceType = (sbyte)resource.Type, ResourceName = resource.Name }],
            IncludeDocumentation = true,
            IncludeSynonyms = resource.Type == ConfigResourceType.BrokerLogger,
        };
        var result = (await call.Kafka.AskAsync(request, node)).Results[0];
        ApiException.ThrowIf(result.ErrorCode, $"The configuration of {resource.Name}", result.ErrorMessage);
        return result.Configs;
    }

    /// <summary>Makes all changes or none. In a dry run it only checks them.</summary>
    /// <param name="values">A null value deletes its key.</param>
    /// <param name="node">The node that speaks for the resource; null for this one.</param>
    /// <param name="subject">The resource as an error names it.</param>
    public static async Task AlterConfigsAsync(
        this AdminCall call,
        ConfigResource resource,
        IReadOnlyDictionary<string, string?> values,
        int? node,
        string subject
    )
    {
        var change = new IncrementalAlterConfigsRequest.AlterConfigsResource
        {
            ResourceType = (sbyte)resource.Type,
            ResourceName = resource.Name,
            Configs =
            [
                .. values.Select(c => new IncrementalAlterConfigsRequest.AlterableConfig
                {
                    Name = c.Key,
                    Value = c.Value,
                    ConfigOperation = c.Value is null ? Delete : Set,
                }),
            ],
        };
        var request = new IncrementalAlterConfigsRequest { Resources = [change], ValidateOnly = call.DryRun };
        var result = (await call.Kafka.AskAsync(request, node)).Responses[0];
        ApiException.ThrowIf(result.ErrorCode, subject, result.ErrorMessage);
    }
}
