using Confluent.Kafka;
using FlyMQ.Compatibility.ApacheTools;
using FlyMQ.Compatibility.Audit;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Processes;
using FlyMQ.TestKit.Clients;
using FlyMQ.TestKit.Logins;
using FlyMQ.TestKit.Processes;

namespace FlyMQ.Compatibility.Security;

/// <summary>Every client logs in over TLS in every way that it has, and creates a topic. The audit trail then shows whom the broker took it for.</summary>
[Trait("long", "clients")]
public sealed class EveryLogin(EncryptedBroker broker, ToolProcess tools) : IClassFixture<EncryptedBroker>, IClassFixture<ToolProcess>
{
    private const string Token = "OAUTHBEARER", Certificate = "certificate";

    private static readonly string[] WithoutToken = ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", Certificate];

    public static TheoryData<string> Ways => new([.. WithoutToken, Token]);

    /// <summary>Debian's kcat can send only tokens without a signature.</summary>
    public static TheoryData<string> WaysOfKcat => new(WithoutToken);

    [Theory, MemberData(nameof(WaysOfKcat))]
    public async Task Kcat(string way)
    {
        KcatProgram.Require();
        var options = LibrdkafkaOptions(way).SelectMany(option => new[] { "-X", $"{option.Key}={option.Value}" });
        (await ProgramRun.OfAsync("kcat", ["-b", AddressOf(way), "-P", "-t", $"kcat-{way}", .. options], "from kcat\n"u8.ToArray())).Succeeded();
        ExpectCreated($"kcat-{way}", way);
    }

    [Theory, MemberData(nameof(Ways))]
    public async Task Confluent(string way)
    {
        Librdkafka.EnsureLoaded();
        var builder = new ProducerBuilder<Null, string>(new ProducerConfig(LibrdkafkaOptions(way)) { BootstrapServers = AddressOf(way), MessageTimeoutMs = 60_000 });
        if (way == Token)
        {
            builder.SetOAuthBearerTokenRefreshHandler((client, _) => client.OAuthBearerSetToken(SecretOf(way), DateTimeOffset.UtcNow.AddMinutes(5).ToUnixTimeMilliseconds(), TokenIssuer.User));
        }

        using var producer = builder.Build();
        await producer.ProduceAsync($"confluent-{way}", new Message<Null, string> { Value = "from Confluent.Kafka" }, TestContext.Current.CancellationToken);
        ExpectCreated($"confluent-{way}", way);
    }

    [Theory, MemberData(nameof(Ways))]
    public async Task KafkaJs(string way)
    {
        KafkaJsHelper.Require();
        (await ProgramRun.OfAsync("node", ["login.js", .. HelperArguments($"kafkajs-{way}", way)], folder: SuiteEnvironment.HelperPath("kafkajs"))).Succeeded();
        ExpectCreated($"kafkajs-{way}", way);
    }

    [Theory, MemberData(nameof(Ways))]
    public async Task KafkaPython(string way)
    {
        KafkaPythonHelper.Require();
        (await ProgramRun.OfAsync("/usr/bin/python3", [SuiteEnvironment.HelperPath("python/login.py"), .. HelperArguments($"python-{way}", way)])).Succeeded();
        ExpectCreated($"python-{way}", way);
    }

    [Theory, MemberData(nameof(Ways))]
    public async Task ApacheTools(string way)
    {
        JavaHelper.Require();
        var (config, token) = (Path.Combine(broker.Process.Folder, $"{way}.properties"), Path.Combine(broker.Process.Folder, "token"));
        const string modules = "org.apache.kafka.common.security";
        var login = way switch
        {
            Certificate => $"security.protocol=SSL\nssl.keystore.type=PEM\nssl.keystore.location={broker.Certificates.ClientStoreFile}",
            Token => $"""
                security.protocol=SASL_SSL
                sasl.mechanism={way}
                sasl.oauthbearer.token.endpoint.url=file:{token}
                sasl.login.callback.handler.class={modules}.oauthbearer.OAuthBearerLoginCallbackHandler
                sasl.jaas.config={modules}.oauthbearer.OAuthBearerLoginModule required;
                """,
            _ => $"""
                security.protocol=SASL_SSL
                sasl.mechanism={way}
                sasl.jaas.config={modules}.{(way == "PLAIN" ? "plain.Plain" : "scram.Scram")}LoginModule required username="admin" password="{EncryptedBroker.Password}";
                """,
        };
        await File.WriteAllTextAsync(config, $"ssl.truststore.type=PEM\nssl.truststore.location={broker.Certificates.AuthorityFile}\n{login}\n", TestContext.Current.CancellationToken);
        string[] create = ["--bootstrap-server", AddressOf(way), "--command-config", config, "--create", "--topic", $"tools-{way}"];
        if (way == Token)
        {
            // Only a JVM that was started with the file's name reads a token from it.
            await File.WriteAllTextAsync(token, SecretOf(way), TestContext.Current.CancellationToken);
            (await ProgramRun.OfAsync(
                Installed.KafkaScript("run-class.sh"), [Tool.Topics, .. create],
                environment: new Dictionary<string, string> { ["KAFKA_OPTS"] = $"-Djava.io.tmpdir={broker.Process.Folder} -Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=file:{token}" })).Succeeded();
        }
        else
        {
            (await tools.RunAsync(Tool.Topics, create)).Succeeded();
        }

        ExpectCreated($"tools-{way}", way);
    }

    private string AddressOf(string way) => way == Certificate ? broker.Mutual : broker.Guarded;

    private string SecretOf(string way) => way == Token ? broker.Issuer.Token(isRight: true) : EncryptedBroker.Password;

    private string[] HelperArguments(string topic, string way) => way == Certificate
        ? [broker.Mutual, topic, "none", "", "", broker.Certificates.AuthorityFile, broker.Certificates.ClientFile, broker.Certificates.ClientKeyFile]
        : [broker.Guarded, topic, way, "admin", SecretOf(way), broker.Certificates.AuthorityFile];

    private Dictionary<string, string> LibrdkafkaOptions(string way)
    {
        Dictionary<string, string> options = way switch
        {
            Certificate => new() { ["ssl.certificate.location"] = broker.Certificates.ClientFile, ["ssl.key.location"] = broker.Certificates.ClientKeyFile },
            Token => new() { ["sasl.mechanism"] = way },
            _ => new() { ["sasl.mechanism"] = way, ["sasl.username"] = "admin", ["sasl.password"] = EncryptedBroker.Password },
        };
        options["security.protocol"] = way == Certificate ? "SSL" : "SASL_SSL";
        options["ssl.ca.location"] = broker.Certificates.AuthorityFile;
        return options;
    }

    private void ExpectCreated(string topic, string way)
    {
        var events = TrailEvents.Of(broker.Process.DataFolder).TakeWhile(e => e.Text("type") != "topic.create" || e.Text("resource") != $"Topic:{topic}").ToList();
        var created = TrailEvents.Of(broker.Process.DataFolder)[events.Count];
        Assert.Equal(way switch { Token => TokenIssuer.User, Certificate => "CN=client", _ => "admin" }, created.Text("user"));
        // The tests of this class run one after the other, so the last login before is this client's.
        Assert.Equal(way == Certificate ? "SSL" : way, events.Last(e => e.Text("type") == "auth.success").GetProperty("details").Text("mechanism"));
    }
}
