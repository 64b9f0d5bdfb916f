using FlyMQ.Broker.ClientMetrics;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol.Messages.Telemetry;

namespace FlyMQ.Broker.Apis.Telemetry;

/// <summary>Handles PushTelemetry (KIP-714): receives a client's own metrics.</summary>
internal sealed class PushTelemetryHandler(ClientTelemetry telemetry) : IApiHandler<PushTelemetryRequest, PushTelemetryResponse>
{
    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Nothing(because: "Every client may push its own metrics, as in Kafka.");

    public async ValueTask<PushTelemetryResponse> HandleAsync(PushTelemetryRequest request, RequestContext context) =>
        new() { ErrorCode = await telemetry.PushAsync(request, context).ConfigureAwait(false) };
}
