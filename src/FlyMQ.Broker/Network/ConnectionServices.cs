using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Requests;

namespace FlyMQ.Broker.Network;

/// <summary>The services that all connections share. Each is safe to use from any thread.</summary>
public sealed record ConnectionServices(RequestDispatcher Dispatcher, ConnectionMemory ConnectionMemory, BlockPool Blocks, SlowRequests Slow, NetworkEvents Events, TimeProvider Time)
{
    /// <summary>Serves clients that have not authenticated; null where no listener has SASL.</summary>
    public AuthenticationGate? Gate { get; init; }

    /// <summary>Tells whether more than half of the places for connections are taken.</summary>
    public Func<bool> ArePlacesShort { get; init; } = static () => false;

    /// <summary>The memory of large requests and responses.</summary>
    public RequestMemory Memory => ConnectionMemory.Requests;
}
