using FlyMQ.Broker.Requests;
using FlyMQ.Registry.Store;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace FlyMQ.Registry.Routes;

/// <summary>Finds the route of a request. It reads the path as it was sent, because a subject may have <c>%2F</c> in it.</summary>
internal sealed class RegistryRouter
{
    // A request with a body may wait for the quorum in its turn. A consumer that asks for a known id must not wait with it.
    private readonly SemaphoreSlim _turnsToRead = new(LargeTurn.AtOnce),
        _turnsToSend = new(LargeTurn.AtOnce);
    private readonly RegistryRoute[] _routes;

    public RegistryRouter(RegistryServices registry)
    {
        var (store, work) = (registry.Store, registry.Work);
        var answers = new SchemaAnswers(work);
        _routes =
        [
            .. new IdRoutes(store, answers).All,
            .. new SubjectRoutes(store, answers, work).All,
            .. new RegistrationRoutes(store, answers, registry.Registrations).All,
            .. new DeletionRoutes(registry.Deletions).All,
            .. new SettingRoutes(store, registry.Settings).All,
            new("GET", "/contexts", call => call.Answer.ListAsync(["."])),
            new("GET", "/", call => call.Answer.ObjectAsync(_ => { })),
        ];
    }

    /// <exception cref="RegistryError">The request is refused.</exception>
    public async Task AnswerAsync(HttpContext context, AdminClient client, CancellationToken cancellation)
    {
        var path = PathOf(context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget);
        if (
            Array.Find(_routes, route => route.Method == context.Request.Method && route.Matches(path)) is not { } found
        )
        {
            var allowed = string.Join(", ", _routes.Where(route => route.Matches(path)).Select(route => route.Method));
            context.Response.Headers.Allow = allowed.Length == 0 ? default : allowed;
            // Serializers ask for /associations first, and go on after a 404.
            throw allowed.Length == 0
                ? new RegistryError(StatusCodes.Status404NotFound, "HTTP 404 Not Found")
                : new RegistryError(
                    StatusCodes.Status405MethodNotAllowed,
                    $"HTTP 405 Method Not Allowed; accepted: {allowed}."
                );
        }

        using var turn = new LargeTurn(HttpMethods.IsGet(found.Method) ? _turnsToRead : _turnsToSend);
        await found
            .Answer(
                new RegistryCall(
                    context,
                    found.ValuesOf(path),
                    new RegistryRights(client, found.Name),
                    turn,
                    cancellation
                )
            )
            .ConfigureAwait(false);
    }

    private static string[] PathOf(string target)
    {
        var path = target.Split('?', 2)[0];
        // A proxy may send the whole URL.
        path = path.StartsWith('/') ? path : path.Split('/', 4).ElementAtOrDefault(3) ?? "";
        string[] parts = path.Trim('/') is { Length: > 0 } trimmed
            ? [.. trimmed.Split('/').Select(Uri.UnescapeDataString)]
            : [];
        return parts is not ["contexts", var context, ..] ? parts
            : context is "." or ":.:" ? parts[2..]
            // Clients that tidy a path drop the dot of the default context.
            : context is "subjects" or "schemas" or "compatibility" or "config" or "mode" ? parts[1..]
            : throw SubjectNames.OtherContext(context);
    }
}

/// <param name="Pattern">A part in braces stands for any one part of a path.</param>
internal sealed record RegistryRoute(string Method, string Pattern, Func<RegistryCall, Task> Answer)
{
    private readonly string[] _parts = Pattern.Split('/', StringSplitOptions.RemoveEmptyEntries);

    /// <summary>As the audit trail names it.</summary>
    public string Name { get; } = $"{Method} {Pattern}";

    public bool Matches(string[] path) =>
        path.Length == _parts.Length
        && _parts.Index().All(part => part.Item[0] == '{' || part.Item == path[part.Index]);

    public string[] ValuesOf(string[] path) => [.. path.Where((_, i) => _parts[i][0] == '{')];
}
