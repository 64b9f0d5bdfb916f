using System.Net;
using FlyMQ.Broker.Network;

namespace FlyMQ.Hosting.Options;

/// <summary>One entry of <c>cluster.nodes</c>: the address at which the other nodes reach a node.</summary>
public sealed record ClusterNode(int Id, string Host, int Port)
{
    public EndPoint Address =>
        IPAddress.TryParse(Host, out var ip) ? new IPEndPoint(ip, Port) : new DnsEndPoint(Host, Port);

    public bool IsLoopback =>
        IPAddress.TryParse(Host, out var ip)
            ? IPAddress.IsLoopback(ip)
            : Host.Equals("localhost", StringComparison.OrdinalIgnoreCase);

    public override string ToString() => $"{Id}={HostPort.Join(Host, Port)}";
}
