using FlyMQ.Security.Bearer;
using static FlyMQ.Hosting.Options.OptionTypes;

namespace FlyMQ.Hosting.Options;

internal static class OAuthKeys
{
    public static readonly OptionSection Section = new("security.oauth", "The tokens (JWT) that clients log in with if security.sasl_mechanisms has OAUTHBEARER.");

    private static readonly BearerOptions Defaults = new();

    public static readonly OptionKey<string?> Keys = Section.Key(
        "keys", OptionalText("a file's path or an address with http:// or https://", k => !k.Contains('\0', StringComparison.Ordinal)), null,
        "The issuer's public keys (JWKS), or the address of its discovery document. The keys are read again every ten minutes and when a token names a new one.", "sasl.oauthbearer.jwks.endpoint.url");

    public static readonly OptionKey<string?> Issuer = Section.Key(
        "issuer", OptionalText("any text", _ => true), null, "The issuer that every token has to name.", "sasl.oauthbearer.expected.issuer");

    public static readonly OptionKey<string?> Audience = Section.Key(
        "audience", OptionalText("any text", _ => true), null, "The audience that every token has to be for.", "sasl.oauthbearer.expected.audience");

    public static readonly OptionKey<string> UserClaim = Section.Key(
        "user_claim", Text("any text but none", v => v.Length > 0), Defaults.UserClaim, "The claim that names the user.", "sasl.oauthbearer.sub.claim.name");

    public static readonly OptionKey<bool> AllowBuiltInUsers = Section.Key(
        "allow_built_in_users", OptionTypes.Boolean, Defaults.AllowBuiltInUsers, "Lets a token name the broker's own users admin and ANONYMOUS, and have their rights. Without it such a token is refused.");

    public static readonly OptionKey<string?> CertificateFile = Section.Key(
        "certificate_file", OptionalText("a file's path", k => !k.Contains('\0', StringComparison.Ordinal)), null,
        "The certificates, in PEM, that the issuer's https address is checked against, instead of those that the machine trusts.");

    public static readonly OptionKey<int> ClockSkewMs = Section.Key(
        "clock_skew_ms", Whole(0, 3_600_000), Defaults.ClockSkewMs, "The clocks of issuer and broker may differ by this.");

    public static BearerOptions Read(OptionValues values) =>
        new()
        {
            Keys = values.Get(Keys), Issuer = values.Get(Issuer), Audience = values.Get(Audience), UserClaim = values.Get(UserClaim),
            CertificateFile = values.Get(CertificateFile), ClockSkewMs = values.Get(ClockSkewMs), AllowBuiltInUsers = values.Get(AllowBuiltInUsers),
        };
}
