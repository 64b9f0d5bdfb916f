using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using FlyMQ.Base.Text;
using Org.BouncyCastle.Asn1;
using Org.BouncyCastle.Asn1.Pkcs;
using Org.BouncyCastle.Pkcs;
using Org.BouncyCastle.Security;

namespace FlyMQ.Cli.Mirrors.Settings;

/// <summary>What opens a <see cref="KeyStore"/>.</summary>
/// <param name="NeedsKeys">False to read only certificates, so that the keys' password does not matter.</param>
internal sealed record StorePasswords(string? Store, string? Key, bool NeedsKeys)
{
    public string NameOfStore => NeedsKeys ? "ssl.keystore.password" : "ssl.truststore.password";

    public override string ToString() => nameof(StorePasswords);
}

/// <summary>
/// The content of a JKS, PKCS#12, PEM or DER file. A fault is an <see cref="InvalidDataException"/>, whose message goes
/// on after the name of the setting.
/// </summary>
/// <param name="Certificates">DER.</param>
/// <param name="Keys">PKCS#8, not encrypted.</param>
internal sealed record KeyStore(List<byte[]> Certificates, List<byte[]> Keys)
{
    public const string OtherKey = "has a key that is damaged, or is neither RSA nor ECDSA.";

    public static KeyStore Read(byte[] file, StorePasswords passwords) =>
        file switch
        {
            [0xFE, 0xED, 0xFE, 0xED, ..] => OfJks(file, passwords),
            [0xCE, 0xCE, 0xCE, 0xCE, ..] => throw new InvalidDataException(
                "is JCEKS, which is not supported. Convert it: keytool -importkeystore -deststoretype PKCS12"
            ),
            // A sequence of ASN.1. That of PKCS#12 begins with the version 3.
            [0x30, >= 0x80 and <= 0x84, ..]
                when file.AsSpan(Math.Min(2 + (file[1] & 7), file.Length)) is [2, 1, 3, ..] => OfPkcs12(
                file,
                passwords
            ),
            [0x30, >= 0x80 and <= 0x84, ..] => new KeyStore([Certificate(file)], []),
            _ => PemBlocks.Read(WrittenText.Decode(file), passwords),
        };

    /// <summary>Checks a certificate, and leaves out the settings of trust that OpenSSL may have put behind it.</summary>
    public static byte[] Certificate(byte[] der)
    {
        try
        {
            using var certificate = X509CertificateLoader.LoadCertificate(der);
            return certificate.RawData;
        }
        catch (CryptographicException)
        {
            throw new InvalidDataException("has something that is no certificate, or a damaged one.");
        }
    }

    /// <summary>The key's certificate, and then those of its issuers. A store may have them in any order, among others.</summary>
    public static List<byte[]> ChainOf(byte[] key, List<byte[]> certificates)
    {
        // A store may still have the expired copy of a certificate that was renewed.
        var all = certificates
            .Select(der => X509CertificateLoader.LoadCertificate(der))
            .OrderBy(one => one.NotAfter.ToUniversalTime() < DateTime.UtcNow)
            .ToList();
        try
        {
            List<X509Certificate2> chain =
            [
                all.Find(certificate => Fits(certificate, key))
                    ?? throw new InvalidDataException(
                        "has a key without its certificate, or one that is neither RSA nor ECDSA."
                    ),
            ];
            while (
                all.Find(one => one.Subject == chain[^1].Issuer && chain.All(c => c.Subject != one.Subject))
                    is { } issuer
            )
            {
                chain.Add(issuer);
            }

            return chain.ConvertAll(certificate => certificate.RawData);
        }
        finally
        {
            all.ForEach(certificate => certificate.Dispose());
        }
    }

    public static string PemOf(IEnumerable<byte[]> certificates) =>
        string.Concat(certificates.Select(der => PemEncoding.WriteString("CERTIFICATE", der) + "\n"));

    public static string PemOfKey(byte[] key) => PemEncoding.WriteString("PRIVATE KEY", key) + "\n";

    private static bool Fits(X509Certificate2 certificate, byte[] key)
    {
        try
        {
            X509Certificate2.CreateFromPem(certificate.ExportCertificatePem(), PemOfKey(key)).Dispose();
            return true;
        }
        catch (Exception error) when (error is CryptographicException or ArgumentException)
        {
            return false;
        }
    }

    private static KeyStore OfPkcs12(byte[] file, StorePasswords passwords, bool isForCertificates = false)
    {
        X509Certificate2Collection all = [];
        try
        {
            // The limits are for strangers' files. A copy of Java's own authorities may exceed them.
            all = X509CertificateLoader.LoadPkcs12Collection(
                file,
                passwords.Store,
                X509KeyStorageFlags.Exportable,
                new Pkcs12LoaderLimits(Pkcs12LoaderLimits.DangerousNoLimits)
                {
                    IgnorePrivateKeys = isForCertificates || !passwords.NeedsKeys,
                }
            );
            return new KeyStore(
                [.. all.Select(one => one.RawData)],
                [.. all.Where(one => one.HasPrivateKey).Select(KeyOf)]
            );
        }
        catch (CryptographicException) when (passwords.NeedsKeys && !isForCertificates)
        {
            return OfPkcs12(file, passwords, isForCertificates: true) with { Keys = ShroudedKeysOf(file, passwords) };
        }
        catch (CryptographicException)
        {
            throw Locked("PKCS#12", passwords);
        }
        finally
        {
            all.ToList().ForEach(certificate => certificate.Dispose());
        }
    }

    /// <summary>Opens keys that have another password than their PKCS#12 store. .NET knows only one for both.</summary>
    private static List<byte[]> ShroudedKeysOf(byte[] file, StorePasswords passwords)
    {
        List<string> pems;
        try
        {
            pems =
            [
                .. from part in AuthenticatedSafe.GetInstance(OctetsOf(Pfx.GetInstance(file).AuthSafe)).GetContentInfo()
                where part.ContentType.Equals(PkcsObjectIdentifiers.Data)
                from bag in Asn1Sequence.GetInstance(OctetsOf(part)).Select(one => SafeBag.GetInstance(one))
                where bag.BagID.Equals(PkcsObjectIdentifiers.Pkcs8ShroudedKeyBag)
                select PemEncoding.WriteString("ENCRYPTED PRIVATE KEY", bag.BagValueEncodable.GetEncoded()),
            ];
        }
        catch (Exception error) when (error is not OutOfMemoryException)
        {
            // The library has exceptions of many types for a damaged file.
            throw new InvalidDataException(OtherKey);
        }

        return [.. pems.SelectMany(pem => PemBlocks.Read(pem, passwords).Keys)];

        static byte[] OctetsOf(ContentInfo part) => Asn1OctetString.GetInstance(part.Content).GetOctets();
    }

    private static byte[] KeyOf(X509Certificate2 certificate)
    {
        using var key = (AsymmetricAlgorithm?)certificate.GetRSAPrivateKey() ?? certificate.GetECDsaPrivateKey();
        return key?.ExportPkcs8PrivateKey() ?? throw new InvalidDataException(OtherKey);
    }

    private static KeyStore OfJks(byte[] file, StorePasswords passwords)
    {
        var (jks, store) = (new JksStore(), new KeyStore([], []));
        try
        {
            // Without a password Java reads the certificates too, and does not check the file.
            jks.Load(new MemoryStream(file), passwords.Store?.ToCharArray());
        }
        catch (Exception error) when (error is not OutOfMemoryException)
        {
            // The library has exceptions of many types for a damaged file.
            throw Locked("JKS", passwords);
        }

        foreach (var alias in jks.Aliases.Order(StringComparer.Ordinal))
        {
            var chain = jks.IsKeyEntry(alias) ? jks.GetCertificateChain(alias) ?? [] : [jks.GetCertificate(alias)];
            // Of a key's chain in a trust store, Java trusts the first.
            store.Certificates.AddRange(
                chain.Take(passwords.NeedsKeys ? chain.Length : 1).Select(one => one.GetEncoded())
            );
            if (passwords.NeedsKeys && jks.IsKeyEntry(alias))
            {
                store.Keys.Add(KeyOf(jks, alias, passwords.Key ?? passwords.Store ?? ""));
            }
        }

        return store;
    }

    private static byte[] KeyOf(JksStore jks, string alias, string password)
    {
        try
        {
            return PrivateKeyInfoFactory.CreatePrivateKeyInfo(jks.GetKey(alias, password.ToCharArray())).GetEncoded();
        }
        catch (Exception error) when (error is not OutOfMemoryException)
        {
            throw new InvalidDataException("has a key that does not open. Check ssl.key.password.");
        }
    }

    private static InvalidDataException Locked(string format, StorePasswords passwords) =>
        new(
            passwords.Store is null
                ? $"is a {format} store that needs {passwords.NameOfStore}, or is damaged."
                : $"is a {format} store that {passwords.NameOfStore} does not open, or is damaged."
        );
}
