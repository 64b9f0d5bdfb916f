using System.IO.Pipelines;

namespace FlyMQ.Broker.Tests;

/// <summary>The transport of a connection without a socket.</summary>
internal sealed record Duplex(PipeReader Input, PipeWriter Output) : IDuplexPipe;
