using FlyMQ.Admin.Browsing;
using FlyMQ.Admin.Routing;
using FlyMQ.Client.Admin;
using FlyMQ.Metadata.Acls;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;

namespace FlyMQ.Admin.Routes;

internal static class RecordRoutes
{
    public static void Map(IEndpointRouteBuilder api)
    {
        api.MapGet("/topics/{topic}/records", ReadAsync)
            .Declare("Reads, searches or follows records", RouteRight.Topic(AclOperation.Read), RecordQuery.Parameters);
        api.MapPost("/topics/{topic}/records", ProduceAsync)
            .Declare(
                "Produces records",
                new RouteInfo(RouteRight.Topic(AclOperation.Write), []) { TakesLargeBody = true }
            );
    }

    internal static async Task<RecordPage> ReadAsync(AdminCall call)
    {
        var topic = await call.TopicAsync();
        return await new RecordBrowser(call, topic, new RecordQuery(call, topic)).ReadAsync();
    }

    internal static async Task<ProduceResult> ProduceAsync(AdminCall call, ProduceRecords body) =>
        await new RecordProducer(call, await call.TopicAsync(), body.Records).ProduceAsync();
}
