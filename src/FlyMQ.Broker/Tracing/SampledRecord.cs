using System.Diagnostics;
using FlyMQ.Records;

namespace FlyMQ.Broker.Tracing;

/// <summary>A span of a producer whose trace is recorded, and the last record of a batch that carries it.</summary>
internal sealed record SampledRecord(Offset Offset, ActivityContext Context);
