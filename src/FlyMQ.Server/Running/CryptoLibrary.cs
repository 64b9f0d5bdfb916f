using System.Security.Cryptography;

namespace FlyMQ.Server.Running;

/// <summary>OpenSSL, which .NET loads at its first use. Every start needs it for the audit trail's key, and loading it takes several milliseconds.</summary>
internal static class CryptoLibrary
{
    /// <summary>Loads the library on another thread, while the broker reads its metadata. Nobody awaits this, because the first real use meets the same exceptions. Without the library, .NET ends the process and says so.</summary>
    public static void LoadAhead() => _ = Task.Run(static () =>
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        _ = SHA256.HashData(key.ExportSubjectPublicKeyInfo());
    });
}
