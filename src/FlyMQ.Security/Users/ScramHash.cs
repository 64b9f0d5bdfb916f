using System.Security.Cryptography;
using System.Text;
using FlyMQ.Metadata;

namespace FlyMQ.Security.Users;

/// <summary>The formulas of RFC 5802, section 3, for each mechanism.</summary>
public static class ScramHash
{
    /// <summary>Kafka's fewest iterations, for both mechanisms.</summary>
    public const int FewestIterations = 4096;

    /// <summary>Kafka's most iterations.</summary>
    public const int MaxIterations = 16384;

    /// <summary>The random bytes that a salt is made of.</summary>
    public const int SaltSeedBytes = 17;

    private static ReadOnlySpan<byte> ClientKeyText => "Client Key"u8;

    private static ReadOnlySpan<byte> ServerKeyText => "Server Key"u8;

    /// <summary>The name by which clients ask for the mechanism.</summary>
    public static string NameOf(ScramMechanism mechanism) => mechanism == ScramMechanism.Sha512 ? "SCRAM-SHA-512" : "SCRAM-SHA-256";

    /// <summary>The bytes of a hash, and so of each key.</summary>
    public static int SizeOf(ScramMechanism mechanism) => mechanism == ScramMechanism.Sha512 ? SHA512.HashSizeInBytes : SHA256.HashSizeInBytes;

    /// <summary>The expensive step: as many hashes as there are iterations. Never on a socket's thread.</summary>
    public static byte[] SaltedPassword(ScramMechanism mechanism, ReadOnlySpan<byte> password, ReadOnlySpan<byte> salt, int iterations) =>
        Rfc2898DeriveBytes.Pbkdf2(password, salt, iterations, Algorithm(mechanism), SizeOf(mechanism));

    /// <summary>A salt that looks like those of Kafka's clients.</summary>
    public static byte[] NewSalt(ReadOnlySpan<byte> random) => Encoding.ASCII.GetBytes(ScramText.Of(random));

    /// <summary>The keys that the cluster keeps of a salted password.</summary>
    public static ScramCredential Credential(ScramMechanism mechanism, ReadOnlySpan<byte> saltedPassword, ReadOnlySpan<byte> salt, int iterations) => new(
        mechanism, iterations, [.. salt], [.. StoredKey(mechanism, saltedPassword)], [.. Hmac(mechanism, saltedPassword, ServerKeyText)]);

    /// <summary>The hash of the key by which a client proves that it knows the password.</summary>
    public static byte[] StoredKey(ScramMechanism mechanism, ReadOnlySpan<byte> saltedPassword) => Hash(mechanism, Hmac(mechanism, saltedPassword, ClientKeyText));

    public static byte[] Hash(ScramMechanism mechanism, ReadOnlySpan<byte> data) => CryptographicOperations.HashData(Algorithm(mechanism), data);

    public static byte[] Hmac(ScramMechanism mechanism, ReadOnlySpan<byte> key, ReadOnlySpan<byte> data) => CryptographicOperations.HmacData(Algorithm(mechanism), key, data);

    private static HashAlgorithmName Algorithm(ScramMechanism mechanism) => mechanism == ScramMechanism.Sha512 ? HashAlgorithmName.SHA512 : HashAlgorithmName.SHA256;
}
