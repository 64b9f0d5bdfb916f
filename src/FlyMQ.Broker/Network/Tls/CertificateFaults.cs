using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace FlyMQ.Broker.Network.Tls;

/// <summary>
/// Says why a file of certificates or a key cannot be used, and which command converts it. .NET has one message for
/// most causes. The texts follow the file's name and a colon.
/// </summary>
internal static class CertificateFaults
{
    private const string Rsa = "1.2.840.113549.1.1.1";
    private const string EllipticCurve = "1.2.840.10045.2.1";

    /// <summary>The cause for a file in which no certificate was found.</summary>
    public static string OfCertificates(byte[] bytes, string text) =>
        OfBinary(bytes, fromPkcs12: "-nokeys", fromDer: "x509")
        ?? (
            Has(text, "PKCS7") ? "it is PKCS#7. Convert it: openssl pkcs7 -in FILE -print_certs -out new.pem"
            : Has(text, "CERTIFICATE REQUEST") ? "it is a request for a certificate. An authority has to sign it first."
            : Has(text, "TRUSTED CERTIFICATE")
                ? "it has OpenSSL's trust settings. Remove them: openssl x509 -in FILE -out new.pem"
            : Has(text, "CERTIFICATE") ? "its certificate is cut or damaged."
            : Has(text, "PRIVATE KEY") ? "it holds a private key, and there is no certificate in it."
            : "there is no certificate in it."
        );

    /// <summary>The cause in the certificates, if their key was not accepted; null if they show none.</summary>
    public static string? OfChain(X509Certificate2Collection chain)
    {
        var first = chain[0];
        if (chain.FirstOrDefault(c => c.Issuer == first.Subject && c.Subject != first.Subject) is { } issued)
        {
            return $"the chain is in the wrong order. It begins with '{first.Subject}', the issuer of '{issued.Subject}'. "
                + "The broker's certificate has to come first, then its issuers.";
        }

        return OfAlgorithm(first);
    }

    /// <summary>The cause why TLS cannot sign with a certificate's key; null if it can.</summary>
    public static string? OfUse(X509Certificate2 certificate)
    {
        using var key = certificate.GetECDsaPublicKey();
        return certificate.GetKeyAlgorithm() == EllipticCurve && key is null
            ? "the certificate's key usage does not allow signatures. It needs digitalSignature."
            : OfAlgorithm(certificate);
    }

    /// <summary>The cause for a key that was not accepted with a sound chain.</summary>
    public static string OfKey(byte[] bytes, string text, string? password, string certificateFile)
    {
        var isEncrypted = Has(text, "ENCRYPTED PRIVATE KEY");
        return OfBinary(bytes, fromPkcs12: "-nocerts -nodes", fromDer: "pkey")
            ?? (
                text.Contains("Proc-Type: 4,ENCRYPTED", StringComparison.Ordinal)
                    ? "the key has OpenSSL's traditional encryption. Convert it to PKCS#8: openssl pkcs8 -topk8 -in FILE -out new.pem"
                : Has(text, "OPENSSH PRIVATE KEY")
                    ? "the key has OpenSSH's format. Convert a copy: ssh-keygen -p -m PKCS8 -f COPY"
                : !Has(text, "PRIVATE KEY") ? "there is no private key in it."
                : isEncrypted && password is null ? "the key is encrypted, and no password is set for it."
                : !isEncrypted && password is not null ? "a password is set for the key, but it is not encrypted."
                : CanRead(text, password) ? $"the key is not that of the first certificate in {certificateFile}."
                : isEncrypted ? "the password does not open the key, or the key is neither RSA nor ECDSA."
                : "the key is cut or damaged, or is neither RSA nor ECDSA."
            );
    }

    private static string? OfAlgorithm(X509Certificate2 certificate) =>
        certificate.PublicKey.Oid is { Value: not (Rsa or EllipticCurve) } algorithm
            ? $"the certificate's key is {algorithm.FriendlyName ?? algorithm.Value}; accepted: RSA or ECDSA."
            : null;

    private static string? OfBinary(byte[] bytes, string fromPkcs12, string fromDer) =>
        bytes switch
        {
            [] => "the file is empty.",
            [0xFE, 0xED, 0xFE, 0xED, ..] => "it is a Java keystore (JKS), not PEM. Convert it: "
                + "keytool -importkeystore -srckeystore FILE -destkeystore new.p12 -deststoretype PKCS12, then "
                + $"openssl pkcs12 -in new.p12 {fromPkcs12} -out new.pem",
            _ when !AsnDecoder.TryReadEncodedValue(bytes, AsnEncodingRules.BER, out var tag, out _, out _, out _)
                    || tag != Asn1Tag.Sequence => null,
            _ when IsPkcs12(bytes) =>
                $"it is PKCS#12, not PEM. Convert it: openssl pkcs12 -in FILE {fromPkcs12} -out new.pem",
            _ => $"it is DER, not PEM. Convert it: openssl {fromDer} -inform DER -in FILE -out new.pem",
        };

    // RFC 7292: the sequence begins with the version, which is 3. Keys have 0 or 1 there, and certificates a sequence.
    private static bool IsPkcs12(byte[] bytes)
    {
        AsnDecoder.ReadSequence(bytes, AsnEncodingRules.BER, out var content, out _, out _);
        return bytes.AsSpan(content) is [2, 1, 3, ..];
    }

    private static bool Has(string text, string label) => text.Contains($"{label}-----", StringComparison.Ordinal);

    private static bool CanRead(string text, string? password)
    {
        using var rsa = RSA.Create();
        using var ecdsa = ECDsa.Create();
        return CanRead(rsa, text, password) || CanRead(ecdsa, text, password);
    }

    private static bool CanRead(AsymmetricAlgorithm key, string text, string? password)
    {
        try
        {
            if (password is null)
            {
                key.ImportFromPem(text);
            }
            else
            {
                key.ImportFromEncryptedPem(text, password);
            }

            return true;
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            return false;
        }
    }
}
