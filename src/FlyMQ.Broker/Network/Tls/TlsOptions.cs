using FlyMQ.Security.Certificates;

namespace FlyMQ.Broker.Network.Tls;

/// <summary>Certificates and their rules (configuration section <c>security.tls</c>).</summary>
public sealed record TlsOptions
{
    /// <summary>PEM: the broker's certificate, then those between it and the authority that clients trust.</summary>
    public string? CertificateFile { get; init; }

    public string? KeyFile { get; init; }

    /// <summary>Null if the key is not encrypted.</summary>
    public string? KeyPassword { get; init; }

    /// <summary>PEM: the authorities whose certificates clients may show. Null for those that the machine trusts.</summary>
    public string? ClientAuthoritiesFile { get; init; }

    /// <summary>Whether the operator means the machine's authorities, where there is no <see cref="ClientAuthoritiesFile"/>.</summary>
    public bool TrustMachineAuthorities { get; init; }

    /// <summary>Clients get in with a certificate of any authority of the machine, and nobody has asked for that.</summary>
    public bool AcceptsForeignCertificates => ClientCertificates != ClientCertificates.None && ClientAuthoritiesFile is null && !TrustMachineAuthorities;

    /// <summary>Whether a client of an SSL listener has to show a certificate. A SASL_SSL listener asks for a password instead.</summary>
    public ClientCertificates ClientCertificates { get; init; }

    /// <summary>Make a user's name of the certificate's subject.</summary>
    public PrincipalRules PrincipalRules { get; init; } = PrincipalRules.Default;

    /// <summary>Whether those rules may give the names <c>admin</c> and <c>ANONYMOUS</c>.</summary>
    public bool AllowBuiltInUsers { get; init; }

    /// <summary>Whether the admin API uses the certificate, too.</summary>
    public bool ForAdmin { get; init; }

    /// <summary>The files are looked at this often. Connections that are open keep the old certificate.</summary>
    public TimeSpan ReloadInterval { get; init; } = TimeSpan.FromSeconds(10);
}

/// <summary>Kafka's <c>ssl.client.auth</c>.</summary>
public enum ClientCertificates
{
    None,
    Requested,
    Required,
}
