using System.Net;
using FlyMQ.Broker.Requests;
using FlyMQ.Observability.Health;

namespace FlyMQ.Hosting.Running;

/// <summary>A broker that serves clients, as the process around it sees it.</summary>
public interface IRunningBroker : IAsyncDisposable
{
    /// <summary>Every listener with the ports it got, in the order of the configuration.</summary>
    IReadOnlyList<BoundListener> Listeners { get; }

    /// <summary>The port that serves metrics, as soon as it is bound; null when metrics are off or the port could not be bound. Never faults.</summary>
    Task<int?> MetricsPort { get; }

    /// <summary>The port that serves the admin API; null when it is off or the port could not be bound.</summary>
    int? AdminPort => null;

    /// <summary>The port that serves the schema registry; null when it is off or the port could not be bound.</summary>
    int? SchemaRegistryPort => null;

    /// <summary>The password of the user <c>admin</c>, if this start has made one; null otherwise.</summary>
    string? NewAdminPassword => null;

    /// <summary>How it is, for the health endpoint: read without waiting and without a lock of the message path, from any thread.</summary>
    ServingFacts Look();

    /// <summary>Lets go of memory that is only kept to be used again. From any thread, while it serves.</summary>
    void GiveBackMemory();

    /// <summary>The slowest requests of the last minutes, the slowest first; from any thread.</summary>
    IReadOnlyList<SlowRequest> SlowestRequests();

    /// <summary>
    /// Takes no more connections, answers the requests in flight, closes the logs and leaves the marker of a clean shutdown.
    /// Cancellation abandons the wait; the next start then recovers as after a crash.
    /// </summary>
    /// <exception cref="IOException">The storage has failed, now or earlier. There is no marker, and the next start recovers.</exception>
    Task StopAsync(CancellationToken cancellation);
}

/// <summary>A listener in service.</summary>
/// <param name="Bound">Every socket's address.</param>
/// <param name="Advertised">The address that clients are told to connect to.</param>
public sealed record BoundListener(string Name, IReadOnlyList<IPEndPoint> Bound, DnsEndPoint Advertised);
