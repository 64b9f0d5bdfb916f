using System.Text;
using System.Text.Json;
using FlyMQ.Broker.Requests;
using FlyMQ.Http;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace FlyMQ.Admin.Console;

/// <summary>
/// Logs browsers in and out. A session has two secrets, and each request needs both. Scripts cannot read the cookie.
/// Other origins cannot read the token, nor send its header, because the API allows no cross-origin requests. The
/// cookie alone would not do: a browser also sends it to, and from, the other ports of the same host.
/// </summary>
internal sealed class ConsoleLogin(ConsoleSessions sessions)
{
    public const string Path = "/session";

    /// <summary>The token's header. It is also the challenge of a 401, because Basic would open the browser's dialog.</summary>
    public const string Header = SessionHeader.Name;

    private const string CookiePrefix = "flymq";

    private const int MaxBodyBytes = 16 * 1024;

    public static bool IsUsedBy(HttpRequest request) => request.Headers.ContainsKey(Header);

    /// <summary>Gives a request the user of its session.</summary>
    public (string? User, HttpProblem? Refusal) Resume(HttpContext context, AdminClient client)
    {
        if (SessionOf(context.Request) is not (_, { } session))
        {
            context.Response.Headers.WWWAuthenticate = Header;
            return (null, new HttpProblem(StatusCodes.Status401Unauthorized, "The session has ended. Log in again."));
        }

        client.Resume(session, context.Request.Headers.UserAgent);
        return (session.User, null);
    }

    /// <summary>Answers a request for <see cref="Path"/>: POST logs in, and DELETE logs out.</summary>
    public async Task<HttpProblem?> AnswerAsync(HttpContext context, AdminClient client)
    {
        var (request, response) = (context.Request, context.Response);
        if (!HttpMethods.IsPost(request.Method) && !HttpMethods.IsDelete(request.Method))
        {
            response.Headers.Allow = "POST, DELETE";
            return new HttpProblem(StatusCodes.Status405MethodNotAllowed, $"{Path} accepts POST, DELETE.");
        }

        // Another site's form must not log a browser in as a user of that site's choice.
        if (!IsUsedBy(request))
        {
            return new HttpProblem(
                StatusCodes.Status403Forbidden,
                "Sessions are for the console at /. A program sends its password with each request: curl -u admin:PASSWORD."
            );
        }

        if (HttpMethods.IsPost(request.Method))
        {
            return await LogInAsync(context, client).ConfigureAwait(false);
        }

        if (EndSessionOf(request))
        {
            response.Headers.SetCookie = $"{CookieName(request)}=; Max-Age=0";
        }

        response.StatusCode = StatusCodes.Status204NoContent;
        return null;
    }

    private async Task<HttpProblem?> LogInAsync(HttpContext context, AdminClient client)
    {
        var (request, response) = (context.Request, context.Response);
        if (await ReadAsync(context).ConfigureAwait(false) is not var (user, password))
        {
            return new HttpProblem(
                StatusCodes.Status400BadRequest,
                $"A login is a JSON object with user and password, of at most {MaxBodyBytes} bytes."
            );
        }

        var (answer, session) = await client
            .OpenSessionAsync(user, Encoding.UTF8.GetBytes(password), request.Headers.UserAgent, context.RequestAborted)
            .ConfigureAwait(false);
        if (session is null)
        {
            return LoginRefusal.Of(answer, response, Header);
        }

        EndSessionOf(request);
        var (cookie, token) = sessions.Add(session);
        // Behind a proxy only the origin tells that the browser speaks https. Without a Path, the cookie gets the proxy's.
        var isSecure =
            request.IsHttps || request.Headers.Origin.ToString().StartsWith("https:", StringComparison.Ordinal);
        response.Headers.SetCookie =
            $"{CookieName(request)}={cookie}; HttpOnly; SameSite=Strict{(isSecure ? "; Secure" : "")}";
        response.ContentType = "application/json";
        await response.WriteAsync($"{{\"token\":\"{token}\"}}\n", context.RequestAborted).ConfigureAwait(false);
        return null;
    }

    private static async Task<(string User, string Password)?> ReadAsync(HttpContext context)
    {
        context.Features.GetRequiredFeature<IHttpMaxRequestBodySizeFeature>().MaxRequestBodySize = MaxBodyBytes;
        try
        {
            using var body = await JsonDocument
                .ParseAsync(context.Request.Body, default, context.RequestAborted)
                .ConfigureAwait(false);
            return (TextOf("user"), TextOf("password")) is ({ } user, { } password) ? (user, password) : null;

            string? TextOf(string name) =>
                body.RootElement.TryGetProperty(name, out var text) ? text.GetString() : null;
        }
        catch (Exception error) when (error is JsonException or InvalidOperationException or IOException)
        {
            // The body is not JSON, has other types, is too large, or broke off.
            return null;
        }
    }

    // Cookies ignore ports, and consoles may share a host. A proxy may change Host, but leaves Origin alone.
    private static string CookieName(HttpRequest request) =>
        Uri.TryCreate(request.Headers.Origin, UriKind.Absolute, out var origin)
            ? $"{CookiePrefix}{origin.Port}"
            : $"{CookiePrefix}{request.Host.Port}";

    // The browser also sends the cookies of the host's other consoles. One under another path has the same name.
    private (string Cookie, AdminSession? Session) SessionOf(HttpRequest request) =>
        (
            from header in request.Headers.Cookie
            from pair in header.Split(';', StringSplitOptions.TrimEntries)
            where pair.StartsWith(CookiePrefix, StringComparison.Ordinal)
            let cookie = pair.Split('=', 2)[^1]
            select (cookie, Session: sessions.Find(cookie, request.Headers[Header].ToString()))
        ).FirstOrDefault(found => found.Session is not null);

    private bool EndSessionOf(HttpRequest request)
    {
        if (SessionOf(request) is not (var cookie, not null))
        {
            return false;
        }

        sessions.End(cookie);
        return true;
    }
}
