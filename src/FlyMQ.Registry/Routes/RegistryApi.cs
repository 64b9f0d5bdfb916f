using System.Net;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Requests;
using FlyMQ.Http;
using FlyMQ.Registry.Store;
using FlyMQ.Schemas;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;

namespace FlyMQ.Registry.Routes;

/// <summary>Answers the requests of the schema registry: finds out who asks, lets the routes answer, and words their refusals.</summary>
/// <param name="newClient">Makes the client of a new connection.</param>
public sealed class RegistryApi(
    RegistryParts parts,
    Lazy<RegistryServices> registry,
    Func<IPEndPoint, AdminClient> newClient,
    TrustedProxies proxies,
    RegistryEvents events
) : IHttpApi
{
    private const string Challenge = "Basic realm=\"FlyMQ\", charset=\"UTF-8\"";

    /// <summary>Clients give up after as long. It also bounds how long a slow one keeps a turn.</summary>
    private static readonly TimeSpan RequestTime = TimeSpan.FromSeconds(60);

    /// <summary>A client that hangs within a large body or answer loses its turn after seconds.</summary>
    private static readonly MinDataRate LeastRate = new(bytesPerSecond: 64 << 10, TimeSpan.FromSeconds(5));

    // Built for the first request.
    private readonly Lazy<RegistryRouter> _router = new(() => new RegistryRouter(registry.Value));

    public int MaxConnections => parts.MaxConnections;

    /// <summary>The longest subject, with every character escaped.</summary>
    public int MaxRequestLineBytes => 16 * SubjectNames.MaxLength;

    public AdminCounts Counts { get; } = new();

    public IListenerEvents Events => events;

    public AdminClient NewClient(IPEndPoint remote) => newClient(remote);

    public async Task AnswerAsync(HttpContext context)
    {
        var connection = context.Features.GetRequiredFeature<AdminConnection>();
        context.Features.GetRequiredFeature<IHttpMinRequestBodyDataRateFeature>().MinDataRate = LeastRate;
        context.Features.GetRequiredFeature<IHttpMinResponseDataRateFeature>().MinDataRate = LeastRate;
        connection.Set(isAsking: true);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted);
        limit.CancelAfter(RequestTime);
        try
        {
            SafeHeaders.Set(context.Response);
            await AdmitAsync(context, connection.Client).ConfigureAwait(false);
            await _router.Value.AnswerAsync(context, connection.Client, limit.Token).ConfigureAwait(false);
        }
        catch (Exception error)
        {
            await RefuseAsync(context, error).ConfigureAwait(false);
        }
        finally
        {
            connection.Set(isAsking: false);
        }
    }

    private async Task AdmitAsync(HttpContext context, AdminClient client)
    {
        var (request, host) = (context.Request, context.Request.Host);
        var (remote, isProxy) = proxies.ClientOf(context);
        client.ComesFrom(remote, isProxy);
        var credentials = BasicCredentials.Read(request.Headers.Authorization) is { User.Length: > 0 } given
            ? given
            : (BasicCredentials?)null;
        if (
            BrowserRules.RefusalOf(
                request,
                parts,
                isAnonymous: credentials is null && parts.AdmitsAnonymous,
                isForwarded: request.Host != host
            ) is
            { } refusal
        )
        {
            throw refusal;
        }

        if (credentials is var (user, password))
        {
            var login = await client
                .LogInAsync(user, password, request.Headers.UserAgent, context.RequestAborted)
                .ConfigureAwait(false);
            if (!login.IsRight)
            {
                var problem = LoginRefusal.Of(login, context.Response, Challenge);
                throw new RegistryError(
                    problem.RetryAfter is null ? RegistryError.Unauthorized : problem.Status,
                    problem.Detail
                );
            }
        }
        else if (parts.AdmitsAnonymous)
        {
            client.BeAnonymous(request.Headers.UserAgent);
        }
        else
        {
            context.Response.Headers.WWWAuthenticate = Challenge;
            throw new RegistryError(
                RegistryError.Unauthorized,
                "The registry asks for the name and password of one of the broker's users (basic.auth.user.info)."
            );
        }
    }

    private async Task RefuseAsync(HttpContext context, Exception error)
    {
        var refusal = error switch
        {
            RegistryError known => known,
            SchemaException invalid => RegistryError.Of(invalid),
            NoMemoryException => new RegistryError(
                StatusCodes.Status503ServiceUnavailable,
                $"{error.Message} Try again later."
            ),
            Microsoft.AspNetCore.Http.BadHttpRequestException bad => new RegistryError(bad.StatusCode, bad.Message),
            OperationCanceledException => new RegistryError(
                RegistryError.Timeout,
                "The request has timed out. A change may still take effect."
            ),
            // Only the client's connection is read and written here.
            IOException => new RegistryError(StatusCodes.Status400BadRequest, error.Message),
            _ => null,
        };
        if (refusal is null)
        {
            events.Failed(error, $"{context.Request.Method} {context.Request.Path}");
        }

        if (context.Response.HasStarted || context.RequestAborted.IsCancellationRequested)
        {
            // Half an answer must not look like a whole one.
            context.Abort();
            return;
        }

        await RegistryAnswer
            .ErrorAsync(
                context.Response,
                refusal
                    ?? new RegistryError(
                        StatusCodes.Status500InternalServerError,
                        "The broker has an error, which its log describes."
                    )
            )
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
