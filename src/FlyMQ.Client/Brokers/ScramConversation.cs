using System.Buffers.Text;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;

namespace FlyMQ.Client.Brokers;

/// <summary>The client's messages of one SCRAM login (RFC 5802). As in Kafka, the password is not normalized.</summary>
internal sealed class ScramConversation(HashAlgorithmName hash, string user, string password, string nonce)
{
    /// <summary>Fewer would make the proof cheap to crack (RFC 7677), and more would keep a core busy.</summary>
    private const int MinIterations = 4096,
        MaxIterations = 1_000_000;

    private readonly string _bareFirst = $"n={user.Replace("=", "=3D").Replace(",", "=2C")},r={nonce}";
    private string? _expected;

    public string First => $"n,,{_bareFirst}";

    /// <summary>Makes the last message, which proves that the client knows the password.</summary>
    /// <exception cref="RefusedException">The challenge breaks the protocol.</exception>
    public string Answer(string challenge)
    {
        if (
            challenge.Split(',') is not [['r', '=', .. var both], ['s', '=', .. var salt], ['i', '=', .. var count], ..]
            || !both.StartsWith(nonce, StringComparison.Ordinal)
            || !Base64.IsValid(salt)
            || !int.TryParse(count, NumberStyles.None, CultureInfo.InvariantCulture, out var iterations)
            || iterations is < MinIterations or > MaxIterations
        )
        {
            throw new RefusedException(
                Refusal.Authentication,
                $"The broker's SCRAM challenge is malformed, or has not {MinIterations} to {MaxIterations} iterations."
            );
        }

        var length = hash == HashAlgorithmName.SHA256 ? SHA256.HashSizeInBytes : SHA512.HashSizeInBytes;
        var salted = Rfc2898DeriveBytes.Pbkdf2(password, Convert.FromBase64String(salt), iterations, hash, length);
        var last = $"c=biws,r={both}";
        var signed = Encoding.UTF8.GetBytes($"{_bareFirst},{challenge},{last}");
        var key = Hmac(salted, "Client Key"u8);
        var signature = Hmac(CryptographicOperations.HashData(hash, key), signed);
        _expected = $"v={Convert.ToBase64String(Hmac(Hmac(salted, "Server Key"u8), signed))}";
        return $"{last},p={Convert.ToBase64String([.. key.Zip(signature, (one, other) => (byte)(one ^ other))])}";
    }

    /// <exception cref="RefusedException">The broker's last message does not prove that it knows the password.</exception>
    public void Verify(string proof)
    {
        if (proof.Split(',')[0] != _expected)
        {
            throw new RefusedException(Refusal.Authentication, "The broker has not proved that it knows the password.");
        }
    }

    private byte[] Hmac(byte[] key, ReadOnlySpan<byte> data) => CryptographicOperations.HmacData(hash, key, data);
}
