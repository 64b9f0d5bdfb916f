using FlyMQ.Broker.Network;
using FlyMQ.Security;

namespace FlyMQ.Hosting.Options;

/// <summary>The ways in which an accepted configuration lets in more than an operator may think. Pure.</summary>
internal static class AccessWarnings
{
    public static IEnumerable<string> Of(BrokerOptions options)
    {
        var rights = options.Authorization is null
            ? "read, write and delete everything"
            : $"act as {Principal.Anonymous}";
        foreach (var listener in options.Listeners.Where(l => l.IsAnonymous))
        {
            yield return $"The listener {listener.Name} ({listener.Address}) asks for no login. "
                + $"Every machine that reaches it can {rights} ({SecurityKeys.AllowAnonymous}).";
        }

        if (options.Schemas is { Enabled: true, AdmitsAnonymous: true, Listen.IsLoopback: false })
        {
            yield return $"The schema registry ({options.Schemas.Listen}) asks for no login. "
                + $"Every machine that reaches it can {rights} ({SecurityKeys.AllowAnonymous}).";
        }

        if (options.Authorization is null && options.Listeners.Where(l => l.Authenticates).ToList() is [_, ..] guarded)
        {
            yield return $"Clients log in on {string.Join(", ", guarded.Select(l => l.Name))}, but {AuthorizationKeys.Enabled} is off. "
                + "Every user can do everything, and can change the passwords of all others.";
        }

        if (options.Metrics is { Enabled: true, Listen.IsLoopback: false } && !options.AllowAnonymousMonitoring)
        {
            yield return OfMonitoring("the metrics", options.Metrics.Listen);
        }

        if (options.Health is { Enabled: true, Listen.IsLoopback: false } && !options.AllowAnonymousMonitoring)
        {
            yield return OfMonitoring("the health checks", options.Health.Listen);
        }

        if (OfAuthorities(options) is { } authorities)
        {
            yield return authorities;
        }
    }

    /// <summary>The warning about client certificates of the machine's authorities; null if there is no need for one.</summary>
    public static string? OfAuthorities(BrokerOptions options) =>
        options.Tls.AcceptsForeignCertificates && options.Listeners.Any(l => l.Protocol == SecurityProtocol.Ssl)
            ? "Clients get in with a certificate of any authority that this machine trusts. They are no super users, "
                + "but they have the roles and rules of whatever name it gives them. "
                + $"Name your own authority in {TlsKeys.ClientAuthoritiesFile}, or set {TlsKeys.TrustMachineAuthorities}."
            : null;

    private static string OfMonitoring(string what, ListenAddress address) =>
        $"Other machines can read {what} on {address} without a login. "
        + $"If that is meant, set {SecurityKeys.AllowAnonymousMonitoring}.";
}
