using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Processes;
using FlyMQ.TestKit.Logins;
using FlyMQ.TestKit.Processes;

namespace FlyMQ.Compatibility.Security;

/// <summary>A client that begins with a key share that the broker does not know is asked for a second hello. With a certificate it could never connect.</summary>
[Trait("long", "hostile")]
public sealed class SecondHellos
{
    [Theory, InlineData(true), InlineData(false)]
    public async Task The_certificate_is_checked_after_the_second_hello(bool showsCertificate)
    {
        SuiteEnvironment.OnlyFlyMQ();
        KcatProgram.Require();
        using var certificates = new TestCertificates();
        var settings = Path.ChangeExtension(certificates.BrokerFile, "cnf");
        await File.WriteAllTextAsync(settings, "openssl_conf=all\n[all]\nssl_conf=tls\n[tls]\nsystem_default=groups\n[groups]\nGroups=P-384\n", TestContext.Current.CancellationToken);
        await using var broker = await BrokerProcess.StartAsync(new BrokerSettings
        {
            Wrapper = ["env", $"OPENSSL_CONF={settings}"],
            Flags = certificates.MutualListener,
        });
        string[] own = showsCertificate ? ["-X", $"ssl.certificate.location={certificates.ClientFile}", "-X", $"ssl.key.location={certificates.ClientKeyFile}"] : [];

        var run = await ProgramRun.OfAsync(
            "kcat",
            [
                "-L", "-m", showsCertificate ? "20" : "3", "-b", $"localhost:{broker.Port + 5}", "-X", "security.protocol=SSL", "-X", $"ssl.ca.location={certificates.AuthorityFile}",
                "-X", "ssl.curves.list=X25519:P-384", .. own,
            ]);

        Assert.True(run.ExitCode == 0 == showsCertificate, run.Error);
        Assert.DoesNotContain("Exception", broker.LogTail, StringComparison.Ordinal);
    }
}
