using FlyMQ.Broker.Network.Tls;
using FlyMQ.Security.Certificates;
using static FlyMQ.Hosting.Options.OptionTypes;

namespace FlyMQ.Hosting.Options;

internal static class TlsKeys
{
    public static readonly OptionSection Section = new(
        "security.tls", "The certificates of listeners that are SSL or SASL_SSL. Files are PEM, and are read again when they change.");

    public static readonly OptionKey<string?> CertificateFile = Section.Key(
        "certificate_file", Path(), null, "The broker's certificate, then those between it and the authority that clients trust.");

    public static readonly OptionKey<string?> KeyFile = Section.Key("key_file", Path(), null, "The certificate's private key.");

    public static readonly OptionKey<string?> KeyPassword = Section.Key(
        "key_password", OptionalText("any text", _ => true), null, "The password of the private key, if it has one.", secret: true);

    public static readonly OptionKey<ClientCertificates> ClientAuth = Section.Key(
        "client_auth", Choice(("none", ClientCertificates.None), ("requested", ClientCertificates.Requested), ("required", ClientCertificates.Required)), ClientCertificates.None,
        "Whether clients of an SSL listener show a certificate. Clients of a SASL_SSL listener show a password instead.", "ssl.client.auth");

    public static readonly OptionKey<string?> ClientAuthoritiesFile = Section.Key(
        "client_authorities_file", Path(), null, "The authorities whose certificates clients may show. When unset, every authority that the machine trusts: see trust_machine_authorities.");

    public static readonly OptionKey<bool> TrustMachineAuthorities = Section.Key(
        "trust_machine_authorities", OptionTypes.Boolean, false,
        "Says that the machine's authorities are meant where client_authorities_file is unset. Without it the broker warns, and their certificates make no super user.");

    public static readonly OptionKey<PrincipalRules> PrincipalMappingRules = Section.Key(
        "principal_mapping_rules", Rules, PrincipalRules.Default,
        "Make the user's name of the subject of a client's certificate. The first rule that fits decides; DEFAULT takes the whole subject.", "ssl.principal.mapping.rules");

    public static readonly OptionKey<bool> AllowBuiltInUsers = Section.Key(
        "allow_built_in_users", OptionTypes.Boolean, false,
        "Lets those rules give a certificate the names of the broker's own users admin and ANONYMOUS, with their rights. Without it such a client is refused.");

    public static TlsOptions Read(OptionValues values) => new()
    {
        CertificateFile = values.Get(CertificateFile),
        KeyFile = values.Get(KeyFile),
        KeyPassword = values.Get(KeyPassword),
        ClientCertificates = values.Get(ClientAuth),
        ClientAuthoritiesFile = values.Get(ClientAuthoritiesFile),
        TrustMachineAuthorities = values.Get(TrustMachineAuthorities),
        PrincipalRules = values.Get(PrincipalMappingRules),
        AllowBuiltInUsers = values.Get(AllowBuiltInUsers),
        ForAdmin = (values.Get(AdminKeys.Enabled) && values.Get(AdminKeys.Tls)) || (values.Get(SchemaKeys.Enabled) && values.Get(SchemaKeys.Tls)),
    };

    private static OptionType<string?> Path() => OptionalText("a file's path", p => !p.Contains('\0', StringComparison.Ordinal));
}
