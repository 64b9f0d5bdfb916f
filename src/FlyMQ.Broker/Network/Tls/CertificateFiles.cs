using System.Collections.ObjectModel;
using System.Net.Security;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using FlyMQ.Base.Platforms;

namespace FlyMQ.Broker.Network.Tls;

/// <summary>Reads certificates and their keys from PEM files.</summary>
/// <remarks>Each method throws an <see cref="InvalidDataException"/> that names the file and the cause.</remarks>
public static class CertificateFiles
{
    /// <summary>Reads a certificate with its key, and the issuers that are sent with it.</summary>
    /// <param name="password">Null if the key is not encrypted.</param>
    public static SslStreamCertificateContext Load(string certificateFile, string keyFile, string? password)
    {
        var chain = CertificatesOf(certificateFile);
        var (certificate, key) = (chain[0].ExportCertificatePem(), TextOf(keyFile));
        X509Certificate2 own;
        try
        {
            own = password is null
                ? X509Certificate2.CreateFromPem(certificate, key)
                : X509Certificate2.CreateFromEncryptedPem(certificate, key, password);
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException or NotSupportedException)
        {
            throw CertificateFaults.OfChain(chain) is { } fault
                ? Unusable(certificateFile, fault, e)
                : Unusable(keyFile, CertificateFaults.OfKey(BytesOf(keyFile), key, password, certificateFile), e);
        }

        return Read(certificateFile, () => ContextOf(Platform.Tls.ForHandshakes(own), chain));
    }

    /// <returns>At least one certificate, in the order of the file.</returns>
    public static X509Certificate2Collection CertificatesOf(string path)
    {
        var text = TextOf(path);
        var certificates = Read(path, () => Parse(text));
        return certificates.Count > 0
            ? certificates
            : throw Unusable(path, CertificateFaults.OfCertificates(BytesOf(path), text));
    }

    public static byte[] BytesOf(string path) => Read(path, () => File.ReadAllBytes(path));

    // Files that were joined without a line break between them have two markers in one line, which .NET passes over.
    private static string TextOf(string path) =>
        Read(path, () => File.ReadAllText(path))
            .Replace("----------BEGIN ", "-----\n-----BEGIN ", StringComparison.Ordinal);

    private static X509Certificate2Collection Parse(string text)
    {
        var certificates = new X509Certificate2Collection();
        certificates.ImportFromPem(text);
        return certificates;
    }

    // .NET sends only the path to the first root that it finds. Clients with another root need the rest of the file.
    private static SslStreamCertificateContext ContextOf(X509Certificate2 own, X509Certificate2Collection chain)
    {
        if (CertificateFaults.OfUse(own) is { } fault)
        {
            throw new CryptographicException(fault);
        }

        var found = SslStreamCertificateContext.Create(own, chain, offline: true);
        var issuers = found.IntermediateCertificates.Concat(chain.Skip(1)).DistinctBy(c => c.Thumbprint).ToList();
        issuers.RemoveAll(issuer => issuer.Thumbprint == own.Thumbprint);
        return issuers.Count == found.IntermediateCertificates.Count
            ? found
            : NewContext(own, issuers.AsReadOnly(), trust: null);
    }

    // No public method takes a chain as it is. CertificateFilesTests fails with a runtime that lacks this one.
    [UnsafeAccessor(UnsafeAccessorKind.Constructor)]
    private static extern SslStreamCertificateContext NewContext(
        X509Certificate2 target,
        ReadOnlyCollection<X509Certificate2> intermediates,
        SslCertificateTrust? trust
    );

    private static T Read<T>(string path, Func<T> read)
    {
        try
        {
            return read();
        }
        catch (Exception e)
            when (e
                    is IOException
                        or UnauthorizedAccessException
                        or CryptographicException
                        or ArgumentException
                        or NotSupportedException
            )
        {
            throw Unusable(path, e.Message, e);
        }
    }

    private static InvalidDataException Unusable(string path, string cause, Exception? inner = null) =>
        new($"{path} cannot be used for TLS: {cause}", inner);
}
