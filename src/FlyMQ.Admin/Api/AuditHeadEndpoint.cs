using System.Globalization;
using FlyMQ.Admin.Trails;
using FlyMQ.Http;
using FlyMQ.Metadata.Acls;
using FlyMQ.Security.Audit;
using Microsoft.AspNetCore.Http;

namespace FlyMQ.Admin.Api;

/// <summary>The number and hash of the trail's last line, as the broker remembers them. A verification that knows this line finds any cut before it.</summary>
/// <param name="trail">Null when the broker keeps none.</param>
/// <param name="nodeId">Null on a single node.</param>
public sealed class AuditHeadEndpoint(AuditTrail? trail, int? nodeId = null) : IAdminEndpoint
{
    public string Path => "/api/v1/audit/head";

    /// <inheritdoc cref="AuditEndpoint.RequiredOperation"/>
    public AclOperation RequiredOperation => AclOperation.DescribeConfigs;

    public async Task<HttpProblem?> AnswerAsync(HttpContext context, AdminConnection connection)
    {
        if (trail is null)
        {
            return TrailReaders.NoTrail;
        }

        var head = trail.Head;
        var node = nodeId is null ? "" : $",\"node_id\":{nodeId}";
        context.Response.ContentType = "application/json";
        await context.Response.WriteAsync(string.Create(CultureInfo.InvariantCulture, $"{{\"seq\":{head.Seq},\"hash\":\"{head.Hash}\"{node}}}\n"), context.RequestAborted).ConfigureAwait(false);
        return null;
    }
}
