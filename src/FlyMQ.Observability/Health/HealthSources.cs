using FlyMQ.Broker.Requests;

namespace FlyMQ.Observability.Health;

/// <summary>The functions that the endpoint reads its facts from. It calls them from its own threads, and none of them waits.</summary>
/// <param name="Slowest">Null while there is no broker to ask.</param>
internal sealed record HealthSources(Func<HealthVerdict> Verdict, Func<IReadOnlyList<SlowRequest>?> Slowest);
