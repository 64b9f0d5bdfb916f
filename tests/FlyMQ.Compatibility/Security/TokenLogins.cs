using Confluent.Kafka;
using FlyMQ.Compatibility.ApacheTools;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Processes;
using FlyMQ.TestKit.Clients;
using FlyMQ.TestKit.Logins;
using FlyMQ.TestKit.Processes;

namespace FlyMQ.Compatibility.Security;

/// <summary>Every client that has OAUTHBEARER logs in with a token, and is refused with one that somebody else has signed.</summary>
[Trait("long", "clients")]
public sealed class TokenLogins(TokenLogins.Issuer issuer) : IClassFixture<TokenLogins.Issuer>
{
    [Theory, InlineData(true), InlineData(false)]
    public async Task Confluent(bool isRight)
    {
        Librdkafka.EnsureLoaded();
        var token = issuer.Token(isRight);
        string? failure = null;
        var config = new ProducerConfig { BootstrapServers = issuer.Guarded, SecurityProtocol = SecurityProtocol.SaslPlaintext, SaslMechanism = SaslMechanism.OAuthBearer, MessageTimeoutMs = 5000 };
        using var producer = new ProducerBuilder<Null, string>(config)
            .SetOAuthBearerTokenRefreshHandler((client, _) => client.OAuthBearerSetToken(token, DateTimeOffset.UtcNow.AddMinutes(5).ToUnixTimeMilliseconds(), "anna"))
            .SetErrorHandler((_, e) => failure ??= e.Reason).SetLogHandler((_, _) => { }).Build();
        if (isRight)
        {
            Assert.True((await producer.ProduceAsync("confluent", new Message<Null, string> { Value = "with a token" })).Offset >= 0);
            return;
        }

        await Assert.ThrowsAsync<ProduceException<Null, string>>(() => producer.ProduceAsync("confluent", new Message<Null, string> { Value = "with a token" }));
        Assert.Contains("uthenticat", failure, StringComparison.Ordinal);
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task KafkaJs(bool isRight)
    {
        KafkaJsHelper.Require();
        var run = await ProgramRun.OfAsync(
            "node", ["login.js", issuer.Guarded, "kafkajs", "OAUTHBEARER", "", issuer.Token(isRight)], folder: SuiteEnvironment.HelperPath("kafkajs"));
        Assert.True(run.ExitCode == 0 == isRight, run.Error);
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task KafkaPython(bool isRight)
    {
        KafkaPythonHelper.Require();
        var run = await ProgramRun.OfAsync(
            "/usr/bin/python3", [SuiteEnvironment.HelperPath("python/login.py"), issuer.Guarded, "python", "OAUTHBEARER", "", issuer.Token(isRight)]);
        Assert.True(run.ExitCode == 0 == isRight, run.Error);
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task ApacheTools(bool isRight)
    {
        JavaHelper.Require();
        var file = Path.Combine(issuer.Folder, $"token-{isRight}");
        await File.WriteAllTextAsync(file, issuer.Token(isRight), TestContext.Current.CancellationToken);
        await File.WriteAllTextAsync(
            file + ".properties",
            $"""
            security.protocol=SASL_PLAINTEXT
            sasl.mechanism=OAUTHBEARER
            sasl.oauthbearer.token.endpoint.url=file:{file}
            sasl.login.callback.handler.class=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler
            sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;
            """,
            TestContext.Current.CancellationToken);
        var run = await ProgramRun.OfAsync(
            Installed.KafkaScript("run-class.sh"),
            [Tool.Topics, "--bootstrap-server", issuer.Guarded, "--command-config", file + ".properties", "--list"],
            environment: new Dictionary<string, string> { ["KAFKA_OPTS"] = $"-Djava.io.tmpdir={issuer.Folder} -Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=file:{file}" });
        Assert.True(run.ExitCode == 0 == isRight, run.Output + run.Error);
    }

    /// <summary>A broker that takes tokens, and whoever signs them.</summary>
    public sealed class Issuer : IAsyncLifetime
    {
        private readonly TokenIssuer _tokens = new();

        internal string Folder { get; } = Directory.CreateTempSubdirectory("flymq-issuer-").FullName;

        internal BrokerProcess Process { get; private set; } = null!;

        internal string Guarded => $"127.0.0.1:{Process.Port + 4}";

        internal string Token(bool isRight) => _tokens.Token(isRight);

        public async ValueTask InitializeAsync()
        {
            SuiteEnvironment.OnlyFlyMQ();
            var keys = Path.Combine(Folder, "keys.json");
            await File.WriteAllTextAsync(keys, _tokens.Keys);
            Process = await BrokerProcess.StartAsync(new BrokerSettings
            {
                Flags = port => new Dictionary<string, string>
                {
                    ["listeners"] = $"clients=127.0.0.1:{port},guarded=127.0.0.1:{port + 4}",
                    ["security.protocols"] = "guarded=SASL_PLAINTEXT",
                    ["security.sasl_mechanisms"] = "OAUTHBEARER",
                    ["security.oauth.keys"] = keys,
                    ["security.oauth.issuer"] = TokenIssuer.Name,
                    ["security.oauth.audience"] = TokenIssuer.Audience,
                },
            });
        }

        public async ValueTask DisposeAsync()
        {
            if (Process is not null)
            {
                await Process.DisposeAsync();
            }

            _tokens.Dispose();
            Directory.Delete(Folder, recursive: true);
        }
    }
}
