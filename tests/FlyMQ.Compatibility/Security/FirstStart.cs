using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Processes;
using FlyMQ.Compatibility.Scenarios;
using FlyMQ.TestKit.Processes;

namespace FlyMQ.Compatibility.Security;

/// <summary>The user that a new cluster begins with.</summary>
public sealed class FirstStart
{
    private static BrokerSettings Settings(params string[] wrapper) => new()
    {
        Target = BrokerTarget.FlyMQ,
        Wrapper = wrapper,
        Flags = port => new Dictionary<string, string> { ["listeners"] = $"clients=127.0.0.1:{port},guarded=127.0.0.1:{port + 4}", ["security.protocols"] = "guarded=SASL_PLAINTEXT" },
    };

    [Fact]
    public async Task The_password_of_the_admin_is_shown_once_and_lets_him_in_after_every_restart()
    {
        KcatProgram.Require();
        await using var broker = await BrokerProcess.StartAsync(Settings());
        var password = (await File.ReadAllTextAsync(Path.Combine(broker.DataFolder, "admin-password"), TestContext.Current.CancellationToken)).Trim();
        var shown = $"admin      password {password}";
        await broker.UntilLoggedAsync(shown);
        Assert.True(await GetsInAsync(broker, password));

        await broker.KillAsync();
        await broker.StartAgainAsync();
        await Until.TrueAsync("the banner is shown again", () => Task.FromResult(broker.LogTail.Split("Try:").Length == 3));
        Assert.Equal(2, broker.LogTail.Split(shown).Length);
        Assert.True(await GetsInAsync(broker, password));
    }

    [Fact]
    [Trait("long", "clients")]
    public async Task The_password_can_come_from_the_environment()
    {
        KcatProgram.Require();
        await using var broker = await BrokerProcess.StartAsync(Settings("env", "FLYMQ_ADMIN_PASSWORD=a-secret"));
        Assert.True(await GetsInAsync(broker, "a-secret"));
        Assert.False(await GetsInAsync(broker, Secrets.Wrong));
        Assert.False(File.Exists(Path.Combine(broker.DataFolder, "admin-password")));
        Assert.DoesNotContain("a-secret", broker.LogTail, StringComparison.Ordinal);
    }

    private static async Task<bool> GetsInAsync(BrokerProcess broker, string password) => (await ProgramRun.OfAsync(
        "kcat",
        [
            "-b", $"127.0.0.1:{broker.Port + 4}", "-L", "-m", password == Secrets.Wrong ? "5" : "60", "-X", "security.protocol=SASL_PLAINTEXT", "-X", "sasl.mechanism=PLAIN", "-X", "sasl.username=admin",
            "-X", $"sasl.password={password}",
        ])).ExitCode == 0;
}
