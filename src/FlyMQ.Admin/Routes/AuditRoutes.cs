using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Nodes;
using FlyMQ.Admin.Routing;
using FlyMQ.Admin.Trails;
using FlyMQ.Metadata.Acls;
using FlyMQ.Security.Audit.Reading;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace FlyMQ.Admin.Routes;

internal static class AuditRoutes
{
    public static void Map(IEndpointRouteBuilder api)
    {
        var right = RouteRight.Cluster(AclOperation.DescribeConfigs);
        string[] reading = [HttpMethods.Get, HttpMethods.Head];
        QueryParameter[] filters =
        [
            .. AuditParameter.All.Select(p => new QueryParameter(p.Name, $"Accepted: {p.Accepted}")),
            new("node", "In a cluster: only this node's trail.", "integer"),
        ];
        RouteInfo Taking(params QueryParameter[] parameters) => new(right, parameters) { ChecksParameters = true };

        api.MapMethods("/audit/events", reading, (AdminCall call) => call.AnswerFromTrailAsync("/audit/events"))
            .Declare(
                "A page of audit events",
                Taking([
                    .. filters,
                    new("limit", "1 to 1000.", "integer"),
                    new("order", "desc or asc."),
                    new("cursor", "The field next of the page before."),
                ])
            );
        api.MapMethods("/audit/export", reading, (AdminCall call) => call.AnswerFromTrailAsync("/audit/export"))
            .Declare("All audit events that match", Taking([.. filters, new("format", "json, jsonl or csv.")]));
        api.MapMethods("/audit/head", reading, (AdminCall call) => call.AnswerFromTrailAsync("/audit/head"))
            .Declare("The number and hash of this node's last line", Taking());
        api.MapGet("/audit/verify", VerifyAsync).Declare("Verifies the trails of all nodes", right);
    }

    internal static async Task<AuditVerification> VerifyAsync(AdminCall call)
    {
        if (!call.Cluster.HasTrail)
        {
            throw new ApiException(TrailReaders.NoTrail);
        }

        var (reports, missing) = await call.ReportsAsync(new ReportRequest(ReportKind.Trail));
        var trails = reports.ConvertAll(r =>
            r.Trail ?? new TrailCheck(r.Node, 0, 0, 0, "", TrailReaders.NoTrail.Detail)
        );
        return new AuditVerification(missing.Count == 0 && trails.TrueForAll(t => t.Problem is null), trails, missing);
    }
}
