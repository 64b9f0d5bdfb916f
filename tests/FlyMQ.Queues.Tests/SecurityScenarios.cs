using FlyMQ.Queues.Tests.Brokers;
using FlyMQ.TestKit.Telemetry;
using static FlyMQ.Queues.Tests.Brokers.TestBroker;

namespace FlyMQ.Queues.Tests;

/// <summary>TLS, logins and rights, with FlyMQ and with Apache Kafka alike.</summary>
public abstract class SecurityScenarios(TestBroker broker)
{
    private Administrator Admin => broker.Admin;

    [Fact]
    public async Task A_client_certificate_is_a_login()
    {
        var options = await QueueAsync();
        (options.BootstrapServers, options.Tls, options.Login) = (
            broker.Mutual,
            broker.Tls(showsCertificate: true),
            null
        );

        await FinishAsync(options);
    }

    [Theory]
    [InlineData("SCRAM-SHA-256")]
    [InlineData("SCRAM-SHA-512")]
    [InlineData("PLAIN")]
    public async Task A_password_opens_the_queue_and_a_wrong_one_is_named(string mechanism)
    {
        var options = await QueueAsync();
        QueueLogin LoginWith(string suffix) =>
            mechanism switch
            {
                "SCRAM-SHA-256" => QueueLogin.ScramSha256(User, Password + suffix),
                "SCRAM-SHA-512" => QueueLogin.ScramSha512(User, Password + suffix),
                _ => QueueLogin.Plain(User, broker.PlainPassword + suffix),
            };

        options.Login = LoginWith("?");
        await FailsAsync(
            options,
            QueueError.AuthenticationFailed,
            $"as {User} with {mechanism}: SASL_AUTHENTICATION_FAILED"
        );
        options.Login = LoginWith("");
        await FinishAsync(options);
    }

    [Fact]
    [Trait("long", "queues")]
    public async Task A_job_outlasts_the_login_of_its_connection()
    {
        var (options, log) = (await QueueAsync(), new LogLines());
        options.LoggerFactory = log;
        await using var worker = await Worker.StartAsync(options);
        var job = await worker.NextAsync();
        log.All.Clear();

        await Task.Delay(LoginMs * 5 / 4);

        Assert.True(await job.AcceptAsync());
        Assert.Empty(log.All);
    }

    [Fact]
    public async Task A_broker_of_an_unknown_authority_is_not_trusted()
    {
        var options = await QueueAsync();
        options.Tls = new QueueTls();

        await FailsAsync(
            options,
            QueueError.AuthenticationFailed,
            $"The certificate of {broker.Guarded} is not trusted"
        );
    }

    [Fact]
    public async Task A_listener_without_SASL_takes_no_login()
    {
        var options = await QueueAsync();
        (options.BootstrapServers, options.Tls) = (broker.Plain, null);

        await FailsAsync(options, QueueError.AuthenticationFailed, "This listener takes no login");
    }

    // Only the broker's closing tells of these, so the consumer tries on, and the test ends it at the first warning.
    [Theory]
    [InlineData("require TLS?")]
    [InlineData("require a login?")]
    [InlineData("client certificate")]
    [InlineData("Has this listener TLS?")]
    public async Task A_listener_that_expects_something_else_is_explained(string hint)
    {
        var (options, log) = (await QueueAsync(), new LogLines());
        (options.Login, options.LoggerFactory) = (null, log);
        (options.BootstrapServers, options.Tls) = hint switch
        {
            "require TLS?" => (broker.Guarded, null),
            "require a login?" => (broker.Guarded, broker.Tls()),
            "client certificate" => (broker.Mutual, broker.Tls()),
            _ => (broker.Plain, broker.Tls()),
        };
        using var cancellation = new CancellationTokenSource();

        var connecting = QueueConsumer.ConnectAsync(options, cancellation.Token);
        await Administrator.UntilAsync(() => Task.FromResult(!log.All.IsEmpty));
        await cancellation.CancelAsync();

        await Assert.ThrowsAsync<OperationCanceledException>(() => connecting);
        Assert.Contains(hint, log.All.First().Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Each_missing_right_is_named()
    {
        var options = await QueueAsync(isAllowed: false);
        var name = options.Group;
        await Admin.AllowAsync(User, Administrator.Describe, Administrator.Topic, name);
        await Admin.SettleAsync();
        await FailsAsync(options, QueueError.AccessDenied, $"the group {name}: GROUP_AUTHORIZATION_FAILED");

        await Admin.AllowAsync(User, Administrator.Read, Administrator.Group, name);
        await Admin.SettleAsync();
        await FailsAsync(options, QueueError.AccessDenied, $"fetch from {name}-0: TOPIC_AUTHORIZATION_FAILED");
        Assert.Empty(await Admin.MembersAsync(name));

        options.Topics[0] = "hidden";
        await FailsAsync(options, QueueError.AccessDenied, "hidden: TOPIC_AUTHORIZATION_FAILED");
    }

    private static async Task FinishAsync(QueueOptions options)
    {
        await using var worker = await Worker.StartAsync(options);
        var job = await worker.NextAsync();
        Assert.Equal("secret", job.ValueText);
        Assert.True(await job.AcceptAsync());
    }

    private static async Task FailsAsync(QueueOptions options, QueueError error, string text)
    {
        var thrown = await Assert.ThrowsAsync<QueueException>(() => FinishAsync(options));
        Assert.Contains(text, thrown.Message, StringComparison.Ordinal);
        Assert.Equal(error, thrown.Error);
    }

    private async Task<QueueOptions> QueueAsync(bool isAllowed = true)
    {
        var options = await Admin.NewQueueAsync();
        if (isAllowed)
        {
            await Admin.AllowAsync(User, Administrator.Read, Administrator.Group, options.Group);
            await Admin.AllowAsync(User, Administrator.Read, Administrator.Topic, options.Group);
            await Admin.SettleAsync();
        }

        await Admin.ProduceAsync(options.Group, ["secret"]);
        (options.BootstrapServers, options.Tls) = (broker.Guarded, broker.Tls());
        options.Login = QueueLogin.ScramSha512(User, Password);
        return options;
    }
}

public sealed class SecurityTests(OwnBroker broker) : SecurityScenarios(broker), IClassFixture<OwnBroker>;

[Trait("long", "queues")]
[Collection(nameof(KafkaBroker))]
public sealed class KafkaSecurityTests(KafkaBroker broker) : SecurityScenarios(broker);
