using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using FlyMQ.Security.Certificates;

namespace FlyMQ.Security.Tests.Certificates;

public sealed class WeakCertificatesTests
{
    [Fact]
    public void A_short_key_anywhere_in_the_chain_is_found()
    {
        Assert.Null(WeakCertificates.WeaknessOf([Certificate(1024), Certificate(1024)]));
        Assert.Contains("768 bits", WeakCertificates.WeaknessOf([Certificate(1024), Certificate(768)]), StringComparison.Ordinal);
    }

    [Fact]
    public void A_signature_with_MD5_is_found()
    {
        // .NET does not sign with MD5, so the algorithm's id is changed afterwards.
        var bytes = Convert.ToHexString(Certificate(1024).RawData).Replace("2A864886F70D01010B", "2A864886F70D010104", StringComparison.Ordinal);
        Assert.Contains("MD5", WeakCertificates.WeaknessOf([X509CertificateLoader.LoadCertificate(Convert.FromHexString(bytes))]), StringComparison.Ordinal);
    }

    private static X509Certificate2 Certificate(int bits)
    {
        using var key = RSA.Create(bits);
        return new CertificateRequest("CN=client", key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1).Create(
            new X500DistinguishedName("CN=authority"), X509SignatureGenerator.CreateForRSA(key, RSASignaturePadding.Pkcs1), DateTimeOffset.UtcNow, DateTimeOffset.UtcNow.AddDays(1), [1]);
    }
}
