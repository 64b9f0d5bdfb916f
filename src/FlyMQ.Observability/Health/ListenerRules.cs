using System.Net;
using FlyMQ.Broker.Network;
using FlyMQ.Metadata;

namespace FlyMQ.Observability.Health;

/// <summary>Finds advertised addresses by which clients cannot reach a node of a cluster. Pure.</summary>
/// <param name="IsSpread">The nodes have different hosts, so loopback may not lead to them.</param>
/// <param name="OnLoopback">The names of this node's listeners that bind only loopback.</param>
public sealed record ListenerRules(bool IsSpread, IReadOnlyList<string> OnLoopback)
{
    public Problem? ProblemOf(ClusterImage image, int nodeId)
    {
        if (image.BrokerOrNull(nodeId) is not { Fenced: false } own)
        {
            return null;
        }

        // Clients are not told of a fenced node, and a new one may have taken its address.
        var others = (
            from broker in image.Brokers.Values
            where broker.Id != nodeId && !broker.Fenced
            from endpoint in broker.Endpoints
            select (broker.Id, endpoint)
        ).ToList();
        var shared = own.Endpoints.Select(endpoint => Shared(endpoint, others)).ToList();
        // With a further listener the node has clients, and a load balancer must not take it out.
        return (shared.Find(p => p is not null) is { } first ? first with { Severe = !shared.Contains(null) } : null)
            ?? own.Endpoints.Select(endpoint => Loopback(endpoint, others)).FirstOrDefault(p => p is not null)
            ?? Missing(own, others);
    }

    private static Problem? Shared(BrokerEndpoint own, List<(int Id, BrokerEndpoint Endpoint)> others) =>
        others.FindAll(other => other.Endpoint.Port == own.Port && HostOf(other.Endpoint) == HostOf(own))
            is [_, ..] same
            ? new Problem(
                "address_shared",
                $"{Advertises(own)}, as node {Named(same)} does. Clients reach only one of them, and cannot use the "
                    + "partitions of the others. Give each node its own address in advertised_listeners."
            )
            : null;

    // Containers on one machine may all advertise loopback, each with the port that is published for it.
    private Problem? Loopback(BrokerEndpoint own, List<(int Id, BrokerEndpoint Endpoint)> others) =>
        IsSpread
        && IsLoopback(own)
        && (
            OnLoopback.Contains(own.Listener, StringComparer.OrdinalIgnoreCase)
            || others.Exists(other => IsSameListener(own, other.Endpoint) && !IsLoopback(other.Endpoint))
        )
            ? new Problem(
                "address_loopback",
                $"{Advertises(own)}, so clients on other machines cannot use its partitions. "
                    + "Give it an address that they reach, in listeners and advertised_listeners.",
                Severe: false
            )
            : null;

    private static Problem? Missing(BrokerImage own, List<(int Id, BrokerEndpoint Endpoint)> others) =>
        others.FindAll(other => own.EndpointOf(other.Endpoint.Listener) is null) is [var (_, first), ..] lacking
            ? new Problem(
                "listener_missing",
                $"This node lacks the listener {first.Listener} of node "
                    + $"{Named(lacking.FindAll(other => IsSameListener(first, other.Endpoint)))}. Clients of that "
                    + "listener cannot use this node's partitions. Give all nodes the same names in listeners.",
                Severe: false
            )
            : null;

    private static string Advertises(BrokerEndpoint own) =>
        $"This node advertises {HostPort.Join(own.Host, own.Port)} for the listener {own.Listener}";

    private static string Named(List<(int Id, BrokerEndpoint Endpoint)> nodes) =>
        string.Join(" and ", nodes.Select(node => node.Id).Distinct());

    private static bool IsSameListener(BrokerEndpoint one, BrokerEndpoint other) =>
        one.Listener.Equals(other.Listener, StringComparison.OrdinalIgnoreCase);

    private static bool IsLoopback(BrokerEndpoint endpoint) =>
        IPAddress.TryParse(HostOf(endpoint), out var address) && IPAddress.IsLoopback(address);

    /// <summary>One spelling for each host.</summary>
    private static string HostOf(BrokerEndpoint endpoint) =>
        (IPAddress.TryParse(endpoint.Host, out var address) ? $"{address}" : endpoint.Host)
            .TrimEnd('.')
            .ToUpperInvariant() switch
        {
            "LOCALHOST" or "::1" => "127.0.0.1",
            var host => host,
        };
}
