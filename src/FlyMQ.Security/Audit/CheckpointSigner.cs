using System.Security.Cryptography;
using System.Text;
using FlyMQ.Base.Files;

namespace FlyMQ.Security.Audit;

/// <summary>The private key of checkpoints (ECDSA, P-256, SHA-256).</summary>
internal sealed class CheckpointSigner : IDisposable
{
    private readonly ECDsa _key;

    private CheckpointSigner(ECDsa key)
    {
        _key = key;
        PublicKey = new CheckpointKey(key.ExportSubjectPublicKeyInfo());
    }

    public CheckpointKey PublicKey { get; }

    public string KeyId => PublicKey.Id;

    /// <summary>Reads the key from its file. Creates both if there is no file, which only its owner can read.</summary>
    /// <exception cref="InvalidDataException">The file holds no such key.</exception>
    public static CheckpointSigner Open(IFiles files, string path)
    {
        if (!files.FileExists(path))
        {
            var created = ECDsa.Create(ECCurve.NamedCurves.nistP256);
            files.CreateFolder(Path.GetDirectoryName(path)!);
            AtomicFile.WritePrivate(files, path, Encoding.ASCII.GetBytes(created.ExportPkcs8PrivateKeyPem() + "\n"));
            return new CheckpointSigner(created);
        }

        var key = ECDsa.Create();
        try
        {
            key.ImportFromPem(Encoding.ASCII.GetString(AtomicFile.Read(files, path)));
            if (key.KeySize != 256)
            {
                throw new CryptographicException($"The key has {key.KeySize} bits.");
            }

            return new CheckpointSigner(key);
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            key.Dispose();
            throw new InvalidDataException($"{path} holds no private key of the kind that signs the audit trail (ECDSA P-256, as PEM). Move it away, and the broker makes a new one. {e.Message}", e);
        }
    }

    /// <returns>The signature in base64 (DER, as OpenSSL writes and checks it).</returns>
    public string Sign(string text) => Convert.ToBase64String(_key.SignData(Encoding.ASCII.GetBytes(text), HashAlgorithmName.SHA256, DSASignatureFormat.Rfc3279DerSequence));

    public void Dispose() => _key.Dispose();
}
