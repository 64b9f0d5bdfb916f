namespace FlyMQ.Broker.Limits;

/// <summary>The connection has to end, for a reason that its client caused and one log line tells.</summary>
public class CloseConnectionException(string reason) : Exception(reason);
