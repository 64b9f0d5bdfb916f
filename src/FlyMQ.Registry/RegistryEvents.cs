using FlyMQ.Http;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Registry;

/// <summary>Log lines of the schema registry (ids 7660–7679).</summary>
/// <param name="isAskedFor">The operator has configured the registry. Otherwise a taken port is no warning: several nodes may share a machine.</param>
public sealed partial class RegistryEvents(ILogger logger, bool isAskedFor) : IListenerEvents
{
    [LoggerMessage(7660, LogLevel.Information, "Schema registry at {Address}")]
    public partial void Listening(string address);

    public void NotListening(string address, string reason) =>
        NotListening(isAskedFor ? LogLevel.Warning : LogLevel.Information, address, reason);

    [LoggerMessage(
        7662,
        LogLevel.Warning,
        "Passwords of the schema registry can be read on the network, because other machines reach {Address} without TLS (schemas.tls)"
    )]
    public partial void Readable(string address);

    [LoggerMessage(7663, LogLevel.Warning, "A connection to the schema registry could not be accepted: {Reason}")]
    public partial void CannotAccept(string reason);

    [LoggerMessage(7664, LogLevel.Error, "The schema registry could not start. The next connection tries again.")]
    public partial void NotStarted(Exception exception);

    [LoggerMessage(7665, LogLevel.Error, "The schema registry could not answer {Request}.")]
    public partial void Failed(Exception exception, string request);

    [LoggerMessage(
        EventId = 7661,
        Message = "This node does not serve the schema registry: {Address} (schemas.listen) cannot be bound: {Reason}"
    )]
    private partial void NotListening(LogLevel level, string address, string reason);
}
