using System.Security.Cryptography.X509Certificates;

namespace FlyMQ.Security.Certificates;

/// <summary>Finds the certificates that Java refuses by default, although their chain verifies.</summary>
public static class WeakCertificates
{
    private const int MinRsaBits = 1024;
    private const string Md2WithRsa = "1.2.840.113549.1.1.2", Md5WithRsa = "1.2.840.113549.1.1.4";

    /// <param name="chain">The client's certificate, then its issuers.</param>
    /// <returns>What is wrong with the chain, or null.</returns>
    public static string? WeaknessOf(IReadOnlyList<X509Certificate2> chain)
    {
        if (chain[0].Extensions.OfType<X509KeyUsageExtension>().Any(use => !use.KeyUsages.HasFlag(X509KeyUsageFlags.DigitalSignature)))
        {
            return "its key is not for signing";
        }

        foreach (var certificate in chain)
        {
            // Nobody checks the signature of a root.
            if (certificate.SignatureAlgorithm.Value is Md2WithRsa or Md5WithRsa && certificate.Subject != certificate.Issuer)
            {
                return "its chain has a signature with MD2 or MD5";
            }

            using var key = certificate.GetRSAPublicKey();
            if (key is { KeySize: < MinRsaBits })
            {
                return $"its chain has an RSA key of {key.KeySize} bits, and {MinRsaBits} are the least";
            }
        }

        return null;
    }
}
