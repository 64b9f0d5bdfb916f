using System.Net;
using FlyMQ.Broker.Administration;
using FlyMQ.Security.Users;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Admin.Api;

/// <summary>Answers requests: checks the password, finds the endpoint, asks for the right that it needs, and lets it answer.</summary>
/// <param name="newClient">Makes the client of a new connection.</param>
/// <param name="endpoints">Everything that clients can ask.</param>
internal sealed class AdminApi(Func<IPEndPoint, AdminClient> newClient, IReadOnlyList<IAdminEndpoint> endpoints, AdminCounts counts, TimeProvider time, ILoggerFactory loggers)
{
    private const string Methods = "GET, HEAD";

    private readonly AdminEvents _events = new(loggers.CreateLogger("FlyMQ.Admin"));
    private readonly RequestRates _rates = new(time);

    public AdminCounts Counts => counts;

    public AdminClient NewClient(IPEndPoint remote) => newClient(remote);

    public async Task AnswerAsync(HttpContext context)
    {
        var connection = context.Features.GetRequiredFeature<AdminConnection>();
        connection.Set(isAsking: true);
        try
        {
            SetHeaders(context.Response);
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

    // Answers hold names and addresses. No cache may keep them, and no browser may take them for a page or a script.
    private static void SetHeaders(HttpResponse response)
    {
        response.Headers.CacheControl = "no-store";
        response.Headers.XContentTypeOptions = "nosniff";
        response.Headers.ContentSecurityPolicy = "default-src 'none'; frame-ancestors 'none'";
        response.Headers["Referrer-Policy"] = "no-referrer";
        response.Headers["Cross-Origin-Resource-Policy"] = "same-origin";
    }

    /// <summary>Answers the request, unless there is something wrong with it.</summary>
    private async Task<HttpProblem?> FindProblemAsync(HttpContext context, AdminConnection connection)
    {
        var (request, response) = (context.Request, context.Response);
        if (BasicCredentials.Read(request.Headers.Authorization) is not { } credentials)
        {
            response.Headers.WWWAuthenticate = "Basic realm=\"FlyMQ\", charset=\"UTF-8\"";
            return new HttpProblem(StatusCodes.Status401Unauthorized, "The API asks for a user's name and password: curl -u admin:PASSWORD. The first start of the broker has shown the password of admin, and keeps it in the file admin-password of its data folder.");
        }

        var login = await connection.Client.LogInAsync(credentials.User, credentials.Password, request.Headers.UserAgent, context.RequestAborted).ConfigureAwait(false);
        if (!login.IsRight)
        {
            return Refusal(login, response);
        }

        if (_rates.Count(credentials.User) is { } wait)
        {
            return new HttpProblem(StatusCodes.Status429TooManyRequests, $"A user may send {RequestRates.MaxPerMinute} requests in a minute. An export has all events at once.") { RetryAfter = wait };
        }

        if (endpoints.FirstOrDefault(e => e.Path == request.Path) is not { } endpoint)
        {
            return new HttpProblem(StatusCodes.Status404NotFound, $"There is nothing at this address. There is: {string.Join(", ", endpoints.Select(e => e.Path))}");
        }

        if (!HttpMethods.IsGet(request.Method) && !HttpMethods.IsHead(request.Method))
        {
            response.Headers.Allow = Methods;
            return new HttpProblem(StatusCodes.Status405MethodNotAllowed, $"{endpoint.Path} accepts {Methods}.");
        }

        if (context.Features.Get<IHttpRequestBodyDetectionFeature>() is { CanHaveBody: true })
        {
            return new HttpProblem(StatusCodes.Status413PayloadTooLarge, $"{endpoint.Path} takes no body. Write parameters into the URL.");
        }

        return connection.Client.IsAllowed(endpoint.RequiredOperation, $"GET {endpoint.Path}")
            ? await endpoint.AnswerAsync(context, connection).ConfigureAwait(false)
            : new HttpProblem(
                StatusCodes.Status403Forbidden, $"The user {credentials.User} needs the right to {endpoint.RequiredOperation} the cluster: kafka-acls --add --allow-principal 'User:{credentials.User}' --operation {endpoint.RequiredOperation} --cluster");
    }

    private static HttpProblem Refusal(PasswordAnswer login, HttpResponse response)
    {
        if (login.Wait > TimeSpan.Zero)
        {
            return new HttpProblem(StatusCodes.Status429TooManyRequests, "Too many failed logins. Passwords are not checked for a while.") { RetryAfter = login.Wait };
        }

        response.Headers.WWWAuthenticate = "Basic realm=\"FlyMQ\", charset=\"UTF-8\"";
        return new HttpProblem(StatusCodes.Status401Unauthorized, "Wrong user name or password.");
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
        SetHeaders(context.Response);
        await new HttpProblem(
            StatusCodes.Status500InternalServerError, isOfTrail ? $"The audit trail cannot be read: {error.Message}" : "The broker has an error, which its log describes.").WriteAsync(context.Response).ConfigureAwait(false);
    }
}
