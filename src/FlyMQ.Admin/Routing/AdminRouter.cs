using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Serialization;
using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Nodes;
using FlyMQ.Broker.Limits;
using FlyMQ.Http;
using FlyMQ.Registry;
using FlyMQ.Schemas;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using static Microsoft.AspNetCore.Http.StatusCodes;

namespace FlyMQ.Admin.Routing;

/// <summary>Finds the route of a request whose user is known, and holds the request to what the route declares.</summary>
public sealed class AdminRouter : IDisposable
{
    private const int MaxLargeBodyBytes = 16 << 20;

    /// <summary>A body becomes strings, then bytes, then batches.</summary>
    private const int MemoryPerBodyByte = 4;

    /// <summary>A large body holds memory that others may need.</summary>
    private static readonly TimeSpan LargeBodyTime = TimeSpan.FromMinutes(2);

    private readonly AdminCluster _cluster;
    private readonly IReadOnlyList<IAdminEndpoint> _audit;
    private readonly Lazy<RegistryServices>? _registry;
    private readonly ServiceProvider _services;
    private readonly RequestDelegate _pipeline;

    /// <param name="map">Adds the routes.</param>
    public AdminRouter(
        Action<IEndpointRouteBuilder> map,
        AdminCluster cluster,
        IReadOnlyList<IAdminEndpoint> audit,
        Lazy<RegistryServices>? registry,
        ILoggerFactory loggers
    )
    {
        (_cluster, _audit) = (cluster, audit);
        _registry = registry;
        var services = new ServiceCollection()
            .AddOptions()
            .AddSingleton(loggers)
            .AddSingleton(typeof(ILogger<>), typeof(Logger<>))
            .AddSingleton(_ => new DiagnosticListener("FlyMQ.Admin"));
        _services = AddServices(services, cluster.Backend.Node.Time).BuildServiceProvider();
        _pipeline = new ApplicationBuilder(_services).UseRouting().Use(GuardAsync).UseEndpoints(map).Build();
    }

    public static IServiceCollection AddServices(IServiceCollection services, TimeProvider? time = null) =>
        services
            .AddRoutingCore()
            .Configure<RouteHandlerOptions>(options => options.ThrowOnBadRequest = true)
            .ConfigureHttpJsonOptions(options =>
            {
                var json = options.SerializerOptions;
                json.TypeInfoResolver = AdminBodies.All;
                json.PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower;
                json.NumberHandling = JsonNumberHandling.Strict;
                json.Converters.Add(new BodyTimes(time ?? TimeProvider.System));
                (json.RespectNullableAnnotations, json.RespectRequiredConstructorParameters) = (true, true);
            });

    /// <returns>The problem, if nothing was answered because of one.</returns>
    public async Task<HttpProblem?> AnswerAsync(HttpContext context, AdminConnection connection)
    {
        // Kestrel decodes all of a path but %2F, so the names a/b and a%2Fb would look the same.
        if (
            context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget.Split('?', 2)[0] is ['/', ..] raw
            && raw.Contains('%')
        )
        {
            context.Request.Path = new PathString(raw);
        }

        // The JSON reader can fail in the middle of a read. On Kestrel's own pipe that would break the connection.
        context.Features.Set<IRequestBodyPipeFeature>(new RequestBodyPipeFeature(context));
        context.RequestServices = _services;
        context.Features.Set(new AdminCall(context, connection, _cluster, _audit, _registry));
        try
        {
            await _pipeline(context);
        }
        catch (ApiException refused)
        {
            return refused.Problem;
        }
        catch (RegistryError refused)
        {
            return ApiException.Of(refused).Problem;
        }
        catch (SchemaException invalid)
        {
            return ApiException.Of(RegistryError.Of(invalid)).Problem;
        }
        catch (BadHttpRequestException error)
        {
            return BadRequests.ProblemOf(context, error.StatusCode, error);
        }
        catch (NoMemoryException)
        {
            return new HttpProblem(Status503ServiceUnavailable, "The broker is short of memory. Try again.");
        }

        return context.Response is { HasStarted: false, StatusCode: >= Status400BadRequest and var status }
            ? BadRequests.ProblemOf(context, status, error: null)
            : null;
    }

    public void Dispose() => _services.Dispose();

    private async Task GuardAsync(HttpContext context, RequestDelegate next)
    {
        // Routing has endpoints of its own for a wrong method or content type. They only set the status.
        if (context.GetEndpoint() is not RouteEndpoint endpoint)
        {
            await next(context);
            return;
        }

        var info = endpoint.Metadata.GetRequiredMetadata<RouteInfo>();
        var maxBytes = Math.Max(
            MaxLargeBodyBytes,
            info.TakesBatches ? _cluster.Backend.Settings.Network.SocketRequestMaxBytes : 0
        );
        if (info.TakesLargeBody)
        {
            // Before any refusal, which a client reads only when it has sent its body.
            context.Features.GetRequiredFeature<IHttpMaxRequestBodySizeFeature>().MaxRequestBodySize = maxBytes;
        }

        BadRequests.Check(context, endpoint, info);
        var call = context.Features.GetRequiredFeature<AdminCall>();
        call.Route =
            $"{endpoint.Metadata.GetRequiredMetadata<HttpMethodMetadata>().HttpMethods[0]} {endpoint.RoutePattern.RawText}";
        call.Require(info.Right);
        if (!info.TakesLargeBody)
        {
            await next(context);
            return;
        }

        var bytes = Math.Min(context.Request.ContentLength ?? MaxLargeBodyBytes, maxBytes);
        using var claim = await _cluster.Backend.Node.Guard.ClaimAsync(
            MemoryPerBodyByte * bytes,
            context.RequestAborted
        );
        using var limit = new CancellationTokenSource(LargeBodyTime);
        await using var ending = limit.Token.Register(context.Abort);
        await next(context);
    }
}
