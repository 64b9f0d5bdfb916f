using System.Security.Cryptography.X509Certificates;
using FlyMQ.Broker.Network;
using FlyMQ.Broker.Network.Tls;
using FlyMQ.Security.Certificates;
using FlyMQ.TestKit.Certificates;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Broker.Tests.Security;

/// <summary>The timer of the certificates has no caller: an exception there would end the broker.</summary>
public sealed class TlsCertificatesTests : IDisposable
{
    private readonly TestCertificates _files = new();
    private readonly FakeTimeProvider _time = new();

    public void Dispose() => _files.Dispose();

    /// <summary>Nothing else in this process turns the compression off. The machine's OpenSSL may be too old to compress, so the test reads the option.</summary>
    [Fact]
    public void A_broker_with_a_certificate_accepts_no_compressed_certificates()
    {
        const ulong noCompressedCertificates = 1UL << 33;
        var file = _files.Issue("broker.pem", "CN=broker", TimeSpan.FromDays(30));

        using var certificates = new TlsCertificates(new TlsOptions { CertificateFile = file, KeyFile = TestCertificates.KeyOf(file) }, new NetworkEvents(NullLogger.Instance), _time);

        Assert.Equal(noCompressedCertificates, OpenSslContext.OptionsOfNew() & noCompressedCertificates);
    }

    [Fact]
    public void The_advertised_hosts_are_checked_at_the_start_and_at_each_renewal()
    {
        var file = _files.Issue("broker.pem", "CN=broker", TimeSpan.FromDays(30), hosts: ["d.test"]);
        var options = new TlsOptions { CertificateFile = file, KeyFile = TestCertificates.KeyOf(file) };
        using var log = new WarningLog(NullLogger.Instance);
        using var certificates = new TlsCertificates(options, new NetworkEvents(log), new FakeTimeProvider(DateTimeOffset.UtcNow), advertised: ["d.test", "192.0.2.4"]);
        Assert.StartsWith($"Clients are told to connect to 192.0.2.4, but the certificate in {file} is for d.test.", certificates.MissingName, StringComparison.Ordinal);
        Assert.StartsWith(certificates.MissingName, Assert.Single(log.Lines), StringComparison.Ordinal);

        using var renewed = new TlsCertificates(options, new NetworkEvents(NullLogger.Instance), _time, advertised: ["d.test"]);
        Assert.Null(renewed.MissingName);
        _files.Issue("broker.pem", "CN=broker", TimeSpan.FromDays(60), hosts: ["e.test", "192.0.2.5"]);
        _time.Advance(options.ReloadInterval);
        Assert.Contains("is for e.test, 192.0.2.5.", renewed.MissingName, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("no certificate")]
    [InlineData("no key")]
    [InlineData("another key")]
    [InlineData("a key that cannot sign")]
    public void Files_that_cannot_be_used_leave_the_old_certificate_in_place(string what)
    {
        var file = _files.Issue("broker.pem", "CN=broker", TimeSpan.FromDays(30));
        var options = new TlsOptions { CertificateFile = file, KeyFile = TestCertificates.KeyOf(file), ReloadInterval = TimeSpan.FromSeconds(10) };
        using var certificates = new TlsCertificates(options, new NetworkEvents(NullLogger.Instance), _time);
        var expiry = certificates.Expiry;
        switch (what)
        {
            case "no certificate":
                File.WriteAllText(file, "-----BEGIN NOTHING-----");
                break;
            case "no key":
                File.Delete(options.KeyFile);
                break;
            case "another key":
                File.Copy(TestCertificates.KeyOf(_files.Issue("other.pem", "CN=other", TimeSpan.FromDays(1))), options.KeyFile, overwrite: true);
                break;
            default:
                _files.Issue("broker.pem", "CN=broker", TimeSpan.FromDays(60), use: X509KeyUsageFlags.KeyAgreement);
                break;
        }

        _time.Advance(options.ReloadInterval);
        Assert.Equal(expiry, certificates.Expiry);

        _files.Issue("broker.pem", "CN=renewed", TimeSpan.FromDays(60));
        _time.Advance(options.ReloadInterval);
        Assert.True(certificates.Expiry > expiry);
    }
}
