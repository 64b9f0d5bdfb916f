using System.Net;
using FlyMQ.Observability.Otlp.Metrics;
using FlyMQ.Server.Options;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace FlyMQ.Server.Tests.Exporters.Otlp;

/// <summary>Endpoints that do not accept metrics. Tests with the real process cover those that do.</summary>
public sealed class OtlpMetricsEndpointTests
{
    [Theory]
    [InlineData(OtlpProtocol.Grpc, 200, "8", "it answers gRPC status 8 too much.")]
    [InlineData(OtlpProtocol.Grpc, 200, null, "its answer is no gRPC.")]
    [InlineData(OtlpProtocol.Grpc, 404, null, "it answers 404 Not Found.")]
    [InlineData(OtlpProtocol.HttpProtobuf, 503, null, "it answers 503 Service Unavailable.")]
    public async Task Refusal_is_reported_in_the_words_of_the_endpoint(OtlpProtocol protocol, int status, string? grpcStatus, string problem)
    {
        await using var server = await ServeAsync(protocol, context =>
        {
            context.Response.StatusCode = status;
            if (grpcStatus is not null)
            {
                context.Response.AppendTrailer("grpc-status", grpcStatus);
                context.Response.AppendTrailer("grpc-message", "too much");
            }

            return context.Response.Body.WriteAsync(new byte[5]).AsTask();
        });
        using var endpoint = Endpoint(protocol, server);
        Assert.False((await endpoint.SendAsync(new byte[10], CancellationToken.None)).Taken);
        Assert.Equal(problem, endpoint.Problem);
    }

    [Theory]
    [InlineData(OtlpProtocol.Grpc, "00000000040A020807", 7)]
    [InlineData(OtlpProtocol.Grpc, "0000000000", 0)]
    [InlineData(OtlpProtocol.HttpProtobuf, "0A020807", 7)]
    [InlineData(OtlpProtocol.HttpProtobuf, "", 0)]
    public async Task Endpoint_may_accept_a_request_and_reject_some_of_its_points(OtlpProtocol protocol, string body, long rejected)
    {
        await using var server = await ServeAsync(protocol, context =>
        {
            if (protocol == OtlpProtocol.Grpc)
            {
                context.Response.AppendTrailer("grpc-status", "0");
            }

            return context.Response.Body.WriteAsync(Convert.FromHexString(body)).AsTask();
        });
        using var endpoint = Endpoint(protocol, server);
        Assert.Equal(new OtlpAnswer(true, rejected), await endpoint.SendAsync(new byte[10], CancellationToken.None));
    }

    [Theory]
    [InlineData("0A0508AC021200", 300)]
    // A message before the number, and fields that are not known.
    [InlineData("1D000000000A0F120361626319000000000000000008", 0)]
    [InlineData("1D000000000A101203616263190000000000000000087F", 127)]
    // Only a warning, nothing at all, and what is no protobuf.
    [InlineData("0A0512036261640A", 0)]
    [InlineData("0A00", 0)]
    [InlineData("0AFF", 0)]
    [InlineData("FFFFFFFFFFFFFFFFFFFFFF", 0)]
    [InlineData("3C68746D6C3E", 0)]
    public void Number_of_rejected_points_is_read_from_the_answer(string answer, long rejected) => Assert.Equal(rejected, OtlpAnswer.Rejected(Convert.FromHexString(answer), isGrpc: false));

    [Fact]
    public async Task Endpoint_that_does_not_answer_in_time_has_not_accepted_the_metrics()
    {
        var held = new TaskCompletionSource();
        await using var server = await ServeAsync(OtlpProtocol.Grpc, _ => held.Task);
        using var endpoint = Endpoint(OtlpProtocol.Grpc, server, timeoutMs: 200);
        Assert.False((await endpoint.SendAsync(new byte[10], CancellationToken.None)).Taken);
        Assert.Equal("it does not answer in time.", endpoint.Problem);
        using var impatient = new CancellationTokenSource(50);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => endpoint.SendAsync(new byte[10], impatient.Token));
        held.SetResult();
    }

    private static OtlpMetricsEndpoint Endpoint(OtlpProtocol protocol, WebApplication server, int timeoutMs = 10_000) => new(
        new OtlpMetricsOptions().Connection with { Endpoint = OtlpEndpoint.TryParse(server.Urls.Single(), out var address) ? address! : throw new InvalidOperationException(), Protocol = protocol, TimeoutMs = timeoutMs });

    private static async Task<WebApplication> ServeAsync(OtlpProtocol protocol, RequestDelegate answer)
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
            kestrel.Listen(IPAddress.Loopback, 0, listen => listen.Protocols = protocol == OtlpProtocol.Grpc ? HttpProtocols.Http2 : HttpProtocols.Http1));
        var server = builder.Build();
        server.Run(answer);
        await server.StartAsync();
        return server;
    }
}
