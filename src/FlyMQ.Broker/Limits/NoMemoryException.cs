namespace FlyMQ.Broker.Limits;

/// <summary>A claim has not found its memory in time. That closes the connection, unless a handler answers with an error instead.</summary>
public sealed class NoMemoryException(string reason) : CloseConnectionException(reason);
