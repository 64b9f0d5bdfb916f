using System.Net;
using FlyMQ.Broker.Requests;
using FlyMQ.Hosting.Running;
using FlyMQ.Observability.Health;

namespace FlyMQ.Server.Tests.Running;

internal sealed class FakeBroker : IRunningBroker
{
    public IReadOnlyList<BoundListener> Listeners { get; } =
        [new("clients", [new IPEndPoint(IPAddress.Loopback, 19092), new IPEndPoint(IPAddress.IPv6Loopback, 19092)], new DnsEndPoint("localhost", 19092))];

    public Task<int?> MetricsPort { get; init; } = Task.FromResult<int?>(9094);

    public int? AdminPort { get; init; } = 8080;

    public int? SchemaRegistryPort => 8081;

    public Func<CancellationToken, Task> OnStop { get; init; } = _ => Task.CompletedTask;

    public ServingFacts Facts { get; init; } = new() { LeaderId = 1, ConnectionLimit = 100 };

    public Action OnDispose { get; init; } = () => { };

    public int Stops { get; private set; }

    public bool Disposed { get; private set; }

    public ServingFacts Look() => Facts;

    public void GiveBackMemory()
    {
    }

    public IReadOnlyList<SlowRequest> SlowestRequests() => [];

    public Task StopAsync(CancellationToken cancellation)
    {
        Stops++;
        return OnStop(cancellation);
    }

    public ValueTask DisposeAsync()
    {
        OnDispose();
        Disposed = true;
        return ValueTask.CompletedTask;
    }
}
