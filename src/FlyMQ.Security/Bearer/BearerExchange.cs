using System.Net;
using System.Text;
using FlyMQ.Security.Sasl;

namespace FlyMQ.Security.Bearer;

/// <summary>OAUTHBEARER (RFC 7628, KIP-255): the client shows a token. The broker answers a bad token with an error in JSON. The exchange fails when the client has confirmed that answer.</summary>
internal sealed class BearerExchange(BearerTokens tokens, IPAddress address) : ISaslExchange
{
    private const byte Separator = 1;
    private const string NotAccepted = "Authentication failed: the token is not accepted.";

    /// <summary>Tokens are made for HTTP headers, which have a few KiB. A stranger's larger one would only cost time and memory.</summary>
    private const int MaxBytes = 64 << 10;

    public string? User { get; private set; }

    public TimeSpan? Lifetime { get; private set; }

    public string? Refusal { get; private set; }

    public async ValueTask<SaslStep> NextAsync(ReadOnlyMemory<byte> token, CancellationToken cancellation)
    {
        if (Refusal is not null)
        {
            return SaslStep.Fail(NotAccepted);
        }

        if (token.Length > MaxBytes)
        {
            return SaslStep.Fail($"Authentication failed: the OAUTHBEARER message has {token.Length} bytes; accepted: at most {MaxBytes}.");
        }

        if (!TrySplit(token.Span, out var header, out var bearer))
        {
            return SaslStep.Fail("Invalid OAUTHBEARER client first message");
        }

        var answer = await tokens.CheckAsync(address, token[bearer], cancellation).ConfigureAwait(false);
        User = answer.ClaimedUser;
        if (answer.LacksKeys)
        {
            return SaslStep.Fail($"Authentication is not possible yet: the keys of the issuer could not be read (security.oauth.keys). {answer.Refusal}".TrimEnd()) with { IsSilent = true };
        }

        if (answer.User is null)
        {
            Refusal = $"{NotAccepted} {answer.Refusal}";
            return SaslStep.Next("""{"status":"invalid_token"}"""u8.ToArray());
        }

        (User, Lifetime) = (answer.User, answer.Lifetime);
        var authorization = Encoding.UTF8.GetString(token.Span[header][2..^1]);
        return authorization.Length == 0 || authorization == $"a={User}"
            ? SaslStep.Complete([])
            : SaslStep.Fail($"Authentication failed: Client requested an authorization id that is different from the token's principal name");
    }

    // n,[a=name],^Aauth=Bearer token^A[name=value^A]^A
    // The message stays in its bytes, because thousands of clients may wait for their turn.
    private static bool TrySplit(ReadOnlySpan<byte> message, out Range header, out Range bearer)
    {
        var scheme = "auth=Bearer "u8;
        (header, bearer) = (..Math.Max(0, message.IndexOf(Separator)), default);
        if (message[header] is not [(byte)'n', (byte)',', .., (byte)','] || message is not [.., Separator, Separator])
        {
            return false;
        }

        foreach (var part in message.Split(Separator))
        {
            if (message[part].Length >= scheme.Length && Ascii.EqualsIgnoreCase(message[part][..scheme.Length], scheme))
            {
                bearer = (part.Start.Value + scheme.Length)..part.End;
                return true;
            }
        }

        return false;
    }
}
