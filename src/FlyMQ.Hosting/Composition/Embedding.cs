using FlyMQ.Broker.Producing;

namespace FlyMQ.Hosting.Composition;

/// <summary>
/// Marks a broker that runs in another program's process. Such a broker does not watch the process' memory, forces no
/// collection, publishes no meter, and has threads of its own.
/// </summary>
public sealed record Embedding(ProduceDecorator? AroundProduce);
