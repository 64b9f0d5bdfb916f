using FlyMQ.Broker.Network;

namespace FlyMQ.Hosting.Options;

/// <summary>Where and for whom a node serves the schema registry.</summary>
/// <param name="Tls">Whether clients connect with https.</param>
/// <param name="IsAskedFor">The operator has set its address, or has switched it on.</param>
/// <param name="AdmitsAnonymous">Whether a client without a password is served.</param>
public sealed record SchemaOptions(bool Enabled, ListenAddress Listen, bool Tls, bool IsAskedFor, bool AdmitsAnonymous);

internal static class SchemaKeys
{
    public static readonly OptionSection Section = new("schemas", "The schema registry ([schemas.md](schemas.md)).");

    public static readonly OptionKey<bool> Enabled = Section.Key(
        "enabled",
        OptionTypes.Boolean,
        true,
        "Whether this node serves schemas, on the port of the registry and in its admin API. It keeps them either way, and checks the records of topics that ask for it."
    );

    public static readonly OptionKey<ListenAddress> Listen = Section.Key(
        "listen",
        OptionTypes.Listen,
        new ListenAddress("localhost", 8081),
        "The address of the registry. If it cannot be bound, the broker logs that and runs without it. "
            + "Other machines need a password, unless security.allow_anonymous is set."
    );

    public static readonly OptionKey<bool> Tls = Section.Key(
        "tls",
        OptionTypes.Boolean,
        false,
        "Whether clients connect with https. The certificate is that of security.tls. Without it, passwords can be read on the network."
    );

    /// <param name="isSet">Whether a key has a value from outside.</param>
    public static SchemaOptions Read(OptionValues values, Func<OptionKey, bool> isSet) =>
        new(
            values.Get(Enabled),
            values.Get(Listen),
            values.Get(Tls),
            IsAskedFor: isSet(Enabled) || isSet(Listen),
            // A broker that asks every client of Kafka for a login gets no open door beside that.
            AdmitsAnonymous: (values.Get(Listen).IsLoopback || values.Get(SecurityKeys.AllowAnonymous))
                && ListenerOptions.Of(values).Any(listener => !listener.Authenticates)
        );
}
