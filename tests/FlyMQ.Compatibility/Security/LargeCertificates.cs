using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.TestKit.Logins;
using FlyMQ.TestKit.Processes;

namespace FlyMQ.Compatibility.Security;

/// <summary>A stranger's certificate of 20 KB made OpenSSL take 450 MiB, and the system killed the broker.</summary>
[Trait("long", "hostile")]
public sealed class LargeCertificates
{
    private const string DistributionPoints = "2.5.29.31";

    private static ReadOnlySpan<byte> ShortestAttribute => [0x30, 5, 6, 1, 0x29, 0x0C, 0];

    private static ReadOnlySpan<byte> ShortestPoint => [0x30, 4, 0xA0, 2, 0xA1, 0];

    [Fact]
    public async Task A_small_broker_gives_strangers_a_quarter_of_its_memory_at_most()
    {
        SuiteEnvironment.OnlyFlyMQ();
        var openssl = Programs.Require("openssl");
        using var certificates = new TestCertificates();
        await using var broker = await BrokerProcess.StartAsync(new BrokerSettings
        {
            Wrapper = ["env", $"DOTNET_GCHeapHardLimit={384 << 20:X}"],
            Flags = certificates.MutualListener,
        });
        var file = Path.Combine(broker.Folder, "stranger.pem");
        var before = ProcessFacts.PeakResidentBytes(broker.Pid);

        // The first would take over 200 MiB. The second is read, and takes over 50.
        foreach (var bytes in (int[])[14_000, 7000])
        {
            await File.WriteAllTextAsync(file, CostlyCertificate(bytes), TestContext.Current.CancellationToken);
            // The client needs seconds to read its own certificate. openssl does that before it connects. curl does it afterwards, and on a busy machine the handshake times out.
            await ProgramRun.OfAsync(openssl, ["s_client", "-quiet", "-cert", file, "-connect", $"127.0.0.1:{broker.Port + 5}"], limit: TimeSpan.FromMinutes(3));
        }

        Assert.InRange((ProcessFacts.PeakResidentBytes(broker.Pid) - before) >> 20, 40, 150);
        await broker.UntilLoggedAsync("bytes in its TLS handshake. A broker with more memory accepts more.");
    }

    /// <summary>OpenSSL keeps a connection's certificates. Eight idle clients with a valid one and a costly one held 350 MiB, and the system killed a broker that had 512.</summary>
    [Fact]
    public async Task A_client_that_adds_a_costly_certificate_to_its_own_is_refused_and_one_that_adds_a_harmless_one_is_served()
    {
        SuiteEnvironment.OnlyFlyMQ();
        var python = Programs.Require("/usr/bin/python3");
        using var certificates = new TestCertificates();
        using var others = new TestCertificates();
        await using var broker = await BrokerProcess.StartAsync(new BrokerSettings { Flags = certificates.MutualListener });
        async Task<string> AskWithAsync(string added)
        {
            const string AskForVersions = """
                import socket, ssl, sys
                context = ssl._create_unverified_context(certfile=sys.argv[2], keyfile=sys.argv[3])
                try:
                    connection = context.wrap_socket(socket.create_connection(("127.0.0.1", int(sys.argv[1]))))
                    connection.sendall(bytes.fromhex("0000000a 0012 0000 0000002a ffff"))
                    print(connection.makefile("rb").read(10)[4:].hex(), end="")
                except (ssl.SSLError, ConnectionResetError, BrokenPipeError):
                    pass
                """;
            var file = Path.Combine(broker.Folder, "chain.pem");
            await File.WriteAllTextAsync(file, $"{await File.ReadAllTextAsync(certificates.ClientFile)}\n{added}");
            var run = await ProgramRun.OfAsync(python, ["-c", AskForVersions, $"{broker.Port + 5}", file, certificates.ClientKeyFile], limit: TimeSpan.FromMinutes(3));
            Assert.Equal((0, ""), (run.ExitCode, run.Error));
            return run.Output.Trim();
        }

        // The correlation id, and no error.
        Assert.Equal("0000002a0000", await AskWithAsync(await File.ReadAllTextAsync(others.BrokerFile, TestContext.Current.CancellationToken)));
        Assert.Equal("", await AskWithAsync(CostlyCertificate(3000)));
        await broker.UntilLoggedAsync("CRL distribution points");
    }

    // OpenSSL copies the issuer's name for each distribution point that is relative to it.
    private static string CostlyCertificate(int bytes)
    {
        var (issuer, points) = (new AsnWriter(AsnEncodingRules.DER), new AsnWriter(AsnEncodingRules.DER));
        using (issuer.PushSequence())
        using (issuer.PushSetOf())
        {
            Fill(issuer, ShortestAttribute);
        }

        using (points.PushSequence())
        {
            Fill(points, ShortestPoint);
        }

        using var key = RSA.Create(2048);
        var request = new CertificateRequest("CN=stranger", key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);
        request.CertificateExtensions.Add(new X509Extension(DistributionPoints, points.Encode(), critical: false));
        using var certificate = request.Create(
            new X500DistinguishedName(issuer.Encode()), X509SignatureGenerator.CreateForRSA(key, RSASignaturePadding.Pkcs1), DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1), [1]);
        return $"{key.ExportPkcs8PrivateKeyPem()}\n{certificate.ExportCertificatePem()}";

        void Fill(AsnWriter writer, ReadOnlySpan<byte> element)
        {
            for (var i = 0; i < bytes / 2 / element.Length; i++)
            {
                writer.WriteEncodedValue(element);
            }
        }
    }
}
