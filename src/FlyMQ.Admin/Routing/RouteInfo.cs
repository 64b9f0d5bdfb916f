using FlyMQ.Metadata.Acls;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;

namespace FlyMQ.Admin.Routing;

/// <summary>What a route declares. The router enforces it, and the OpenAPI document shows it.</summary>
internal sealed record RouteInfo(RouteRight Right, IReadOnlyList<QueryParameter> Parameters)
{
    /// <summary>The route checks its parameters itself.</summary>
    public bool ChecksParameters { get; init; }

    public bool TakesLargeBody { get; init; }

    /// <summary>The large body has record batches, and may be as large as a request of Kafka's protocol.</summary>
    public bool TakesBatches { get; init; }
}

/// <summary>The right that a route needs.</summary>
/// <param name="Operation">Null if a login is enough.</param>
/// <param name="PathName">The parameter of the path that names the resource.</param>
internal sealed record RouteRight(AclOperation? Operation, AclResourceType Type, string? PathName = null)
{
    public static RouteRight Login { get; } = new(Operation: null, AclResourceType.Any);

    /// <summary>The same operation on the cluster is enough.</summary>
    public bool OrOnCluster { get; init; }

    /// <summary>The path names a subject of the schema registry, which takes the rights of a topic.</summary>
    public bool IsOfSubject { get; private init; }

    public static RouteRight Cluster(AclOperation operation) => new(operation, AclResourceType.Cluster);

    public static RouteRight Topic(AclOperation operation) => new(operation, AclResourceType.Topic, "topic");

    public static RouteRight Subject(AclOperation operation) =>
        new(operation, AclResourceType.Topic, "subject") { IsOfSubject = true };

    public static RouteRight Group(AclOperation operation) => new(operation, AclResourceType.Group, "group");

    /// <summary>The route asks for each resource that it lists, or that its body names.</summary>
    public static RouteRight Each(AclOperation operation, AclResourceType type) => new(operation, type);
}

/// <param name="Type">Its type in JSON Schema. An array is given by repeating the parameter.</param>
internal sealed record QueryParameter(string Name, string Description, string Type = "string")
{
    public static QueryParameter DryRun { get; } =
        new("dry_run", "Checks the change, and does not make it.", "boolean");
}

internal static class RouteDeclarations
{
    public static void Declare(
        this RouteHandlerBuilder route,
        string summary,
        RouteRight right,
        params QueryParameter[] parameters
    ) => route.Declare(summary, new RouteInfo(right, parameters));

    public static void Declare(this RouteHandlerBuilder route, string summary, RouteInfo info) =>
        route.WithSummary(summary).WithMetadata(info);
}
