using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Commands;
using FlyMQ.Protocol.Messages.Configs;

namespace FlyMQ.Broker.Apis.Configs;

/// <summary>Handles IncrementalAlterConfigs (KIP-339): sets or deletes single keys, or changes the elements of a list. All other keys keep their values.</summary>
internal sealed class IncrementalAlterConfigsHandler(ConfigAlteration alteration) : IApiHandler<IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse>
{
    public RequiredAccess RequiredAccess => ConfigAlteration.RequiredAccess;

    public async ValueTask<IncrementalAlterConfigsResponse> HandleAsync(IncrementalAlterConfigsRequest request, RequestContext context)
    {
        List<ConfigChange> changes = [.. request.Resources.Select(ChangeOf)];
        var outcomes = await alteration.AlterAsync(changes, request.ValidateOnly, context).ConfigureAwait(false);
        return new IncrementalAlterConfigsResponse
        {
            Responses =
            [
                .. request.Resources.Zip(outcomes, (resource, outcome) => new IncrementalAlterConfigsResponse.AlterConfigsResourceResponse
                {
                    ResourceType = resource.ResourceType, ResourceName = resource.ResourceName, ErrorCode = outcome.Error, ErrorMessage = outcome.Message,
                }),
            ],
        };
    }

    private static ConfigChange ChangeOf(IncrementalAlterConfigsRequest.AlterConfigsResource resource) => new(
        new ConfigResource((ConfigResourceType)resource.ResourceType, resource.ResourceName),
        ReplaceAll: false,
        [.. resource.Configs.Select(c => new ConfigEntryChange(c.Name, (ConfigOperation)c.ConfigOperation, c.Value))]);
}
