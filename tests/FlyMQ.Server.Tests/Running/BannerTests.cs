using FlyMQ.Server.Running;
using FlyMQ.Server.Tests.Options;

namespace FlyMQ.Server.Tests.Running;

/// <summary>The banner proposes only what the broker's configuration lets through.</summary>
public sealed class BannerTests
{
    [Theory]
    [InlineData(
        "security.protocols=clients=SASL_PLAINTEXT security.sasl_mechanisms=SCRAM-SHA-256",
        "-t greetings -X security.protocol=SASL_PLAINTEXT -X sasl.mechanism=SCRAM-SHA-256 -X sasl.username=admin",
        "greetings\n"
    )]
    [InlineData("authorization.enabled=true", "flymq-cli produce greetings --data-dir '/my data'", "kcat")]
    [InlineData("authorization.enabled=true authorization.super_users=User:ANONYMOUS", "kcat -P", "produce")]
    [InlineData("authorization.enabled=true", "flymq-cli topics create greetings", "kcat")]
    [InlineData("authorization.enabled=true admin.enabled=false", "access rules", "kcat")]
    [InlineData("topics.auto_create=false", "flymq-cli topics create greetings", "sasl")]
    [InlineData("audit.enabled=false", "admin API  http://localhost:8080/api/v1/cluster", "audit")]
    public void The_banner_fits_the_configuration(string settings, string expected, string unexpected)
    {
        var options = Loading.Accepted(
            null,
            [.. settings.Split(' ').Select(s => s.Split('=', 2)).Select(s => (s[0], s[1]))]
        );
        using var output = new StringWriter();

        Banner.Write(options, new FakeBroker(), metricsPort: 9094, "/my data", output);

        Assert.Contains(expected, output.ToString(), StringComparison.Ordinal);
        Assert.DoesNotContain(unexpected, output.ToString(), StringComparison.Ordinal);
    }
}
