using System.Net;

namespace FlyMQ.Hosting.Options;

/// <summary>Chooses the host that a node of a cluster advertises on a listener with TLS, where none is configured.</summary>
internal static class CertifiedHost
{
    /// <summary>
    /// The node's own host if the certificate is for it, or else a name in the certificate that leads to this node alone.
    /// Nodes may share a certificate, so its first name will not do. Without such a name the own host stays, and the
    /// health check says so.
    /// </summary>
    /// <param name="own">The host at which the other nodes reach this one.</param>
    public static string Of(string own, string? certificateFile, Surroundings surroundings)
    {
        if (certificateFile is null || surroundings.NamesIn(certificateFile) is not { } names || names.Covers(own))
        {
            return own;
        }

        var addresses = IPAddress.TryParse(own, out var given) ? [given] : surroundings.Resolve(own);
        var machine = surroundings.MachineName;
        var hosts = names
            .Hosts.Select(host => host is ['*', '.', ..] ? machine + host[1..] : host)
            .Where(host => !host.Equals("localhost", StringComparison.OrdinalIgnoreCase) && names.Covers(host))
            .ToList();
        return hosts.Find(LeadsOnlyHere) ?? hosts.Find(IsMachineName) ?? own;

        // A name for bootstrapping leads to the other nodes too.
        bool LeadsOnlyHere(string host) =>
            surroundings.Resolve(host).Where(a => addresses.Any(b => a.AddressFamily == b.AddressFamily)).ToList()
                is [_, ..] found
            && found.TrueForAll(addresses.Contains);

        // Debian resolves a machine's own name to 127.0.1.1.
        bool IsMachineName(string host) =>
            host.Split('.')[0].Equals(machine, StringComparison.OrdinalIgnoreCase)
            && surroundings.Resolve(host) is [_, ..] found
            && found.All(IPAddress.IsLoopback);
    }
}
