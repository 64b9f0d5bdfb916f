using System.Globalization;
using FlyMQ.Security.Users;
using Microsoft.IdentityModel.JsonWebTokens;

namespace FlyMQ.Security.Bearer;

/// <summary>Explains to the operator why a token was refused. It decides nothing, and never quotes the token's signature.</summary>
internal static class TokenFaults
{
    public const string NoJwt = "It is no signed JWT.";

    /// <summary>A stranger chooses the texts of a token.</summary>
    private const int MaxCharacters = 100;

    /// <returns>The first fault of the token's header and claims; null if only its signature can be wrong.</returns>
    public static string? OfContent(JsonWebToken token, BearerOptions options, DateTime now)
    {
        var skew = TimeSpan.FromMilliseconds(options.ClockSkewMs);
        return token switch
        {
            _ when !BearerTokens.Algorithms.Contains(token.Alg) =>
                $"Its algorithm is {Quoted(token.Alg)}; accepted: {string.Join(", ", BearerTokens.Algorithms)}.",
            _ when token.Issuer != options.Issuer =>
                $"Its issuer is {Quoted(token.Issuer)}, and security.oauth.issuer is \"{options.Issuer}\".",
            _ when !token.Audiences.Contains(options.Audience) =>
                $"Its audience is {Quoted(string.Join(", ", token.Audiences.Take(MaxCharacters)))}, and security.oauth.audience is \"{options.Audience}\".",
            _ when token.ValidTo == DateTime.MinValue => "It has no expiry (exp).",
            _ when now - skew >= token.ValidTo =>
                $"It expired at {Text(token.ValidTo)}, and the broker's clock says {Text(now)}.",
            _ when now + skew < token.ValidFrom =>
                $"It is valid from {Text(token.ValidFrom)}, and the broker's clock says {Text(now)}.",
            _ when token.TryGetHeaderValue<object>("crit", out _) =>
                "Its header demands extensions (crit), and the broker knows none.",
            _ when UserOf(token, options) is null =>
                $"Its claim \"{options.UserClaim}\" names no user (security.oauth.user_claim). Its subject is {Quoted(token.Subject)}.",
            _ when !options.AllowBuiltInUsers && UserOf(token, options) is { } user && UserNames.IsBuiltIn(user) =>
                $"It names the broker's own user {user}. If the issuer's account is meant to have those rights, set security.oauth.allow_built_in_users.",
            _ => null,
        };
    }

    public static string UnknownKey(JsonWebToken token, IEnumerable<string> known) =>
        $"Its key {Quoted(token.Kid)} is not among those of security.oauth.keys: {Quoted(string.Join(", ", known))}.";

    public static string WrongSignature(JsonWebToken token) =>
        token.Kid is { Length: > 0 }
            ? $"Its signature was not made with the issuer's key {Quoted(token.Kid)}."
            : "Its signature was made with none of the issuer's keys.";

    /// <returns>Null if the claim that names the user is missing, empty or no text.</returns>
    public static string? UserOf(JsonWebToken token, BearerOptions options) =>
        token.TryGetPayloadValue<object>(options.UserClaim, out var claim) && claim is string { Length: > 0 } user
            ? user
            : null;

    private static string Quoted(string? text) =>
        text is { Length: > MaxCharacters } ? $"\"{text[..MaxCharacters]}…\"" : $"\"{text}\"";

    private static string Text(DateTime time) =>
        time.ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture);
}
