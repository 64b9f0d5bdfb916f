using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Metadata.Tiers;

namespace FlyMQ.Tiering.Formats;

/// <summary>Encrypts the users in a catalog with AES-GCM. It is no record, which would print the secret.</summary>
public sealed class CatalogSecret(string secret)
{
    public const int MinLength = 32;

    private const int KeyBytes = 32,
        NonceBytes = 12,
        TagBytes = 16;

    public string Text => secret;

    public byte[] Seal(ObjectId catalog, IReadOnlyCollection<UserImage> users)
    {
        var writer = new MetadataWriter();
        writer.List(users, Structures.User);
        var bytes = new byte[TagBytes + writer.Written.Length];
        using var cipher = CipherOf(catalog);
        cipher.Encrypt(new byte[NonceBytes], writer.Written.Span, bytes.AsSpan(TagBytes), bytes.AsSpan(0, TagBytes));
        return bytes;
    }

    /// <returns>Null if they were sealed with another secret.</returns>
    public ImmutableArray<UserImage>? TryOpen(ObjectId catalog, ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < TagBytes)
        {
            return null;
        }

        var plain = new byte[bytes.Length - TagBytes];
        using var cipher = CipherOf(catalog);
        try
        {
            cipher.Decrypt(new byte[NonceBytes], bytes[TagBytes..], bytes[..TagBytes], plain);
        }
        catch (AuthenticationTagMismatchException)
        {
            return null;
        }

        return new MetadataReader(plain).List(Structures.ReadUser);
    }

    // A catalog's id is random and is written once. So each key seals one message, and the nonce may be constant.
    private AesGcm CipherOf(ObjectId catalog) =>
        new(
            HKDF.DeriveKey(
                HashAlgorithmName.SHA256,
                Encoding.UTF8.GetBytes(secret),
                KeyBytes,
                catalog.Random.ToByteArray(bigEndian: true),
                "FlyMQ catalog users 1"u8.ToArray()
            ),
            TagBytes
        );
}
