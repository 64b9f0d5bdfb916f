using FlyMQ.Broker.Auditing;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Commands;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Security.Audit;

namespace FlyMQ.Broker.Apis.Cluster;

/// <summary>
/// Handles UpdateFeatures (KIP-584): raises <c>metadata.version</c> once every node reads the new level. No level can be
/// lowered. As in Kafka 4, one refused update fails the whole request.
/// </summary>
/// <param name="nodes">Null on a single node.</param>
internal sealed class UpdateFeaturesHandler(
    IMetadataQuorum metadata,
    INodeNetwork? nodes,
    AuditedChanges changes,
    Func<Guid> newId
) : IApiHandler<UpdateFeaturesRequest, UpdateFeaturesResponse>
{
    private const short HasResultsUntil = 1;

    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Of((AclOperation.Alter, AclResourceType.Cluster));

    public async ValueTask<UpdateFeaturesResponse> HandleAsync(UpdateFeaturesRequest request, RequestContext context)
    {
        if (!context.IsAllowed(AclOperation.Alter, Resource.Cluster))
        {
            return new UpdateFeaturesResponse { ErrorCode = ErrorCode.ClusterAuthorizationFailed };
        }

        var result = await UpdateAsync(request, context).ConfigureAwait(false);
        var told = result.IsOk && context.Version <= HasResultsUntil ? request.FeatureUpdates : [];
        return new UpdateFeaturesResponse
        {
            ErrorCode = result.Error,
            ErrorMessage = result.Message,
            Results =
            [
                .. told.Select(update => new UpdateFeaturesResponse.UpdatableFeatureResult
                {
                    Feature = update.Feature,
                }),
            ],
        };
    }

    private static CommandResult Refusal(UpdateFeaturesRequest.FeatureUpdateKey update, string reason) =>
        new(
            ErrorCode.InvalidUpdateVersion,
            $"The feature {update.Feature} cannot get level {update.MaxVersionLevel}. {reason}"
        );

    private async Task<CommandResult> UpdateAsync(UpdateFeaturesRequest request, RequestContext context)
    {
        var image = metadata.Image;
        foreach (var update in request.FeatureUpdates)
        {
            var (current, highest) = (
                ClusterFeatures.Of(image).GetValueOrDefault(update.Feature),
                ClusterFeatures.Highest.GetValueOrDefault(update.Feature)
            );
            if (update.MaxVersionLevel < current)
            {
                return Refusal(update, $"It has {current}, and a level cannot be lowered.");
            }

            if (update.MaxVersionLevel > highest)
            {
                return Refusal(
                    update,
                    highest == 0 ? "FlyMQ does not have it." : $"This node reads at most {highest}."
                );
            }
        }

        var raise = request.FeatureUpdates.FindLast(update => update.Feature == MetadataVersions.Feature);
        if (raise is null || raise.MaxVersionLevel == MetadataVersions.Of(image))
        {
            return CommandResult.Ok;
        }

        var level = raise.MaxVersionLevel;
        if (
            nodes is not null
            && await NodeVersions.ObstaclesAsync(nodes, level, context.Clock, context.Aborted).ConfigureAwait(false)
                is [_, ..] obstacles
        )
        {
            return Refusal(raise, string.Join(' ', obstacles));
        }

        var raised = new AuditEvent(
            AuditType.ConfigChange,
            context.Origin,
            $"Feature:{raise.Feature}={level}",
            "UpdateFeatures"
        );
        return request.ValidateOnly
            ? CommandResult.Ok
            : await changes
                .ProposeAsync(new FinalizeMetadataVersion(newId(), level), [raised], context.Aborted)
                .ConfigureAwait(false);
    }
}
