using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using FlyMQ.Admin.Contracts;
using FlyMQ.Client.Brokers;
using FlyMQ.Metadata;

namespace FlyMQ.Mirroring.Source;

/// <summary>
/// Encrypts the settings of a mirror's source with AES-GCM. The key comes from the image's secret, which no catalog has.
/// In a cluster it also comes from <c>cluster.secret</c>, which no data folder has.
/// </summary>
/// <param name="clusterSecret">Null on a single node.</param>
public sealed class SourceSeal(string? clusterSecret)
{
    /// <summary>The first byte. It lets a single node's mirrors go on when the node becomes a cluster.</summary>
    private const byte OfSingleNode = 1,
        OfCluster = 2;

    private const int NonceBytes = 12,
        TagBytes = 16,
        HeadBytes = 1 + NonceBytes + TagBytes;

    /// <param name="imageSecret"><see cref="ClusterImage.Secret"/>.</param>
    public ImmutableArray<byte> Seal(MirrorSource source, ImmutableArray<byte> imageSecret) =>
        Seal(JsonSerializer.SerializeToUtf8Bytes(source, AdminBodies.Default.MirrorSource), imageSecret);

    public ImmutableArray<byte> Seal(MirrorRegistry registry, ImmutableArray<byte> imageSecret) =>
        Seal(JsonSerializer.SerializeToUtf8Bytes(registry, AdminBodies.Default.MirrorRegistry), imageSecret);

    /// <exception cref="RefusedException">The settings were sealed with other secrets.</exception>
    public MirrorSource Open(ImmutableArray<byte> settings, ImmutableArray<byte> imageSecret) =>
        JsonSerializer.Deserialize(Decrypt(settings, imageSecret), AdminBodies.Default.MirrorSource)!;

    /// <inheritdoc cref="Open"/>
    public MirrorRegistry OpenRegistry(ImmutableArray<byte> settings, ImmutableArray<byte> imageSecret) =>
        JsonSerializer.Deserialize(Decrypt(settings, imageSecret), AdminBodies.Default.MirrorRegistry)!;

    private ImmutableArray<byte> Seal(byte[] plain, ImmutableArray<byte> imageSecret)
    {
        var bytes = new byte[HeadBytes + plain.Length];
        bytes[0] = clusterSecret is null ? OfSingleNode : OfCluster;
        var nonce = bytes.AsSpan(1, NonceBytes);
        RandomNumberGenerator.Fill(nonce);
        using var cipher = CipherOf(bytes[0], imageSecret);
        cipher.Encrypt(nonce, plain, bytes.AsSpan(HeadBytes), bytes.AsSpan(1 + NonceBytes, TagBytes));
        return [.. bytes];
    }

    private byte[] Decrypt(ImmutableArray<byte> settings, ImmutableArray<byte> imageSecret)
    {
        var bytes = settings.AsSpan();
        if (bytes.Length < HeadBytes)
        {
            throw Unreadable(cause: null);
        }

        try
        {
            var plain = new byte[bytes.Length - HeadBytes];
            using var cipher = CipherOf(bytes[0], imageSecret);
            cipher.Decrypt(
                bytes.Slice(1, NonceBytes),
                bytes[HeadBytes..],
                bytes.Slice(1 + NonceBytes, TagBytes),
                plain
            );
            return plain;
        }
        catch (AuthenticationTagMismatchException error)
        {
            throw Unreadable(error);
        }
    }

    private static RefusedException Unreadable(Exception? cause) =>
        new(
            Refusal.Authentication,
            "The mirror's stored settings cannot be decrypted, because cluster.secret has changed or the cluster was "
                + "restored. Give them again with flymq-cli mirror update.",
            cause
        );

    private AesGcm CipherOf(byte kind, ImmutableArray<byte> imageSecret)
    {
        byte[] material = [.. imageSecret, .. Encoding.UTF8.GetBytes(kind == OfCluster ? clusterSecret ?? "" : "")];
        var key = HKDF.DeriveKey(HashAlgorithmName.SHA256, material, 32, salt: [], "FlyMQ mirror key 1"u8.ToArray());
        return new AesGcm(key, TagBytes);
    }
}
