using System.Text.RegularExpressions;
using FlyMQ.Hosting.Options;
using static FlyMQ.Server.Tests.Options.Loading;

namespace FlyMQ.Server.Tests.Options;

public sealed partial class AccessWarningsTests
{
    [Fact]
    public void The_default_has_no_warning() => Assert.Empty(WarningsOf());

    [Fact]
    public void Each_open_listener_is_named_and_so_are_logins_without_access_rules()
    {
        var warnings = WarningsOf(
            ("listeners", "a=10.0.0.1:1,b=10.0.0.1:2,guarded=10.0.0.1:3,local=localhost:4"),
            ("security.protocols", "guarded=SASL_PLAINTEXT"),
            ("security.allow_anonymous", "true"),
            ("observability.metrics.listen", "*:9094"),
            ("health.listen", "*:9095")
        );

        Assert.Equal(
            [
                "The listener a (10.0.0.1:1) asks for no login",
                "The listener b (10.0.0.1:2) asks for no login",
                "Clients log in on guarded, but authorization.enabled is off",
                "Other machines can read the metrics on *:9094 without a login",
                "Other machines can read the health checks on *:9095 without a login",
            ],
            warnings.Select(warning => warning.Split(". ")[0])
        );
    }

    [Fact]
    public void Monitoring_that_is_meant_to_be_open_has_no_warning() =>
        Assert.Empty(
            WarningsOf(
                ("security.allow_anonymous_monitoring", "true"),
                ("observability.metrics.listen", "*:9094"),
                ("health.listen", "*:9095")
            )
        );

    [Fact]
    public void Each_example_of_the_security_page_is_accepted_and_has_no_warning()
    {
        var page = File.ReadAllText(Path.Combine(Repository.Root, "docs", "security.md"));
        var examples = JsonBlock().Matches(page).Select(block => block.Groups[1].Value).ToList();
        // The others are parts of a file.
        examples.RemoveAll(example => !example.Contains("\"security\"", StringComparison.Ordinal));

        Assert.Contains(examples, example => example.Contains("client_auth", StringComparison.Ordinal));
        Assert.All(examples, example => Assert.Empty(AccessWarnings.Of(Accepted(example))));
    }

    private static IEnumerable<string> WarningsOf(params (string, string)[] flags) =>
        AccessWarnings.Of(Accepted(null, flags));

    [GeneratedRegex("^```json\n(.*?)^```", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex JsonBlock();
}
