using System.Buffers.Binary;
using System.Globalization;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using FlyMQ.Metadata;
using FlyMQ.Security.Users;

namespace FlyMQ.Security.Sasl;

/// <summary>
/// SCRAM (RFC 5802) as Kafka speaks it: no channel binding, names without SASLprep. The client does the expensive hashing, and the broker needs only a few hashes. A user who does not exist gets the same steps,
/// and the same answer at the end.
/// </summary>
/// <param name="serverNonce">Random text.</param>
internal sealed class ScramExchange(ScramMechanism mechanism, UserCredentials users, FailedLogins failed, IPAddress address, string serverNonce) : ISaslExchange
{
    /// <summary>The most bytes of a message. A name of 256 characters takes half of them at most, and a nonce some dozens. Kafka has no limit, but here anybody could fill the memory before logging in.</summary>
    private const int MaxBytes = 4096;

    private string? _firstBare, _answer;
    private ScramCredential? _credential;
    private bool _isReal;

    public string? User { get; private set; }

    public ValueTask<SaslStep> NextAsync(ReadOnlyMemory<byte> token, CancellationToken cancellation)
    {
        if (token.Length > MaxBytes)
        {
            return ValueTask.FromResult(SaslStep.Fail($"Authentication failed: a SCRAM message has at most {MaxBytes} bytes"));
        }

        var message = Encoding.UTF8.GetString(token.Span);
        return ValueTask.FromResult(_answer is null ? Begin(message) : End(message));
    }

    // n,[a=name],n=user,r=nonce[,extensions]
    private SaslStep Begin(string message)
    {
        var parts = message.Split(',', 3);
        if (parts is not [("n" or "y"), var authorization, var bare] || bare.Split(',') is not [['n', '=', .. var name], ['r', '=', .. { Length: > 0 } nonce], ..] || !TryDecode(name, out var user))
        {
            return SaslStep.Fail("Invalid SCRAM client first message format.");
        }

        if (user.Length > UserNames.MaxCharacters)
        {
            return SaslStep.Fail(UserNames.TooLong);
        }

        User = user;
        if (authorization.Length > 0 && authorization != $"a={name}")
        {
            return SaslStep.Fail("Authentication failed: Client requested an authorization id that is different from username");
        }

        if (failed.WaitOf(address, user) is var wait && wait > TimeSpan.Zero)
        {
            return failed.TooMany(wait, address, User!);
        }

        (_credential, _isReal) = users.Find(user, mechanism);
        _firstBare = bare;
        _answer = string.Create(CultureInfo.InvariantCulture, $"r={nonce}{serverNonce},s={Convert.ToBase64String(_credential.Salt.AsSpan())},i={_credential.Iterations}");
        return SaslStep.Next(Encoding.UTF8.GetBytes(_answer));
    }

    // c=binding,r=nonce[,extensions],p=proof
    private SaslStep End(string message)
    {
        // Others may have failed for this user since the first step.
        if (failed.WaitOf(address, User!) is var wait && wait > TimeSpan.Zero)
        {
            return failed.TooMany(wait, address, User!);
        }

        // Only the broker's part of the nonce has to come back. librdkafka before 2.6.1 repeats the client's part, for which Kafka 4 refuses it.
        var at = message.LastIndexOf(",p=", StringComparison.Ordinal);
        if (at < 0 || message[..at].Split(',') is not [['c', '=', ..], ['r', '=', .. var nonce], ..] || !nonce.EndsWith(serverNonce, StringComparison.Ordinal))
        {
            return SaslStep.Fail("Invalid SCRAM client final message format or nonce.");
        }

        var proof = new byte[ScramHash.SizeOf(mechanism)];
        var signed = Encoding.UTF8.GetBytes($"{_firstBare},{_answer},{message[..at]}");
        var isRight = Convert.TryFromBase64String(message[(at + 3)..], proof, out var length) && length == proof.Length;
        var clientKey = ScramHash.Hmac(mechanism, _credential!.StoredKey.AsSpan(), signed);
        for (var i = 0; i < proof.Length; i++)
        {
            clientKey[i] ^= proof[i];
        }

        var shown = ScramHash.Hash(mechanism, clientKey);
        isRight &= CryptographicOperations.FixedTimeEquals(shown, _credential.StoredKey.AsSpan()) && _isReal;
        if (!isRight)
        {
            // Unlike with PLAIN, a wrong password that comes again does not show as the same one.
            failed.Failed(address, User!, BinaryPrimitives.ReadInt64LittleEndian(shown));
            return SaslStep.Fail($"Authentication failed during authentication due to invalid credentials with SASL mechanism {ScramHash.NameOf(mechanism)}");
        }

        failed.Succeeded(address, User!);
        return SaslStep.Complete(Encoding.UTF8.GetBytes("v=" + Convert.ToBase64String(ScramHash.Hmac(mechanism, _credential.ServerKey.AsSpan(), signed))));
    }

    // RFC 5802: a comma is =2C and an equals sign =3D; nothing else follows one.
    private static bool TryDecode(string name, out string user)
    {
        user = name.Replace("=2C", ",", StringComparison.Ordinal).Replace("=3D", "=", StringComparison.Ordinal);
        return name.Length > 0 && name.Replace("=2C", "", StringComparison.Ordinal).Replace("=3D", "", StringComparison.Ordinal).IndexOf('=', StringComparison.Ordinal) < 0;
    }
}
