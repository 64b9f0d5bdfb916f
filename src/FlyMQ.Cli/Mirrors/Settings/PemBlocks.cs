using System.Security.Cryptography;
using System.Text.RegularExpressions;
using Org.BouncyCastle.Crypto;
using Org.BouncyCastle.OpenSsl;
using Org.BouncyCastle.Pkcs;

namespace FlyMQ.Cli.Mirrors.Settings;

/// <summary>Reads PEM, also where a file of settings has joined its lines.</summary>
internal static partial class PemBlocks
{
    /// <exception cref="InvalidDataException">As for <see cref="KeyStore"/>.</exception>
    public static KeyStore Read(string text, StorePasswords passwords)
    {
        var blocks = Block().Matches(text);
        if (blocks.Count == 0 || blocks.Count != text.AsSpan().Count("-----BEGIN "))
        {
            throw new InvalidDataException(
                text.Contains("-----BEGIN ", StringComparison.Ordinal)
                    ? "has PEM that is cut off. In a value, each line but the last must end with a backslash."
                    : "has neither PEM, nor a store of the types JKS and PKCS#12."
            );
        }

        var store = new KeyStore([], []);
        foreach (var block in blocks.Select(block => block.Groups))
        {
            var label = block["label"].Value;
            if (label is "CERTIFICATE" or "X509 CERTIFICATE" or "TRUSTED CERTIFICATE")
            {
                store.Certificates.Add(KeyStore.Certificate(BytesOf(block)));
            }
            else if (passwords.NeedsKeys && label.EndsWith("PRIVATE KEY", StringComparison.Ordinal))
            {
                store.Keys.Add(KeyOf(block, passwords.Key));
            }
        }

        return store;
    }

    private static byte[] BytesOf(GroupCollection block)
    {
        try
        {
            return Convert.FromBase64String(string.Concat(block["body"].Value.Where(c => !char.IsWhiteSpace(c))));
        }
        catch (FormatException)
        {
            throw new InvalidDataException("has PEM that is damaged.");
        }
    }

    private static byte[] KeyOf(GroupCollection block, string? password)
    {
        var (label, cipher) = (block["label"].Value, block["cipher"]);
        var isEncrypted = cipher.Success || label == "ENCRYPTED PRIVATE KEY";
        if (isEncrypted && password is null)
        {
            throw new InvalidDataException("has an encrypted key, which needs ssl.key.password.");
        }

        var pem = PemEncoding.WriteString(label, BytesOf(block));
        var key = cipher.Success
            ? OfOpenSslCipher(
                pem.Insert(pem.IndexOf('\n'), $"\nProc-Type: 4,ENCRYPTED\nDEK-Info: {cipher}\n"),
                password!
            )
            : Import(RSA.Create(), pem, isEncrypted ? password : null)
                ?? Import(ECDsa.Create(), pem, isEncrypted ? password : null);
        return key
            ?? throw new InvalidDataException(
                isEncrypted
                    ? "has a key that ssl.key.password does not open, or that is neither RSA nor ECDSA."
                    : KeyStore.OtherKey
            );
    }

    private static byte[]? Import(AsymmetricAlgorithm algorithm, string pem, string? password)
    {
        using var key = algorithm;
        try
        {
            if (password is null)
            {
                key.ImportFromPem(pem);
            }
            else
            {
                key.ImportFromEncryptedPem(pem, password);
            }

            return key.ExportPkcs8PrivateKey();
        }
        catch (Exception error) when (error is CryptographicException or ArgumentException)
        {
            return null;
        }
    }

    /// <summary>The encryption that OpenSSL gave keys before its version 3. .NET does not read it.</summary>
    private static byte[]? OfOpenSslCipher(string pem, string password)
    {
        try
        {
            using var reader = new PemReader(new StringReader(pem), new KnownPassword(password));
            return reader.ReadObject() is AsymmetricCipherKeyPair pair
                ? PrivateKeyInfoFactory.CreatePrivateKeyInfo(pair.Private).GetEncoded()
                : null;
        }
        catch (Exception error) when (error is not OutOfMemoryException)
        {
            // A wrong password gives random bytes, which fail in many ways.
            return null;
        }
    }

    [GeneratedRegex(
        @"-----BEGIN (?<label>[A-Z0-9 ]+)-----"
            + @"(?:\s*Proc-Type: 4,ENCRYPTED\s*DEK-Info: (?<cipher>DES[A-Z0-9-]+,[0-9A-F]{16}|[A-Z0-9-]+,[0-9A-F]{32}))?"
            + @"(?<body>[^-]*)-----END \k<label>-----"
    )]
    private static partial Regex Block();

    private sealed class KnownPassword(string password) : IPasswordFinder
    {
        public char[] GetPassword() => password.ToCharArray();
    }
}
