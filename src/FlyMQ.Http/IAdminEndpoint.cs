using FlyMQ.Metadata.Acls;
using Microsoft.AspNetCore.Http;

namespace FlyMQ.Http;

/// <summary>A route of the audit trail, which reads its own parameters and streams its answer.</summary>
public interface IAdminEndpoint
{
    string Path { get; }

    /// <summary>The right that a client needs on the cluster.</summary>
    AclOperation RequiredOperation { get; }

    /// <returns>The problem, if nothing was answered because of one.</returns>
    Task<HttpProblem?> AnswerAsync(HttpContext context, AdminConnection connection);
}
