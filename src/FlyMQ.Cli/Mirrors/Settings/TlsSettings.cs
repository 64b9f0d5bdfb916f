using FlyMQ.Admin.Contracts;
using FlyMQ.Base.Text;

namespace FlyMQ.Cli.Mirrors.Settings;

/// <summary>Reads the certificates and the key that a client's settings name, and gives them as PEM.</summary>
internal static class TlsSettings
{
    private const string Identification = "ssl.endpoint.identification.algorithm";

    public static MirrorTls Of(ClientProperties file)
    {
        file.Refuse("ssl.crl.location", "ssl.engine.factory.class", "ssl.engine.location", "security.providers");
        file.Choice(file.Find("enable.ssl.certificate.verification"), "true");
        // Like Java's JKS, the reader goes by a file's content.
        file.Choice(file.Find("ssl.truststore.type"), "JKS", "PKCS12", "PEM");
        file.Choice(file.Find("ssl.keystore.type"), "JKS", "PKCS12", "PEM");
        var checksName =
            file.Choice(file.Find(Identification), "https", "none") != "none" && !file.IsEmpty(Identification);
        var trusted = TrustedOf(file);
        var (chain, key) = OwnOf(file);
        return new MirrorTls(trusted, chain, key, checksName);
    }

    private static string? TrustedOf(ClientProperties file)
    {
        var property = file.Find(
            "ssl.truststore.location",
            "ssl.truststore.certificates",
            "ssl.ca.location",
            "ssl.ca.pem"
        );
        return property is null ? null : TrustedOf(file, property, file.Find("ssl.truststore.password")?.Value);
    }

    /// <returns>The authorities that a property has or names; null for those of each node.</returns>
    public static string? TrustedOf(ClientProperties file, Property property, string? password)
    {
        // With "probe", librdkafka looks for the machine's authorities.
        if (property is { Key: "ssl.ca.location" or "https.ca.location", Value: "probe" })
        {
            return null;
        }

        var store = Open(file, property, new StorePasswords(password, Key: null, NeedsKeys: false));
        return store.Certificates is []
            ? throw file.Fault(property, "has no certificate.")
            : KeyStore.PemOf(store.Certificates.DistinctBy(Convert.ToBase64String));
    }

    private static (string? Chain, string? Key) OwnOf(ClientProperties file)
    {
        var ofKey = file.Find("ssl.keystore.location", "ssl.keystore.key", "ssl.key.location", "ssl.key.pem");
        var ofChain = file.Find("ssl.keystore.certificate.chain", "ssl.certificate.location", "ssl.certificate.pem");
        if (ofKey is null)
        {
            return ofChain is null
                ? (null, null)
                : throw file.Fault(ofChain, "needs its key, in ssl.keystore.key, ssl.key.location or ssl.key.pem.");
        }

        var passwords = new StorePasswords(
            file.Find("ssl.keystore.password")?.Value,
            file.Find("ssl.key.password")?.Value,
            NeedsKeys: true
        );
        var store = Open(file, ofKey, passwords);
        if (store.Keys is not [var key])
        {
            throw file.Fault(
                ofKey,
                store.Keys is []
                    ? "has no private key."
                    : $"has {store.Keys.Count} private keys. Make a store with one."
            );
        }

        var certificates = (
            ofChain is null ? store : Open(file, ofChain, passwords with { NeedsKeys = false })
        ).Certificates;
        var chain = Guarded(file, ofKey, () => KeyStore.ChainOf(key, certificates));
        return (KeyStore.PemOf(chain), KeyStore.PemOfKey(key));
    }

    private static KeyStore Open(ClientProperties file, Property property, StorePasswords passwords)
    {
        if (!property.Key.EndsWith(".location", StringComparison.Ordinal))
        {
            return Guarded(file, property, () => PemBlocks.Read(property.Value, passwords));
        }

        var path = file.PathIn(property);
        if (property.Key is not ("ssl.ca.location" or "https.ca.location") || !Directory.Exists(path))
        {
            return Guarded(file, property, () => KeyStore.Read(ClientProperties.BytesOf(path), passwords));
        }

        // OpenSSL reads only the files that are named by a hash, and people often forget to make those links.
        var texts = Directory
            .GetFiles(path)
            .Where(name => Path.GetExtension(name) is ".pem" or ".crt" or ".cer" or ['.', >= '0' and <= '9'])
            .Order(StringComparer.Ordinal)
            .Select(name => WrittenText.Decode(ClientProperties.BytesOf(name)));
        return Guarded(file, property, () => PemBlocks.Read(string.Join('\n', texts), passwords));
    }

    private static T Guarded<T>(ClientProperties file, Property property, Func<T> read)
    {
        try
        {
            return read();
        }
        catch (InvalidDataException error)
        {
            throw file.Fault(property, error.Message);
        }
    }
}
