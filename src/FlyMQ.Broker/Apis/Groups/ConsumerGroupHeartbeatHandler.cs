using FlyMQ.Broker.Authorization;
using FlyMQ.Broker.Dispatch;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Groups;

namespace FlyMQ.Broker.Apis.Groups;

/// <summary>
/// Handles ConsumerGroupHeartbeat (KIP-848) by refusing it, as Kafka does while that protocol is off. The API has to be
/// advertised, because librdkafka otherwise waits for ever and reports nothing.
/// </summary>
internal sealed class ConsumerGroupHeartbeatHandler
    : IApiHandler<ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse>
{
    public RequiredAccess RequiredAccess { get; } =
        RequiredAccess.Nothing(because: "The request is refused for every client.");

    public ValueTask<ConsumerGroupHeartbeatResponse> HandleAsync(
        ConsumerGroupHeartbeatRequest request,
        RequestContext context
    ) =>
        ValueTask.FromResult(
            new ConsumerGroupHeartbeatResponse
            {
                ErrorCode = ErrorCode.UnsupportedVersion,
                ErrorMessage = "FlyMQ does not have group.protocol=consumer. Set group.protocol=classic.",
            }
        );
}
