using FlyMQ.Broker.Limits;
using static FlyMQ.Hosting.Options.OptionTypes;

namespace FlyMQ.Hosting.Options;

internal static class NetworkKeys
{
    public static readonly OptionSection Section = new("network", "The limits of client connections.");

    private static readonly NetworkLimits Defaults = new();

    public static readonly OptionKey<int> SocketRequestMaxBytes = Section.Key(
        "socket_request_max_bytes", Whole(1024), Defaults.SocketRequestMaxBytes, "The largest request; a larger one closes its connection.", "socket.request.max.bytes");

    public static readonly OptionKey<int> MaxConnections = Section.Key(
        "max_connections", Whole(0), Defaults.MaxConnections, "The maximum number of client connections. About half of the files that the process may open (LimitNOFILE of systemd, ulimit -n) is a limit as well.", "max.connections", dynamic: true);

    public static readonly OptionKey<int> MaxConnectionsPerIp = Section.Key(
        "max_connections_per_ip", Whole(0), Defaults.MaxConnectionsPerIp, "The maximum number of connections from one address.", "max.connections.per.ip", dynamic: true);

    public static readonly OptionKey<long> ConnectionsMaxIdleMs = Section.Key(
        "connections_max_idle_ms", LongOr(-1, "for never", 1), Defaults.ConnectionsMaxIdleMs, "A connection is closed when it has had no request for this time.", "connections.max.idle.ms");

    public static readonly OptionKey<long> RequestMemoryBytes = Section.Key(
        "request_memory_bytes", Long(1024 * 1024), Defaults.RequestMemoryBytes,
        "The maximum memory for large requests, of all connections together. Above it the broker stops reading from connections. One address gets half of it. Large responses may take another 50 % on top. At least socket_request_max_bytes.", "queued.max.request.bytes");

    public static readonly OptionKey<long> ConnectionMemoryBytes = Section.Key(
        "connection_memory_bytes", LongOr(0, "for an eighth of the memory that the process may have", 1024 * 1024), Defaults.ConnectionMemoryBytes,
        "The maximum memory of all connections together, apart from large requests and responses. At half of it, clients that read slowly are disconnected. Above it, new connections are refused.");

    public static readonly OptionKey<int> MaxInFlightRequests = Section.Key(
        "max_in_flight_requests", Whole(1, 100_000), Defaults.MaxInFlightRequests, "The maximum number of unanswered requests of one connection. At the maximum the broker stops reading from it.");

    public static readonly OptionKey<bool> Sendfile = Section.Key(
        "sendfile", OptionTypes.Boolean, Defaults.Sendfile,
        "Sends records from segments without a copy, which halves the CPU time for consumers without TLS. In a container with a memory limit the default is false. There a client on the same machine could pin the container's page cache, and get the broker killed. With 1 GiB of memory or less the broker always copies.");

    public static NetworkLimits Read(OptionValues values) => new()
    {
        SocketRequestMaxBytes = values.Get(SocketRequestMaxBytes),
        MaxConnections = values.Get(MaxConnections),
        MaxConnectionsPerIp = values.Get(MaxConnectionsPerIp),
        ConnectionsMaxIdleMs = values.Get(ConnectionsMaxIdleMs),
        RequestMemoryBytes = values.Get(RequestMemoryBytes),
        ConnectionMemoryBytes = values.Get(ConnectionMemoryBytes),
        MaxInFlightRequests = values.Get(MaxInFlightRequests),
        Sendfile = values.Get(Sendfile),
    };
}
