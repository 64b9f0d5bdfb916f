using System.Security.Cryptography;
using System.Text;
using FlyMQ.Base.Files;

namespace FlyMQ.Security.Audit;

/// <summary>The public key of checkpoints.</summary>
public sealed class CheckpointKey
{
    /// <summary>The file in the trail's folder. A copy elsewhere proves more, because an intruder can replace this one.</summary>
    public const string FileName = "audit.pub";

    private readonly byte[] _key;

    internal CheckpointKey(byte[] subjectPublicKeyInfo)
    {
        _key = subjectPublicKeyInfo;
        Id = Convert.ToHexStringLower(SHA256.HashData(subjectPublicKeyInfo).AsSpan(0, 8));
    }

    /// <summary>The first eight bytes of the key's SHA-256.</summary>
    public string Id { get; }

    public string Pem => new string(PemEncoding.Write("PUBLIC KEY", _key)) + "\n";

    /// <exception cref="IOException">The file cannot be read.</exception>
    /// <exception cref="InvalidDataException">The file holds no such key.</exception>
    public static CheckpointKey Read(IFiles files, string path)
    {
        try
        {
            using var key = ECDsa.Create();
            key.ImportFromPem(Encoding.ASCII.GetString(AtomicFile.Read(files, path)));
            return new CheckpointKey(key.ExportSubjectPublicKeyInfo());
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            throw new InvalidDataException($"{path} holds no public key (PEM): {e.Message}", e);
        }
    }

    internal bool HasSigned(string text, string signature)
    {
        var bytes = new byte[signature.Length];
        if (!Convert.TryFromBase64String(signature, bytes, out var length))
        {
            return false;
        }

        using var key = ECDsa.Create();
        key.ImportSubjectPublicKeyInfo(_key, out _);
        return key.VerifyData(Encoding.ASCII.GetBytes(text), bytes.AsSpan(0, length), HashAlgorithmName.SHA256, DSASignatureFormat.Rfc3279DerSequence);
    }
}
