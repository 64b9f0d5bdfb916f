using System.Net;
using FlyMQ.Broker.Network;

namespace FlyMQ.Hosting.Options;

/// <summary>The address of the admin API.</summary>
public sealed record AdminOptions
{
    public bool Enabled { get; init; } = AdminKeys.Enabled.Default;

    public ListenAddress Listen { get; init; } = AdminKeys.Listen.Default;

    /// <summary>Whether clients connect with https.</summary>
    public bool Tls { get; init; } = AdminKeys.Tls.Default;

    /// <summary>The proxies whose X-Forwarded headers are believed.</summary>
    internal IReadOnlyList<IPNetwork> TrustedProxies { get; init; } = AdminKeys.TrustedProxies.Default;

    internal static AdminOptions From(OptionValues values) => new()
    {
        Enabled = values.Get(AdminKeys.Enabled),
        Listen = values.Get(AdminKeys.Listen),
        Tls = values.Get(AdminKeys.Tls),
        TrustedProxies = values.Get(AdminKeys.TrustedProxies),
    };
}

internal static class AdminKeys
{
    public static readonly OptionSection Section = new("admin", "The admin API over HTTP ([admin-api.md](admin-api.md)). It always asks for a user's name and password.");

    public static readonly OptionKey<bool> Enabled = Section.Key("enabled", OptionTypes.Boolean, true, "Whether the API is served.");

    public static readonly OptionKey<ListenAddress> Listen = Section.Key(
        "listen", OptionTypes.Listen, new ListenAddress("localhost", 8080),
        "The address of the API. If it cannot be bound, the broker logs that and runs without the API.");

    public static readonly OptionKey<bool> Tls = Section.Key(
        "tls", OptionTypes.Boolean, false, "Whether clients connect with https. The certificate is that of security.tls. Without it, passwords can be read on the network.");

    public static readonly OptionKey<IReadOnlyList<IPNetwork>> TrustedProxies = Section.Key(
        "trusted_proxies", new NetworksType(), [],
        "The proxies whose X-Forwarded-For, X-Forwarded-Host and X-Forwarded-Proto are believed ([admin-api.md](admin-api.md#behind-a-proxy)).");
}
