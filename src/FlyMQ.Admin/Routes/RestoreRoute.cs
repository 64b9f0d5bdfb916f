using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Routing;
using FlyMQ.Broker.Tiering;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Security.Audit.Reading;
using FlyMQ.Tiering;
using FlyMQ.Tiering.Restoring;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;

namespace FlyMQ.Admin.Routes;

/// <summary>Brings a topic back from the bucket. It can read any topic there, so it needs a right on the cluster.</summary>
internal static class RestoreRoute
{
    public static void Map(IEndpointRouteBuilder api)
    {
        var alter = RouteRight.Cluster(AclOperation.Alter);
        api.MapPost("/topics/{topic}/restore", RestoreAsync).Declare("Restores a tiered topic from the bucket", alter);
        api.MapGet("/tiering/times", ListTimesAsync)
            .Declare(
                "Lists the times to which the bucket can restore",
                alter,
                [.. Paging.Parameters, new("from", "Another cluster's folder in the same bucket.")]
            );
    }

    internal static async Task<Page<RestoreTime>> ListTimesAsync(AdminCall call)
    {
        await call.CatchUpAsync();
        try
        {
            using var origin = await RestoreOrigin.OpenAsync(
                call.Node.Metadata,
                call.Features.Tiering.Settings,
                call.Text("from"),
                call.Aborted
            );
            return call.PageOf(
                    origin.History.Listed.Select(catalog => catalog.WrittenAtMs).Distinct(),
                    CatalogHistory.TextOf
                )
                .Map(atMs => new RestoreTime(DateTimeOffset.FromUnixTimeMilliseconds(atMs)));
        }
        catch (IOException error) when (error is RestoreException or ObjectStoreException)
        {
            throw Refusal("The bucket", error);
        }
    }

    internal static async Task<RestoreResult> RestoreAsync(AdminCall call, RestoreRequest body)
    {
        await call.CurrentImageAsync();
        var name = call.Name("topic");
        var restore = new TopicRestore(name, body.As ?? name, body.From, call.DryRun)
        {
            PrefersDeleted = body.Deleted,
            TopicId =
                body.Id is null ? null
                : KafkaUuid.TryParse(body.Id, out var id) ? id
                : throw ApiException.Bad(
                    $"{body.Id} is no id of a topic. flymq-cli tiering status shows those in the trash."
                ),
            Wish = new RestoreWish(body.At is null ? null : TimeOf(body.At, call.Now), body.AllRecords),
        };
        try
        {
            var (parts, by) = (call.Node, call.Caller.Origin(call.Caller.ClientId));
            var restored = await restore.RunAsync(
                parts.Metadata,
                call.Features.Tiering.Settings,
                call.Features.Tiering.Tiers,
                parts.Audit,
                by,
                call.Aborted
            );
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
                )
                {
                    LeftOut = point.LeftOut,
                })
            )
            {
                HeldRecords = restored.HeldRecords,
                AtMs = restored.AtMs,
                Notes = restored.Notes,
                KnowsInherited = restored.KnowsInherited,
            };
        }
        catch (IOException error) when (error is RestoreException or ObjectStoreException)
        {
            throw Refusal($"The topic {restore.NewName}", error);
        }
    }

    private static ApiException Refusal(string subject, IOException error) =>
        ApiException.Of((error as RestoreException)?.Error ?? ErrorCode.KafkaStorageError, subject, error.Message);

    // The store's clock may be ahead of this node's, so a time of the future is no mistake.
    private static long TimeOf(string text, DateTimeOffset now)
    {
        try
        {
            return WrittenTime.Parse(text, now, TimeUse.Search).ToUnixTimeMilliseconds();
        }
        catch (FormatException error)
        {
            throw ApiException.Bad($"The time {text} is refused. {error.Message}");
        }
    }
}
