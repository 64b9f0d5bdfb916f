using System.Net;
using FlyMQ.Admin.Console;
using FlyMQ.Admin.Routing;
using FlyMQ.Broker.Requests;
using FlyMQ.Http;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Admin.Api;

/// <summary>Answers requests: checks the password and the rate of requests, and lets the routes answer.</summary>
/// <param name="newClient">Makes the client of a new connection.</param>
/// <param name="router">Built for the first request that gets past the login.</param>
public sealed class AdminApi(Func<IPEndPoint, AdminClient> newClient, Lazy<AdminRouter> router, AdminCounts counts, TimeProvider time, ILoggerFactory loggers) : IHttpApi
{
    private readonly AdminEvents _events = new(loggers.CreateLogger("FlyMQ.Admin"));
    private readonly RequestRates _rates = new(time);
    private readonly ConsoleLogin _console = new(new ConsoleSessions(time));

    public int MaxConnections => AdminConnections.Max;

    public int MaxRequestLineBytes => RequestLine.MaxBytes;

    public AdminCounts Counts => counts;

    public IListenerEvents Events => _events;

    public TrustedProxies Proxies { get; init; } = new([], loggers);

    public AdminClient NewClient(IPEndPoint remote) => newClient(remote);

    public async Task AnswerAsync(HttpContext context)
    {
        var connection = context.Features.GetRequiredFeature<AdminConnection>();
        connection.Set(isAsking: true);
        try
        {
            SafeHeaders.Set(context.Response);
            if (await FindProblemAsync(context, connection).ConfigureAwait(false) is { } problem)
            {
                counts.CountRefused();
                await problem.WriteAsync(context.Response).ConfigureAwait(false);
            }
            else
            {
                counts.CountAnswered();
            }
        }
        catch (OperationCanceledException) when (context.RequestAborted.IsCancellationRequested)
        {
            // The client has disconnected, or had to.
        }
        catch (Exception error)
        {
            counts.CountRefused();
            await TellAsync(context, error).ConfigureAwait(false);
        }
        finally
        {
            connection.Set(isAsking: false);
        }
    }

    /// <summary>Answers the request, unless there is something wrong with it.</summary>
    private async Task<HttpProblem?> FindProblemAsync(HttpContext context, AdminConnection connection)
    {
        var (request, response) = (context.Request, context.Response);
        if (ConsoleFiles.Serves(request.Path))
        {
            return await ConsoleFiles.AnswerAsync(context).ConfigureAwait(false);
        }

        var (remote, isProxy) = Proxies.ClientOf(context);
        connection.Client.ComesFrom(remote, isProxy);
        if (request.Path == ConsoleLogin.Path)
        {
            return await _console.AnswerAsync(context, connection.Client).ConfigureAwait(false);
        }

        var (user, refusal) = ConsoleLogin.IsUsedBy(request) ? _console.Resume(context, connection.Client) : await LogInAsync(context, connection.Client).ConfigureAwait(false);
        if (user is null)
        {
            return refusal;
        }

        if (_rates.Count(user) is { } wait)
        {
            return new HttpProblem(StatusCodes.Status429TooManyRequests, $"A user may send {RequestRates.MaxPerMinute} requests in a minute. An export has all events at once.") { RetryAfter = wait };
        }

        return await router.Value.AnswerAsync(context, connection).ConfigureAwait(false);
    }

    private static async Task<(string? User, HttpProblem? Refusal)> LogInAsync(HttpContext context, AdminClient client)
    {
        const string challenge = "Basic realm=\"FlyMQ\", charset=\"UTF-8\"";
        if (BasicCredentials.Read(context.Request.Headers.Authorization) is not { } credentials)
        {
            context.Response.Headers.WWWAuthenticate = challenge;
            return (null, new HttpProblem(StatusCodes.Status401Unauthorized, "The API asks for a user's name and password: curl -u admin:PASSWORD. The first start of the broker has shown the password of admin, and keeps it in the file admin-password of its data folder."));
        }

        var login = await client.LogInAsync(credentials.User, credentials.Password, context.Request.Headers.UserAgent, context.RequestAborted).ConfigureAwait(false);
        return login.IsRight ? (credentials.User, null) : (null, LoginRefusal.Of(login, context.Response, challenge));
    }

    private async Task TellAsync(HttpContext context, Exception error)
    {
        var isOfTrail = error is IOException or UnauthorizedAccessException;
        if (isOfTrail)
        {
            _events.TrailNotRead(error.Message);
        }
        else
        {
            _events.Failed(error, $"{context.Request.Method} {context.Request.Path}");
        }

        if (context.Response.HasStarted)
        {
            // Half an answer must not look like a whole one.
            context.Abort();
            return;
        }

        context.Response.Clear();
        SafeHeaders.Set(context.Response);
        await new HttpProblem(
            StatusCodes.Status500InternalServerError, isOfTrail ? $"The audit trail cannot be read: {error.Message}" : "The broker has an error, which its log describes.").WriteAsync(context.Response).ConfigureAwait(false);
    }
}
