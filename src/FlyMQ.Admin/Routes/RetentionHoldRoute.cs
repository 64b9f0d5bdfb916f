using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Routing;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Security.Audit;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;

namespace FlyMQ.Admin.Routes;

/// <summary>Ends the hold that a restore has put on a topic's retention. That deletes records, so it needs Delete.</summary>
internal static class RetentionHoldRoute
{
    public static void Map(IEndpointRouteBuilder api) =>
        api.MapDelete("/topics/{topic}/retention-hold", AllowRetentionAsync)
            .Declare("Lets retention take records of a restored topic", RouteRight.Topic(AclOperation.Delete));

    internal static async Task<ChangeResult> AllowRetentionAsync(AdminCall call)
    {
        var topic = await call.TopicAsync();
        if (topic.HeldRecords is not { } records)
        {
            return call.Changed($"The topic {topic.Name}", "left as it is, because its retention is not held") with
            {
                Unchanged = true,
            };
        }

        await TieringRoutes.CommitAsync(
            call,
            new ChangeRetentionHolds(
                Guid.NewGuid(),
                [.. topic.Pointers.Select((_, index) => new HoldChange(new(topic.Id, index), Records: null))]
            ),
            new AuditEvent(
                AuditType.TopicModify,
                TieringRoutes.OriginOf(call),
                Resource.Topic(topic.Name).ToString(),
                "AllowRetention"
            )
            {
                Changes = [new("held.records", $"{records}", null)],
            }
        );
        return call.Changed(
            $"The retention of {topic.Name}",
            $"allowed. It takes up to {records} record(s) now, and later ones as the topic's settings say"
        );
    }
}
