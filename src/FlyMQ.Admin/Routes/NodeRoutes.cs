using System.Globalization;
using FlyMQ.Admin.Balancing;
using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Nodes;
using FlyMQ.Admin.Routing;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Cluster;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;

namespace FlyMQ.Admin.Routes;

/// <summary>The steps of stopping, upgrading and removing nodes.</summary>
internal static class NodeRoutes
{
    public static void Map(IEndpointRouteBuilder api)
    {
        var alter = RouteRight.Cluster(AclOperation.Alter);
        api.MapGet("/nodes/{node}/can-stop", CanStopAsync)
            .Declare("Whether clients can go on without a node", RouteRight.Cluster(AclOperation.Describe));
        api.MapDelete("/nodes/{node}", RemoveAsync).Declare("Forgets a node that was drained and stopped", alter);
        api.MapPost("/cluster/finalize", FinalizeAsync).Declare("Raises metadata.version after an upgrade", alter);
    }

    /// <exception cref="ApiException">The text names none of the nodes.</exception>
    public static int IdOf(string? text, IEnumerable<int> nodes) =>
        int.TryParse(text, CultureInfo.InvariantCulture, out var id) && nodes.Contains(id)
            ? id
            : throw ApiException.Of(
                ErrorCode.BrokerIdNotRegistered,
                "",
                $"There is no node {text}. There is: {string.Join(", ", nodes)}"
            );

    internal static async Task<StopVerdict> CanStopAsync(AdminCall call)
    {
        var (reports, _) = await call.ReportsAsync(new ReportRequest(ReportKind.Status));
        var isCurrent = await call.TryCatchUpAsync();
        var node = IdOf(call.Name("node"), call.Cluster.Nodes);
        return isCurrent
            ? VerdictOn(call, node, answering: reports.Select(r => r.Node))
            : new StopVerdict(node, CanStop: false, [new("quorum", "The metadata quorum does not answer.")]);
    }

    private static StopVerdict VerdictOn(AdminCall call, int node, IEnumerable<int> answering)
    {
        var image = call.Image;
        var obstacles = StopRules.Obstacles(
            node,
            [.. call.Node.Metadata.Voters.Select(voter => voter.NodeId)],
            answering.Where(id => image.BrokerOrNull(id) is { IsActive: true }).ToHashSet(),
            from topic in image.Topics.Values
            let minInSync = call.Node.Configs.TopicConfig(image, topic).MinInsyncReplicas
            from partition in topic.Partitions.Index()
            select ($"{topic.Name}-{partition.Index}", partition.Item, minInSync)
        );
        return new StopVerdict(node, obstacles.Count == 0, obstacles);
    }

    internal static async Task<ChangeResult> RemoveAsync(AdminCall call)
    {
        var image = await call.CurrentImageAsync();
        var node = IdOf(call.Name("node"), call.Cluster.Nodes);
        var obstacle =
            call.Node.Metadata.Voters.Any(voter => voter.NodeId == node)
                ? "is a voter, which can be replaced but not removed."
            : ClusterSurvey.PartitionsOf(image).Any(p => p.State.Replicas.Contains(node))
                ? $"still has replicas. Move them first: flymq-cli cluster drain {node}"
            : image.BrokerOrNull(node) is { Fenced: false } ? "is running. Stop it first."
            : null;
        if (obstacle is not null)
        {
            throw MoveRefusals.Because($"Node {node} {obstacle}");
        }

        if (!call.DryRun)
        {
            var answer = await call.Kafka.AskAsync(new UnregisterBrokerRequest { BrokerId = node });
            ApiException.ThrowIf(answer.ErrorCode, $"Node {node}", answer.ErrorMessage);
            // A new node may get its id.
            await CordonRoutes.SetAsync(call, node, isCordoned: false);
        }

        return call.Changed($"Node {node}", "removed");
    }

    internal static async Task<ChangeResult> FinalizeAsync(AdminCall call)
    {
        var level = MetadataVersions.Of(await call.CurrentImageAsync());
        if (level == MetadataVersions.Latest)
        {
            return new ChangeResult(call.DryRun, $"{MetadataVersions.Feature} is {level} already.")
            {
                Unchanged = true,
            };
        }

        var answer = await call.Kafka.AskAsync(
            new UpdateFeaturesRequest
            {
                TimeoutMs = KafkaRequests.TimeoutMs,
                FeatureUpdates =
                [
                    new() { Feature = MetadataVersions.Feature, MaxVersionLevel = MetadataVersions.Latest },
                ],
                ValidateOnly = call.DryRun,
            }
        );
        ApiException.ThrowIf(answer.ErrorCode, MetadataVersions.Feature, answer.ErrorMessage);
        return call.Changed(
            MetadataVersions.Feature,
            $"raised from {level} to {MetadataVersions.Latest}, which earlier releases cannot read"
        );
    }
}
