using FlyMQ.Admin.Routing;
using FlyMQ.Broker.Tiering;
using FlyMQ.Client.Admin;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Tiering;
using FlyMQ.Tiering.Restoring;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;

namespace FlyMQ.Admin.Routes;

/// <summary>Brings a topic back from the bucket. It can read any topic there, so it needs a right on the cluster.</summary>
internal static class RestoreRoute
{
    public static void Map(IEndpointRouteBuilder api) =>
        api.MapPost("/topics/{topic}/restore", RestoreAsync)
            .Declare("Restores a tiered topic from the bucket", RouteRight.Cluster(AclOperation.Alter));

    internal static async Task<RestoreResult> RestoreAsync(AdminCall call, RestoreRequest body)
    {
        await call.CurrentImageAsync();
        var name = call.Name("topic");
        var restore = new TopicRestore(name, body.As ?? name, body.From, call.DryRun) { PrefersDeleted = body.Deleted };
        try
        {
            var (parts, by) = (call.Parts, call.Caller.Origin(call.Caller.ClientId));
            var restored = await restore.RunAsync(parts.Metadata, parts.TierSettings, parts.Audit, by, call.Aborted);
            return new RestoreResult(
                call.DryRun,
                restore.NewName,
                restored.Source,
                restored.DeletedAtMs,
                restored.ReplicationFactor,
                restored.Points.ConvertAll(point => new RestoredPartition(
                    point.Partition,
                    point.Start.Value,
                    point.End.Value,
                    point.LastTimestampMs,
                    point.Problem
                ))
            )
            {
                HeldRecords = restored.HeldRecords,
                KnowsInherited = restored.KnowsInherited,
            };
        }
        catch (IOException error) when (error is RestoreException or ObjectStoreException)
        {
            var code = (error as RestoreException)?.Error ?? ErrorCode.KafkaStorageError;
            throw ApiException.Of(code, $"The topic {restore.NewName}", error.Message);
        }
    }
}
