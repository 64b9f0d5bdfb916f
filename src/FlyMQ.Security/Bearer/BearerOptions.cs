namespace FlyMQ.Security.Bearer;

/// <summary>The tokens that OAUTHBEARER accepts (configuration section <c>security.oauth</c>).</summary>
public sealed record BearerOptions
{
    /// <summary>A file's path or an address with the keys of the issuer (JWKS, RFC 7517), or the address of its discovery document.</summary>
    public string? Keys { get; init; }

    /// <summary>The claim <c>iss</c> of every token.</summary>
    public string? Issuer { get; init; }

    /// <summary>Has to be among the claims <c>aud</c> of every token.</summary>
    public string? Audience { get; init; }

    /// <summary>The claim that names the user.</summary>
    public string UserClaim { get; init; } = "sub";

    /// <summary>Whether a token may name the users <c>admin</c> and <c>ANONYMOUS</c>.</summary>
    public bool AllowBuiltInUsers { get; init; }

    /// <summary>A file with the certificates that the issuer's address is checked against; null for those that the machine trusts.</summary>
    public string? CertificateFile { get; init; }

    /// <summary>The clocks of issuer and broker may differ by this.</summary>
    public int ClockSkewMs { get; init; } = 30_000;
}
