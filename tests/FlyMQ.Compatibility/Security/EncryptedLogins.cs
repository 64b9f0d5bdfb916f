using System.Globalization;
using FlyMQ.Compatibility.Audit;
using FlyMQ.Compatibility.Metrics;
using FlyMQ.Compatibility.Processes;
using FlyMQ.TestKit.Processes;

namespace FlyMQ.Compatibility.Security;

/// <summary>Records, the admin API and the certificate of a broker with TLS. <see cref="EveryLogin"/> has every client and mechanism.</summary>
public sealed class EncryptedLogins(EncryptedBroker broker) : IClassFixture<EncryptedBroker>
{
    [Fact]
    public async Task Large_records_pass_and_a_client_without_a_certificate_is_refused()
    {
        KcatProgram.Require();
        string[] password = ["-X", "security.protocol=SASL_SSL", "-X", "sasl.mechanism=SCRAM-SHA-512", "-X", "sasl.username=admin", "-X", $"sasl.password={EncryptedBroker.Password}"];
        string[] certificate = ["-X", "security.protocol=SSL", "-X", $"ssl.certificate.location={broker.Certificates.ClientFile}", "-X", $"ssl.key.location={broker.Certificates.ClientKeyFile}"];
        foreach (var (address, options) in new[] { (broker.Guarded, password), (broker.Mutual, certificate) })
        {
            // Several megabytes, so that requests are larger than a record of TLS and than the broker's buffers.
            var value = new byte[700_000];
            Array.Fill(value, (byte)'x');
            string[] all = ["-b", address, "-t", "kcat", "-X", $"ssl.ca.location={broker.Certificates.AuthorityFile}", .. options];
            for (var i = 0; i < 5; i++)
            {
                (await ProgramRun.OfAsync("kcat", [.. all, "-P", "-D", "\\n"], value)).Succeeded();
            }

            var read = await ProgramRun.OfAsync("kcat", [.. all, "-C", "-e", "-f", "%S\\n"]);
            Assert.All(read.Succeeded().Lines, size => Assert.Equal("700000", size));
        }

        Assert.NotEqual(0, (await ProgramRun.OfAsync("kcat", ["-b", broker.Mutual, "-L", "-m", "5", "-X", "security.protocol=SSL", "-X", $"ssl.ca.location={broker.Certificates.AuthorityFile}"])).ExitCode);
    }

    [Fact]
    public async Task Curl_and_the_command_line_ask_the_admin_API()
    {
        var url = $"https://localhost:{broker.Process.AdminPort}";
        // The handshake with a listener for Kafka's clients must not change what the API offers.
        Assert.NotEqual(0, (await ProgramRun.OfAsync("curl", ["-sS", "--cacert", broker.Certificates.AuthorityFile, $"https://{broker.Guarded}"])).ExitCode);
        var answer = await ProgramRun.OfAsync(
            Programs.Require("curl"), ["-sS", "--fail-with-body", "--cacert", broker.Certificates.AuthorityFile, "-u", $"admin:{EncryptedBroker.Password}", $"{url}/api/v1/audit/events?type=cluster.join"]);
        Assert.Contains("\"type\":\"cluster.join\"", answer.Succeeded().Output, StringComparison.Ordinal);
        // 60: nobody vouches for the certificate. 52: no answer without TLS.
        Assert.Equal(60, (await ProgramRun.OfAsync("curl", ["-sS", url])).ExitCode);
        Assert.Equal(52, (await ProgramRun.OfAsync("curl", ["-sS", url.Replace("https", "http", StringComparison.Ordinal)])).ExitCode);

        string[] list = ["audit", "list", "--url", url, "--password", EncryptedBroker.Password];
        (await ProgramRun.OfAsync(Path.Combine(FlyMQCli.Folder, "flymq-cli"), list, environment: new Dictionary<string, string> { ["SSL_CERT_FILE"] = broker.Certificates.AuthorityFile })).Succeeded();
        Assert.Equal(2, (await ProgramRun.OfAsync(Path.Combine(FlyMQCli.Folder, "flymq-cli"), list)).ExitCode);
    }

    [Fact]
    public async Task The_expiry_of_the_certificate_is_a_metric()
    {
        var scrape = await Scrape.OfAsync(broker.Process.MetricsPort);
        var expiry = DateTimeOffset.FromUnixTimeSeconds((long)scrape["flymq_tls_certificate_expiry_timestamp_seconds"]);
        Assert.True(expiry > DateTimeOffset.UtcNow.AddDays(89) && expiry < DateTimeOffset.UtcNow.AddDays(91), expiry.ToString(CultureInfo.InvariantCulture));
    }
}
