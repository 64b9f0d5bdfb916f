using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Routing;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;

namespace FlyMQ.Admin.Routes;

/// <summary>Keeps new replicas off a node, and lets them on again.</summary>
internal static class CordonRoutes
{
    public static void Map(IEndpointRouteBuilder api)
    {
        var alter = RouteRight.Cluster(AclOperation.Alter);
        api.MapPut("/nodes/{node}/cordon", CordonAsync).Declare("Keeps new replicas off a node", alter);
        api.MapDelete("/nodes/{node}/cordon", UncordonAsync).Declare("Lets a node get replicas again", alter);
    }

    /// <summary>Does nothing in a dry run, or if the node is as wanted.</summary>
    public static async Task SetAsync(AdminCall call, int node, bool isCordoned)
    {
        if (!call.DryRun && Cordons.Has(call.Image, node) != isCordoned)
        {
            var result = await call.Cluster.Backend.CordonAsync(call.Caller, node, isCordoned, call.Aborted);
            var (error, message) = result.OutcomeOf(0);
            ApiException.ThrowIf(error, $"Node {node}", message);
        }
    }

    internal static Task<ChangeResult> CordonAsync(AdminCall call) => ChangeAsync(call, isCordoned: true);

    internal static Task<ChangeResult> UncordonAsync(AdminCall call) => ChangeAsync(call, isCordoned: false);

    private static async Task<ChangeResult> ChangeAsync(AdminCall call, bool isCordoned)
    {
        await call.CurrentImageAsync();
        var node = NodeRoutes.IdOf(call.Name("node"), call.Cluster.Nodes);
        if (Cordons.Has(call.Image, node) == isCordoned)
        {
            return call.Unchanged($"Node {node} is {(isCordoned ? "cordoned already" : "not cordoned")}");
        }

        await SetAsync(call, node, isCordoned);
        return call.Changed($"Node {node}", isCordoned ? "cordoned" : "uncordoned");
    }
}
