using System.Net;
using System.Text;
using FlyMQ.Security.Users;

namespace FlyMQ.Security.Sasl;

/// <summary>PLAIN (RFC 4616): name and password as they are, so only for encrypted listeners. The password is checked against the user's SCRAM credentials.</summary>
internal sealed class PlainExchange(PasswordCheck passwords, FailedLogins failed, IPAddress address) : ISaslExchange
{
    public string? User { get; private set; }

    public async ValueTask<SaslStep> NextAsync(ReadOnlyMemory<byte> token, CancellationToken cancellation)
    {
        // [authorization id] NUL user NUL password
        var first = token.Span.IndexOf((byte)0);
        var second = first < 0 ? -1 : token.Span[(first + 1)..].IndexOf((byte)0) + first + 1;
        if (second <= first || token.Span[(second + 1)..].Contains((byte)0))
        {
            return SaslStep.Fail("Invalid SASL/PLAIN response: expected 3 tokens");
        }

        var authorization = Encoding.UTF8.GetString(token.Span[..first]);
        var user = Encoding.UTF8.GetString(token.Span[(first + 1)..second]);
        var password = token[(second + 1)..];
        if (user.Length == 0 || password.Length == 0)
        {
            return SaslStep.Fail(user.Length == 0 ? "Authentication failed: username not specified" : "Authentication failed: password not specified");
        }

        if (user.Length > UserNames.MaxCharacters)
        {
            return SaslStep.Fail(UserNames.TooLong);
        }

        User = user;
        if (authorization.Length > 0 && authorization != user)
        {
            return SaslStep.Fail("Authentication failed: Client requested an authorization id that is different from username");
        }

        var answer = await passwords.CheckAsync(address, user, password, cancellation).ConfigureAwait(false);
        return answer.IsRight ? SaslStep.Complete([])
            : answer.Wait > TimeSpan.Zero ? failed.TooMany(answer.Wait, address, user)
            : SaslStep.Fail("Authentication failed: Invalid username or password");
    }
}
