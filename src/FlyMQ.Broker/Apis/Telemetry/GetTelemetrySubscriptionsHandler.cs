using FlyMQ.Broker.ClientMetrics;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol.Messages.Telemetry;

namespace FlyMQ.Broker.Apis.Telemetry;

/// <summary>Handles GetTelemetrySubscriptions (KIP-714): tells a client which metrics to push, and how often. A new client also gets its instance id.</summary>
internal sealed class GetTelemetrySubscriptionsHandler(ClientTelemetry telemetry) : IApiHandler<GetTelemetrySubscriptionsRequest, GetTelemetrySubscriptionsResponse>
{
    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Nothing(because: "Every client may push its own metrics, as in Kafka.");

    public ValueTask<GetTelemetrySubscriptionsResponse> HandleAsync(GetTelemetrySubscriptionsRequest request, RequestContext context) =>
        telemetry.SubscribeAsync(request, context);
}
