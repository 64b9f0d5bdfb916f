using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Commands;
using FlyMQ.Protocol.Messages.Configs;

namespace FlyMQ.Broker.Apis.Configs;

/// <summary>Handles AlterConfigs (KIP-133): replaces the whole configuration of each resource. Keys that the request leaves out return to their defaults.</summary>
internal sealed class AlterConfigsHandler(ConfigAlteration alteration) : IApiHandler<AlterConfigsRequest, AlterConfigsResponse>
{
    public RequiredAccess RequiredAccess => ConfigAlteration.RequiredAccess;

    public async ValueTask<AlterConfigsResponse> HandleAsync(AlterConfigsRequest request, RequestContext context)
    {
        List<ConfigChange> changes =
        [
            .. request.Resources.Select(r => new ConfigChange(
                new ConfigResource((ConfigResourceType)r.ResourceType, r.ResourceName),
                ReplaceAll: true,
                [.. r.Configs.Select(c => new ConfigEntryChange(c.Name, ConfigOperation.Set, c.Value))])),
        ];
        var outcomes = await alteration.AlterAsync(changes, request.ValidateOnly, context).ConfigureAwait(false);
        return new AlterConfigsResponse
        {
            Responses =
            [
                .. request.Resources.Zip(outcomes, (resource, outcome) => new AlterConfigsResponse.AlterConfigsResourceResponse
                {
                    ResourceType = resource.ResourceType, ResourceName = resource.ResourceName, ErrorCode = outcome.Error, ErrorMessage = outcome.Message,
                }),
            ],
        };
    }
}
