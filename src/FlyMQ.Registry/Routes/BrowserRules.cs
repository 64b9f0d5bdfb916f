using System.Net;
using Microsoft.AspNetCore.Http;

namespace FlyMQ.Registry.Routes;

/// <summary>Keeps web pages away from the registry. A browser on a developer's machine reaches loopback, and needs no password there.</summary>
internal static class BrowserRules
{
    /// <summary>The refusal of a request that a page may have made; null if it is none.</summary>
    /// <param name="isForwarded">A trusted proxy has passed it on, and answers for its host.</param>
    public static RegistryError? RefusalOf(HttpRequest request, RegistryParts parts, bool isAnonymous, bool isForwarded)
    {
        // A browser names the page in every request that changes something, and adds a password that it remembers.
        if (request.Headers.Origin.Count > 0 && !HttpMethods.IsGet(request.Method))
        {
            return new RegistryError(
                RegistryError.Forbidden,
                "The registry takes no changes from web pages. This request has the header Origin."
            );
        }

        // A page whose own name has been pointed at loopback could read the answers.
        if (isAnonymous && parts.IsLoopback && !isForwarded && !IsOfThisMachine(request.Host.Host, parts.Host))
        {
            return new RegistryError(
                RegistryError.Forbidden,
                "Without a password, the header Host has to be localhost or an IP address."
            );
        }

        // A page can send forms and plain text anywhere.
        return
            isAnonymous
            && (HttpMethods.IsPost(request.Method) || HttpMethods.IsPut(request.Method))
            && !IsJson(request.ContentType)
            ? new RegistryError(
                StatusCodes.Status415UnsupportedMediaType,
                $"The request needs the header Content-Type: {RegistryAnswer.MediaType}, or application/json."
            )
            : null;
    }

    private static bool IsOfThisMachine(string host, string listening) =>
        host.Length == 0
        || IPAddress.TryParse(host, out _)
        || host.Equals(listening, StringComparison.OrdinalIgnoreCase)
        || $".{host}".EndsWith(".localhost", StringComparison.OrdinalIgnoreCase);

    private static bool IsJson(string? contentType) =>
        contentType?.Split(';')[0].Trim().ToLowerInvariant()
            is "application/json"
                or "application/vnd.schemaregistry+json"
                or RegistryAnswer.MediaType;
}
