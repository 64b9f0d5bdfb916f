using Confluent.Kafka;
using FlyMQ.Compatibility.ApacheTools;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Processes;
using FlyMQ.TestKit.Clients;
using FlyMQ.TestKit.Processes;

namespace FlyMQ.Compatibility.Security;

/// <summary>Every client logs in with every mechanism for passwords that it has, and is refused with a wrong one.</summary>
public sealed class PasswordLogins(GuardedBroker broker, ToolProcess tools) : IClassFixture<GuardedBroker>, IClassFixture<ToolProcess>
{
    public static TheoryData<string, bool> Logins => new()
    {
        { "PLAIN", true }, { "SCRAM-SHA-256", true }, { "SCRAM-SHA-512", true }, { "PLAIN", false }, { "SCRAM-SHA-512", false },
    };

    private static string PasswordOf(bool isRight) => isRight ? GuardedBroker.Password : Secrets.Wrong;

    // With a wrong password librdkafka tries until the time is over.
    private static int TimeoutMsOf(bool isRight) => isRight ? 60_000 : 5000;

    [Theory, MemberData(nameof(Logins))]
    public async Task Kcat(string mechanism, bool isRight)
    {
        KcatProgram.Require();
        var run = await ProgramRun.OfAsync(
            "kcat",
            [
                "-b", broker.Guarded, "-P", "-t", "kcat", "-X", "security.protocol=SASL_PLAINTEXT", "-X", $"sasl.mechanism={mechanism}",
                "-X", $"sasl.username={GuardedBroker.User}", "-X", $"sasl.password={PasswordOf(isRight)}", "-X", $"message.timeout.ms={TimeoutMsOf(isRight)}",
            ],
            "from kcat\n"u8.ToArray());
        Expect(run.ExitCode == 0, run.Error, isRight, "SASL authentication error");
    }

    [Theory, MemberData(nameof(Logins))]
    public async Task Confluent(string mechanism, bool isRight)
    {
        Librdkafka.EnsureLoaded();
        string? failure = null;
        var config = new ProducerConfig
        {
            BootstrapServers = broker.Guarded,
            SecurityProtocol = SecurityProtocol.SaslPlaintext,
            SaslMechanism = mechanism switch { "PLAIN" => SaslMechanism.Plain, "SCRAM-SHA-256" => SaslMechanism.ScramSha256, _ => SaslMechanism.ScramSha512 },
            SaslUsername = GuardedBroker.User,
            SaslPassword = PasswordOf(isRight),
            MessageTimeoutMs = TimeoutMsOf(isRight),
        };
        using var producer = new ProducerBuilder<Null, string>(config).SetErrorHandler((_, e) => failure ??= e.Reason).SetLogHandler((_, _) => { }).Build();
        bool isSent;
        try
        {
            isSent = (await producer.ProduceAsync("confluent", new Message<Null, string> { Value = "from Confluent.Kafka" })).Offset >= 0;
        }
        catch (ProduceException<Null, string>)
        {
            isSent = false;
        }

        Expect(isSent, failure, isRight, "SASL authentication error");
    }

    [Theory, MemberData(nameof(Logins))]
    [Trait("long", "clients")]
    public async Task ApacheTools(string mechanism, bool isRight)
    {
        JavaHelper.Require();
        var module = mechanism == "PLAIN" ? "plain.PlainLoginModule" : "scram.ScramLoginModule";
        var config = Path.Combine(broker.Process.Folder, $"{mechanism}-{isRight}.properties");
        await File.WriteAllTextAsync(
            config,
            $"""
            security.protocol=SASL_PLAINTEXT
            sasl.mechanism={mechanism}
            sasl.jaas.config=org.apache.kafka.common.security.{module} required username="{GuardedBroker.User}" password="{PasswordOf(isRight)}";
            """,
            TestContext.Current.CancellationToken);
        var run = await tools.RunAsync(Tool.Topics, ["--bootstrap-server", broker.Guarded, "--command-config", config, "--create", "--if-not-exists", "--topic", "tools"]);
        Expect(run.ExitCode == 0, run.Output + run.Error, isRight, "Authentication failed");
    }

    [Theory, MemberData(nameof(Logins))]
    [Trait("long", "clients")]
    public async Task KafkaJs(string mechanism, bool isRight)
    {
        KafkaJsHelper.Require();
        var run = await ProgramRun.OfAsync(
            "node", ["login.js", broker.Guarded, "kafkajs", mechanism, GuardedBroker.User, PasswordOf(isRight)], folder: SuiteEnvironment.HelperPath("kafkajs"));
        Expect(run.ExitCode == 0, run.Error, isRight, "SASLAuthenticationError");
    }

    [Theory, MemberData(nameof(Logins))]
    [Trait("long", "clients")]
    public async Task KafkaPython(string mechanism, bool isRight)
    {
        KafkaPythonHelper.Require();
        var run = await ProgramRun.OfAsync(
            "/usr/bin/python3", [SuiteEnvironment.HelperPath("python/login.py"), broker.Guarded, "python", mechanism, GuardedBroker.User, PasswordOf(isRight)]);
        Expect(run.ExitCode == 0, run.Error, isRight, "");
    }

    private static void Expect(bool isIn, string? errors, bool isRight, string refusal)
    {
        Assert.True(isIn == isRight, errors);
        if (!isRight)
        {
            Assert.Contains(refusal, errors, StringComparison.Ordinal);
        }
    }
}
