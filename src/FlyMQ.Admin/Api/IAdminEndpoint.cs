using FlyMQ.Metadata.Acls;
using Microsoft.AspNetCore.Http;

namespace FlyMQ.Admin.Api;

/// <summary>Something that clients of the admin API can ask.</summary>
internal interface IAdminEndpoint
{
    string Path { get; }

    /// <summary>The right that a client needs on the cluster.</summary>
    AclOperation RequiredOperation { get; }

    /// <returns>The problem, if nothing was answered because of one.</returns>
    Task<HttpProblem?> AnswerAsync(HttpContext context, AdminConnection connection);
}
