using FlyMQ.Admin.Contracts;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace FlyMQ.Admin.Routes;

public static class AllRoutes
{
    public static void Map(IEndpointRouteBuilder routes)
    {
        RouteGroupBuilder Area(string tag) => routes.MapGroup(AdminPaths.Root).WithTags(tag);

        ClusterRoutes.Map(Area("Cluster"));
        MoveRoutes.Map(Area("Cluster"));
        NodeRoutes.Map(Area("Cluster"));
        ElectionRoutes.Map(Area("Cluster"));
        CordonRoutes.Map(Area("Cluster"));
        TopicRoutes.Map(Area("Topics"));
        RestoreRoute.Map(Area("Topics"));
        RetentionHoldRoute.Map(Area("Topics"));
        TieringRoutes.Map(Area("Tiered storage"));
        ConfigRoutes.Map(Area("Configurations"));
        LogLevelRoutes.Map(Area("Configurations"));
        RecordRoutes.Map(Area("Records"));
        SchemaRoutes.Map(Area("Schemas"));
        SchemaChangeRoutes.Map(Area("Schemas"));
        SchemaSettingRoutes.Map(Area("Schemas"));
        GroupRoutes.Map(Area("Groups"));
        QueueRoutes.Map(Area("Groups"));
        DeadJobRoutes.Map(Area("Groups"));
        MirrorRoutes.Map(Area("Mirrors"));
        TransactionRoutes.Map(Area("Transactions"));
        UserRoutes.Map(Area("Users"));
        AclRoutes.Map(Area("Access rules"));
        QuotaRoutes.Map(Area("Quotas"));
        AuditRoutes.Map(Area("Audit trail"));
    }
}
