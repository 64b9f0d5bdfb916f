using FlyMQ.Security;
using FlyMQ.Security.Sasl;
using static FlyMQ.Hosting.Options.OptionTypes;

namespace FlyMQ.Hosting.Options;

internal static class SecurityKeys
{
    public static readonly OptionSection Section = new("security", "Access to the broker: who can connect, and how a client shows who it is.");

    private static readonly SaslOptions Defaults = new();

    public static readonly OptionKey<IReadOnlyDictionary<string, SecurityProtocol>> Protocols = Section.Key(
        "protocols", ListenerKinds, new Dictionary<string, SecurityProtocol>(),
        "The kind of each listener. SASL asks clients for a password, SSL encrypts. A listener that is not named is PLAINTEXT.", "listener.security.protocol.map");

    public static readonly OptionKey<IReadOnlyList<string>> SaslMechanisms = Section.Key(
        "sasl_mechanisms", Names(SaslOptions.All), Defaults.Mechanisms,
        "The ways in which clients can authenticate. PLAIN sends the password as it is, so it needs an encrypted listener. OAUTHBEARER needs security.oauth.", "sasl.enabled.mechanisms");

    public static readonly OptionKey<long> SessionMs = Section.Key(
        "session_ms", Long(0), Defaults.SessionMs, "A client has to authenticate again after this time, or it is disconnected (KIP-368). 0 for never.", "connections.max.reauth.ms");

    public static readonly OptionKey<int> AuthenticationTimeoutMs = Section.Key(
        "authentication_timeout_ms", Whole(1), Defaults.TimeoutMs, "A client that has not authenticated by then is disconnected.");

    public static readonly OptionKey<int> SaslMaxReceiveBytes = Section.Key(
        "sasl_max_receive_bytes", Whole(1024), Defaults.MaxReceiveBytes, "The largest request of a client that has not authenticated, and the largest token of one that authenticates again.", "sasl.server.max.receive.size");

    public static readonly OptionKey<bool> AllowAnonymous = Section.Key(
        "allow_anonymous", OptionTypes.Boolean, false,
        "Lets a listener without authentication bind an address that other machines can reach. Everybody who reaches it can read, write and delete everything.");

    public static readonly OptionKey<bool> AllowAnonymousMonitoring = Section.Key(
        "allow_anonymous_monitoring", OptionTypes.Boolean, false,
        "Lets other machines read metrics and health checks, and opens no listener of clients. Those pages name topics, groups and clients. Health checks start without it, with a warning.");

    public static readonly OptionKey<string?> AdminPassword = Section.Key(
        "admin_password", OptionalText("any text", _ => true), null,
        "The password of the user admin, whom the first start creates. FLYMQ_ADMIN_PASSWORD sets it, too. Without one the broker makes a password, shows it once and keeps it in the file admin-password of the data folder.", secret: true);

    public static SaslOptions Read(OptionValues values) => new()
    {
        Mechanisms = values.Get(SaslMechanisms),
        SessionMs = values.Get(SessionMs),
        TimeoutMs = values.Get(AuthenticationTimeoutMs),
        MaxReceiveBytes = values.Get(SaslMaxReceiveBytes),
    };
}
