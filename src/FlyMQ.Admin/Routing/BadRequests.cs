using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using FlyMQ.Admin.Contracts;
using FlyMQ.Http;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Http.Metadata;
using Microsoft.AspNetCore.Routing;
using static Microsoft.AspNetCore.Http.StatusCodes;

namespace FlyMQ.Admin.Routing;

/// <summary>Finds the mistakes that a request can have on any route, and says how to mend them.</summary>
internal static class BadRequests
{
    /// <exception cref="ApiException">The request must not reach its route.</exception>
    public static void Check(HttpContext context, RouteEndpoint endpoint, RouteInfo info)
    {
        var request = context.Request;
        var isChange = !HttpMethods.IsGet(request.Method) && !HttpMethods.IsHead(request.Method);
        if (isChange && IsFromOtherOrigin(request))
        {
            throw new ApiException(new HttpProblem(Status403Forbidden, "A page of another origin may change nothing."));
        }

        if (
            endpoint.Metadata.GetMetadata<IAcceptsMetadata>() is null
            && context.Features.Get<IHttpRequestBodyDetectionFeature>() is { CanHaveBody: true }
        )
        {
            throw new ApiException(
                new HttpProblem(
                    Status413PayloadTooLarge,
                    $"{request.Path} takes no body. Write parameters into the URL."
                )
            );
        }

        if (!info.ChecksParameters)
        {
            CheckParameters(request.Query, isChange ? [.. info.Parameters, QueryParameter.DryRun] : info.Parameters);
        }
    }

    /// <summary>Explains a status that routing or the reading of the body has set.</summary>
    public static HttpProblem ProblemOf(HttpContext context, int status, Exception? error) =>
        new(
            status,
            status switch
            {
                Status404NotFound =>
                    $"There is nothing at this address. {AdminPaths.Root}/openapi.json lists the routes.",
                Status405MethodNotAllowed => $"{context.Request.Path} accepts {context.Response.Headers.Allow}.",
                Status413PayloadTooLarge =>
                    $"The body may have {context.Features.Get<IHttpMaxRequestBodySizeFeature>()?.MaxRequestBodySize} bytes.",
                Status415UnsupportedMediaType
                    when context.Request.Path.Value!.EndsWith("/batches", StringComparison.Ordinal) =>
                    $"The body needs Content-Type: {AdminPaths.BatchesType}.",
                Status415UnsupportedMediaType =>
                    "The body needs Content-Type: application/json. curl sends that with --json.",
                _ when error?.InnerException is JsonException json =>
                    $"The body is not accepted. {BodyMistakes.Explain(json, BodyOf(context))}",
                _ => $"The request needs a whole JSON object as its body.{BodyMistakes.FieldsOf(BodyOf(context))}",
            }
        );

    // A mistyped dry_run must not make the change.
    private static void CheckParameters(IQueryCollection query, IReadOnlyList<QueryParameter> accepted)
    {
        foreach (var (name, values) in query)
        {
            if (accepted.FirstOrDefault(p => p.Name == name) is not { } parameter)
            {
                var names = accepted.Count == 0 ? "none" : string.Join(", ", accepted.Select(p => p.Name));
                throw ApiException.Bad($"There is no parameter {name}. Accepted: {names}");
            }

            if (values.Count > 1 && parameter.Type != "array")
            {
                throw ApiException.Bad($"{name} can be given only once.");
            }
        }
    }

    // A browser sends a password that it remembers with any page's request, but only the console has a session's token.
    // Over plain http there is no Sec-Fetch-Site, and a proxy may have changed the host.
    private static bool IsFromOtherOrigin(HttpRequest request) =>
        (string?)request.Headers["Sec-Fetch-Site"] is { } site
            ? site is not ("same-origin" or "none")
            : (string?)request.Headers.Origin is { } origin
                && !request.Headers.ContainsKey(SessionHeader.Name)
                && !origin.EndsWith($"://{request.Host.Value}", StringComparison.OrdinalIgnoreCase);

    private static JsonTypeInfo? BodyOf(HttpContext context) =>
        context.GetEndpoint()?.Metadata.GetMetadata<IAcceptsMetadata>()?.RequestType is { } type
            ? AdminBodies.Of(type)
            : null;
}
