using System.Diagnostics;
using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Health;

namespace FlyMQ.Compatibility.Security;

/// <summary>A stranger's certificate of 30 KB made OpenSSL take 520 MiB, and the system killed the broker.</summary>
public sealed class LargeCertificates
{
    private const string DistributionPoints = "2.5.29.31", CommonName = "2.5.4.3";

    [Fact]
    public async Task A_small_broker_refuses_the_handshake_and_says_so_in_its_health()
    {
        SuiteEnvironment.OnlyFlyMQ();
        var cancel = TestContext.Current.CancellationToken;
        using var certificates = new TestCertificates();
        await using var broker = await BrokerProcess.StartAsync(new BrokerSettings
        {
            Wrapper = ["env", $"DOTNET_GCHeapHardLimit={384 << 20:X}"],
            Flags = port => new Dictionary<string, string>
            {
                ["listeners"] = $"clients=127.0.0.1:{port},mutual=127.0.0.1:{port + 5}",
                ["security.protocols"] = "mutual=SSL",
                ["security.tls.certificate_file"] = certificates.BrokerFile,
                ["security.tls.key_file"] = certificates.BrokerKeyFile,
                ["security.tls.client_authorities_file"] = certificates.AuthorityFile,
                ["security.tls.client_auth"] = "required",
            },
        });
        var file = Path.Combine(broker.Folder, "stranger.pem");
        await File.WriteAllTextAsync(file, CostlyCertificate(), cancel);
        var before = ProcessFacts.PeakResidentBytes(broker.Pid);

        using var client = Process.Start(new ProcessStartInfo("curl", ["--silent", "--insecure", "--max-time", "30", "--cert", file, $"https://127.0.0.1:{broker.Port + 5}"]))!;
        await client.WaitForExitAsync(cancel);

        Assert.InRange((ProcessFacts.PeakResidentBytes(broker.Pid) - before) >> 20, 0, 100);
        await HealthAnswer.UntilReasonAsync(broker, "memory", "memory_short");
    }

    // OpenSSL copies the issuer's name for each distribution point that is relative to it.
    private static string CostlyCertificate()
    {
        var (issuer, points) = (new AsnWriter(AsnEncodingRules.DER), new AsnWriter(AsnEncodingRules.DER));
        using (issuer.PushSequence())
        {
            for (var i = 0; i < 1100; i++)
            {
                WriteName(issuer, tag: null);
            }
        }

        using (points.PushSequence())
        {
            for (var i = 0; i < 800; i++)
            {
                using (points.PushSequence())
                using (points.PushSequence(new Asn1Tag(TagClass.ContextSpecific, 0)))
                {
                    WriteName(points, new Asn1Tag(TagClass.ContextSpecific, 1));
                }
            }
        }

        using var key = RSA.Create(2048);
        var request = new CertificateRequest("CN=stranger", key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);
        request.CertificateExtensions.Add(new X509Extension(DistributionPoints, points.Encode(), critical: false));
        using var certificate = request.Create(
            new X500DistinguishedName(issuer.Encode()), X509SignatureGenerator.CreateForRSA(key, RSASignaturePadding.Pkcs1), DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1), [1]);
        return $"{key.ExportPkcs8PrivateKeyPem()}\n{certificate.ExportCertificatePem()}";
    }

    private static void WriteName(AsnWriter writer, Asn1Tag? tag)
    {
        using (writer.PushSetOf(tag))
        using (writer.PushSequence())
        {
            writer.WriteObjectIdentifier(CommonName);
            writer.WriteCharacterString(UniversalTagNumber.UTF8String, "x");
        }
    }
}
