using System.Text;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Clients;
using FlyMQ.Compatibility.Scenarios;
using FlyMQ.TestKit.Clients;
using FlyMQ.TestKit.Telemetry;

namespace FlyMQ.Compatibility.Audit;

/// <summary>The fixed types of audit events. A real client causes each of them in a real broker.</summary>
public sealed class FixedEvents
{
    // Type, result, user and address, action, resource.
    private static readonly string[] Expected =
    [
        "auth.success success: anna@127.0.0.1 Authenticate User:anna",
        "auth.failure failure: anna@127.0.0.1 Authenticate User:anna",
        "auth.logout success: anna@127.0.0.1 Disconnect User:anna",
        "access.granted success: anna@127.0.0.1 Write Topic:orders",
        "access.denied denied: anna@127.0.0.1 Delete Topic:orders",
        "topic.create success: admin@127.0.0.1 Create Topic:orders",
        "topic.modify success: admin@127.0.0.1 Alter Topic:orders",
        "topic.delete success: admin@127.0.0.1 Delete Topic:orders",
        "user.create success: admin@127.0.0.1 Create User:anna",
        "user.modify success: admin@127.0.0.1 Alter User:anna",
        "user.delete success: admin@127.0.0.1 Delete User:anna",
        "acl.change success: admin@127.0.0.1 Create Topic:orders",
        "cluster.join success: @ Register Broker:1",
        "cluster.leave success: @ Shutdown Broker:1",
    ];

    [Fact]
    public async Task A_real_client_causes_each_of_the_fourteen_events_and_every_line_fits_the_schema()
    {
        SuiteEnvironment.OnlyFlyMQ();
        Librdkafka.EnsureLoaded();
        await using var broker = await BrokerProcess.StartAsync(
            new BrokerSettings
            {
                // The log has its most talkative level, for the search for secrets at the broker's end.
                FlyMQ = new Dictionary<string, string>
                {
                    ["security.protocols"] = "clients=SASL_PLAINTEXT",
                    ["security.admin_password"] = Secrets.Right,
                    ["authorization.enabled"] = "true",
                    ["logging.level"] = "trace",
                },
            }
        );
        await UseAsync(broker);
        Assert.Equal(0, await broker.StopAsync());

        Assert.All(TrailEvents.LinesOf(broker.DataFolder), AuditSchema.Check);
        var events = TrailEvents.Of(broker.DataFolder);
        var told = events
            .Select(e =>
                $"{e.Text("type")} {e.Text("result")}: {e.Text("user")}@{e.Text("client_ip")} {e.Text("action")} {e.Text("resource")}"
            )
            .ToList();
        Assert.All(Expected, expected => Assert.True(told.Contains(expected), string.Join('\n', told)));
        // The trail's lines about itself do not count.
        var types = events
            .Select(e => e.Text("type")!)
            .Where(type => !type.StartsWith("audit.", StringComparison.Ordinal));
        Assert.Empty(types.Except(Expected.Select(expected => expected.Split(' ')[0])));
    }

    private static async Task UseAsync(BrokerProcess broker)
    {
        const string first = "first" + Secrets.Mark,
            second = "second" + Secrets.Mark;
        using var admin = Admin(broker, "admin", Secrets.Right);
        await admin.CreateTopicsAsync([
            new TopicSpecification
            {
                Name = "orders",
                NumPartitions = 1,
                ReplicationFactor = 1,
            },
        ]);
        await admin.CreatePartitionsAsync([new PartitionsSpecification { Topic = "orders", IncreaseTo = 2 }]);
        foreach (var password in new[] { first, second })
        {
            await admin.AlterUserScramCredentialsAsync([
                new UserScramCredentialUpsertion
                {
                    User = "anna",
                    Password = Encoding.UTF8.GetBytes(password),
                    ScramCredentialInfo = new ScramCredentialInfo
                    {
                        Mechanism = ScramMechanism.ScramSha512,
                        Iterations = 4096,
                    },
                },
            ]);
        }

        await admin.CreateAclsAsync([
            new AclBinding
            {
                Pattern = new ResourcePattern
                {
                    Type = ResourceType.Topic,
                    Name = "orders",
                    ResourcePatternType = ResourcePatternType.Literal,
                },
                Entry = new AccessControlEntry
                {
                    Principal = "User:anna",
                    Host = "*",
                    Operation = AclOperation.Write,
                    PermissionType = AclPermissionType.Allow,
                },
            },
        ]);
        using (
            var producer = new ProducerBuilder<Null, string>(new ProducerConfig(Login(broker, "anna", second))).Build()
        )
        using (var anna = Admin(broker, "anna", second))
        {
            await producer.ProduceAsync("orders", new Message<Null, string> { Value = "an order" });
            var refused = await Assert.ThrowsAsync<DeleteTopicsException>(() => anna.DeleteTopicsAsync(["orders"]));
            Assert.Equal(ErrorCode.TopicAuthorizationFailed, refused.Results[0].Error.Code);
        }

        using (Admin(broker, "anna", first))
        {
            await Until.TrueAsync("the old password has failed", () =>
                TrailEvents.Of(broker.DataFolder).Any(e => e.Text("type") == "auth.failure")
            );
        }

        await admin.AlterUserScramCredentialsAsync([
            new UserScramCredentialDeletion { User = "anna", Mechanism = ScramMechanism.ScramSha512 },
        ]);
        await admin.DeleteTopicsAsync(["orders"]);
    }

    private static IAdminClient Admin(BrokerProcess broker, string user, string password) =>
        new AdminClientBuilder(Login(broker, user, password))
            .SetLogHandler((_, _) => { })
            .SetErrorHandler((_, _) => { })
            .Build();

    // PLAIN, because only then the broker sees passwords, which it must not write down.
    private static ClientConfig Login(BrokerProcess broker, string user, string password) =>
        new()
        {
            BootstrapServers = broker.Address,
            SecurityProtocol = SecurityProtocol.SaslPlaintext,
            SaslMechanism = SaslMechanism.Plain,
            SaslUsername = user,
            SaslPassword = password,
        };
}
