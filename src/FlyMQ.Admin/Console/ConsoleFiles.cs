using System.Collections.Concurrent;
using System.Security.Cryptography;
using FlyMQ.Http;
using Microsoft.AspNetCore.Http;

namespace FlyMQ.Admin.Console;

/// <summary>
/// Serves the console's files, which hold no data and need no login. They are resources of this assembly, so they take
/// no memory until somebody asks.
/// </summary>
internal static class ConsoleFiles
{
    /// <summary>
    /// Only these files may run, and they may talk only to this broker. With trusted types the browser refuses to parse
    /// a string as HTML, so a mistake in a page cannot turn a record into markup.
    /// </summary>
    private const string Policy =
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; font-src 'self'; connect-src 'self'; "
        + "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
        + "require-trusted-types-for 'script'; trusted-types default";

    private const int PieceBytes = 16 * 1024;
    private const string Folder = "/console";
    private const string Page = Folder + "/index.html";

    private static readonly ConcurrentDictionary<string, string> Tags = new(StringComparer.Ordinal);

    public static bool Serves(PathString path) => path == "/" || path.StartsWithSegments(Folder);

    public static async Task<HttpProblem?> AnswerAsync(HttpContext context)
    {
        var (request, response) = (context.Request, context.Response);
        if (!HttpMethods.IsGet(request.Method) && !HttpMethods.IsHead(request.Method))
        {
            response.Headers.Allow = "GET, HEAD";
            return new HttpProblem(StatusCodes.Status405MethodNotAllowed, "The console's files accept GET, HEAD.");
        }

        // The page's links are relative, so it works only at the root.
        var name = request.Path == "/" ? Page : request.Path.Value!;
        using var file = request.Path == Page ? null : typeof(ConsoleFiles).Assembly.GetManifestResourceStream(name);
        if (file is null)
        {
            return new HttpProblem(StatusCodes.Status404NotFound, "There is no such file. The console is at /.");
        }

        // A browser keeps the file, but asks each time whether an upgrade has changed it.
        response.Headers.CacheControl = "no-cache";
        response.Headers.ETag = Tags.GetOrAdd(name, (_, content) => TagOf(content), file);
        response.Headers.ContentSecurityPolicy = Policy;
        if (request.Headers.IfNoneMatch == response.Headers.ETag)
        {
            response.StatusCode = StatusCodes.Status304NotModified;
            return null;
        }

        (response.ContentType, response.ContentLength) = (TypeOf(name), file.Length);
        if (HttpMethods.IsGet(request.Method))
        {
            file.Position = 0;
            // The copy waits for the client after each piece, so a slow one does not hold a whole file in memory.
            await file.CopyToAsync(response.Body, PieceBytes, context.RequestAborted).ConfigureAwait(false);
        }

        return null;
    }

    private static string TagOf(Stream content) => $"\"{Convert.ToHexStringLower(SHA256.HashData(content), 0, 12)}\"";

    private static string TypeOf(string name) =>
        Path.GetExtension(name) switch
        {
            ".html" => "text/html; charset=utf-8",
            ".js" => "text/javascript; charset=utf-8",
            ".css" => "text/css; charset=utf-8",
            ".svg" => "image/svg+xml",
            ".woff2" => "font/woff2",
            _ => "application/octet-stream",
        };
}
