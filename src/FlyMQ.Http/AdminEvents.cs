using System.Net;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Http;

/// <summary>Log lines of the admin API (ids 7600–7659).</summary>
public sealed partial class AdminEvents(ILogger logger) : IListenerEvents
{
    [LoggerMessage(7600, LogLevel.Information, "Admin API at {Address}")]
    public partial void Listening(string address);

    [LoggerMessage(7601, LogLevel.Warning, "The admin API is not served: {Address} (admin.listen) cannot be bound: {Reason}")]
    public partial void NotListening(string address, string reason);

    [LoggerMessage(7602, LogLevel.Warning, "Passwords of the admin API can be read on the network, because other machines reach {Address} without TLS (admin.tls)")]
    public partial void Readable(string address);

    [LoggerMessage(7603, LogLevel.Warning, "A connection to the admin API could not be accepted: {Reason}")]
    public partial void CannotAccept(string reason);

    [LoggerMessage(7604, LogLevel.Error, "The admin API could not start. The next connection tries again.")]
    public partial void NotStarted(Exception exception);

    [LoggerMessage(7605, LogLevel.Error, "The admin API could not answer {Request}.")]
    public partial void Failed(Exception exception, string request);

    [LoggerMessage(7606, LogLevel.Warning, "The admin API could not read the audit trail: {Reason}")]
    public partial void TrailNotRead(string reason);

    [LoggerMessage(7607, LogLevel.Debug, "The audit trail of node {Node} is missing in an answer: {Reason}")]
    public partial void NodeIsMissing(int node, string reason);

    [LoggerMessage(7608, LogLevel.Warning, "{Path} cannot be written, so flymq-cli needs --url to find this node: {Reason}")]
    public partial void NotAnnounced(string path, string reason);

    [LoggerMessage(7609, LogLevel.Warning, "{Proxy} forwards requests, and is not in admin.trusted_proxies. No rule by address allows them anything, and every such rule that denies applies")]
    public partial void UntrustedProxy(IPAddress proxy);

    [LoggerMessage(7620, LogLevel.Debug, "Node {Node} is missing in an answer of the admin API: {Reason}")]
    public partial void NodeDoesNotAnswer(int node, string reason);

    [LoggerMessage(7621, LogLevel.Warning, "The history of traffic and lag lacks a sample.")]
    public partial void NotSampled(Exception exception);

    [LoggerMessage(7622, LogLevel.Information, "Deleting the throttle of moves that are over: {Outcome}")]
    public partial void ThrottleSwept(string outcome);
}
