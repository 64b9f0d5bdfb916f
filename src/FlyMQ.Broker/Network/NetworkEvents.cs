using System.Net;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Broker.Network;

/// <summary>The log lines of connections (ids 1000–1999).</summary>
public sealed partial class NetworkEvents(ILogger logger)
{
    [LoggerMessage(1000, LogLevel.Debug, "Connection {ConnectionId} from {Remote} on {Listener}.")]
    public partial void Connected(long connectionId, IPEndPoint remote, string listener);

    [LoggerMessage(1001, LogLevel.Debug, "Connection {ConnectionId} from {Remote} ended.")]
    public partial void Disconnected(long connectionId, IPEndPoint remote);

    [LoggerMessage(1002, LogLevel.Warning, "Closing connection {ConnectionId} from {Remote} ({ClientId}): {Reason}")]
    public partial void Closing(long connectionId, IPEndPoint remote, string? clientId, string reason);

    [LoggerMessage(1003, LogLevel.Error, "Closing connection {ConnectionId} from {Remote} ({ClientId}): {Api} failed.")]
    public partial void RequestFailed(Exception exception, long connectionId, IPEndPoint remote, string? clientId, string api);

    [LoggerMessage(1004, LogLevel.Warning, "Refusing a connection from {Remote}: {Reason}")]
    public partial void Refused(IPEndPoint remote, string reason);

    [LoggerMessage(1013, LogLevel.Warning, "Closing the connection from {Remote} to make room for {Newcomer}, whose address has far fewer connections: {Reason}")]
    public partial void Displaced(IPEndPoint remote, IPEndPoint newcomer, string reason);

    [LoggerMessage(1012, LogLevel.Warning, "Dropping the last requests of connection {ConnectionId} from {Remote}: the client has gone, and others need its place or its memory.")]
    public partial void GivenUp(long connectionId, IPEndPoint remote);

    [LoggerMessage(1007, LogLevel.Warning, "Closing connection {ConnectionId} from {Remote}: the client takes too little of its responses, and nothing for {StalledMs} ms.")]
    public partial void DoesNotRead(long connectionId, IPEndPoint remote, long stalledMs);

    [LoggerMessage(1006, LogLevel.Error, "{Api} version {Version} for connection {ConnectionId} from {Remote}: the response cannot be encoded, an error is sent instead. {Reason}")]
    public partial void ResponseNotEncodable(string api, short version, long connectionId, IPEndPoint remote, string reason);

    [LoggerMessage(1008, LogLevel.Warning, "Closing connection {ConnectionId} from {Remote} on {Listener} ({ClientId}), which has not authenticated: {Reason}")]
    public partial void NotAuthenticated(long connectionId, IPEndPoint remote, string listener, string? clientId, string reason);

    [LoggerMessage(1009, LogLevel.Information, "New certificates are in use: {Path}, valid until {Expiry}.")]
    public partial void CertificatesLoaded(string path, DateTimeOffset expiry);

    [LoggerMessage(1010, LogLevel.Warning, "{Reason} The old certificate stays in use, which is valid until {Expiry}.")]
    public partial void CertificatesRefused(string reason, DateTimeOffset expiry);

    [LoggerMessage(1030, LogLevel.Warning, "{Reason} Clients that check it cannot connect.")]
    public partial void CertificateInvalid(string reason);

    [LoggerMessage(1011, LogLevel.Warning, "Refusing the certificate of {Remote}, for '{Subject}' from '{Issuer}': {Faults}. It has to be valid, for clients, and from an authority of security.tls.client_authorities_file.")]
    public partial void ClientCertificateRefused(IPEndPoint remote, string subject, string issuer, string faults);

    [LoggerMessage(1005, LogLevel.Debug, "Closing connection {ConnectionId} from {Remote}: no request for {IdleMs} ms.")]
    public partial void Idle(long connectionId, IPEndPoint remote, long idleMs);
}
