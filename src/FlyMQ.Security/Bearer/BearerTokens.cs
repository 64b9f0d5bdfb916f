using System.Net;
using System.Text;
using FlyMQ.Security.Users;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;

namespace FlyMQ.Security.Bearer;

/// <summary>Checks tokens (JWT, RFC 7519): signature, issuer, audience and times. Safe to use from any thread.</summary>
/// <param name="readKeys">Reads the issuer's keys as JSON.</param>
/// <param name="failed">Is told why the keys could not be read.</param>
public sealed class BearerTokens(BearerOptions options, Func<CancellationToken, Task<string>> readKeys, Action<string> failed, TimeProvider time)
{
    /// <summary>The accepted algorithms, which all sign with a private key. With a shared key, everybody who can check a token could also make one.</summary>
    internal static readonly string[] Algorithms = ["RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512"];

    private readonly JsonWebTokenHandler _handler = new() { MapInboundClaims = false };
    private readonly IssuerKeys _keys = new(readKeys, failed, time);
    private readonly NetworkLines _lines = new();

    /// <summary>A stranger's token can take milliseconds to read. So the tokens of one network are checked one after the other, and not on a socket's thread.</summary>
    /// <param name="address">The client's address.</param>
    /// <param name="text">The token in UTF-8. It must not change until the check has ended.</param>
    /// <param name="cancellation">The client has gone.</param>
    public async ValueTask<TokenAnswer> CheckAsync(IPAddress address, ReadOnlyMemory<byte> text, CancellationToken cancellation)
    {
        var network = FailedLogins.NetworkOf(address);
        for (var hasWaited = false; ; hasWaited = true)
        {
            await _lines.EnterAsync(network, cancellation).ConfigureAwait(false);
            try
            {
                await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
                if (await CheckInTurnAsync(Encoding.UTF8.GetString(text.Span).Trim(), hasWaited).ConfigureAwait(false) is { } answer)
                {
                    return answer;
                }
            }
            finally
            {
                _lines.Leave(network);
            }

            // The issuer may take seconds. Meanwhile the client holds neither its network's turn nor the objects of its token.
            await _keys.ReadAsync(cancellation).ConfigureAwait(false);
        }
    }

    /// <returns>Null if the keys have to be read first.</returns>
    private async ValueTask<TokenAnswer?> CheckInTurnAsync(string text, bool hasWaited)
    {
        JsonWebToken token;
        try
        {
            token = _handler.ReadJsonWebToken(text);
        }
        catch (Exception e) when (e is ArgumentException or FormatException or SecurityTokenException)
        {
            return new TokenAnswer { Refusal = TokenFaults.NoJwt };
        }

        if (!hasWaited && _keys.IsDue(token.Kid is { Length: > 0 } kid ? kid : null))
        {
            return null;
        }

        var skew = TimeSpan.FromMilliseconds(options.ClockSkewMs);
        var now = time.GetUtcNow().UtcDateTime;
        if (_keys.Current is not { } keys)
        {
            return new TokenAnswer(null, TimeSpan.Zero, LacksKeys: true);
        }

        var result = await _handler.ValidateTokenAsync(token, new TokenValidationParameters
        {
            ValidIssuer = options.Issuer,
            ValidAudience = options.Audience,
            IgnoreTrailingSlashWhenValidatingAudience = false,
            ValidAlgorithms = Algorithms,
            IssuerSigningKeys = keys,
            LifetimeValidator = (begins, expires, _, _) => expires is { } end && now < end + skew && (begins is not { } start || now >= start - skew),
        }).ConfigureAwait(false);
        // The header "crit" names extensions that a reader must understand (RFC 7515), and we know none.
        return result.IsValid && !token.TryGetHeaderValue<object>("crit", out _) && TokenFaults.UserOf(token, options) is { } user
            && (options.AllowBuiltInUsers || !UserNames.IsBuiltIn(user))
            ? new TokenAnswer(user, token.ValidTo - now + skew)
            : Refuse(token, keys, now);
    }

    private TokenAnswer Refuse(JsonWebToken token, IReadOnlyList<SecurityKey> keys, DateTime now)
    {
        var answer = new TokenAnswer { ClaimedUser = TokenFaults.UserOf(token, options) is { Length: <= UserNames.MaxCharacters } user ? user : null };
        if (TokenFaults.OfContent(token, options, now) is { } fault)
        {
            return answer with { Refusal = fault };
        }

        // The issuer may have a new key that could not be read. Clients take a refusal for final.
        return token.Kid is { Length: > 0 } kid && keys.All(key => key.KeyId != kid)
            ? answer with { Refusal = TokenFaults.UnknownKey(token, keys.Select(key => key.KeyId)), LacksKeys = _keys.HasFailed }
            : answer with { Refusal = TokenFaults.WrongSignature(token) };
    }
}
