using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json.Nodes;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using FlyMQ.Testing;
using FlyMQ.TestKit.Clients;
using static FlyMQ.TestKit.Clients.RegistryClient;

namespace FlyMQ.Registry.Tests;

public sealed class RightsTests
{
    private const string Admin = "admin:admin-secret";

    private static readonly string[] Logins =
    [
        "security.admin_password=admin-secret",
        "security.protocols=login=SASL_PLAINTEXT",
    ];

    [Fact]
    public async Task A_subject_takes_the_rights_of_its_topic_and_the_trail_has_each_change()
    {
        // A socket that is only bound keeps its port from others, and lets the broker listen.
        using var adminPort = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        adminPort.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        await using var broker = await FlyMQBroker.StartAsync(
            SharedRegistry.OptionsOf([
                .. Logins,
                "listeners=clients=127.0.0.1:0,login=127.0.0.1:0",
                "authorization.enabled=true",
                "audit.enabled=true",
                "admin.enabled=true",
                $"admin.listen={adminPort.LocalEndPoint}",
            ])
        );
        await AddAliceAsync(
            broker,
            (AclOperation.Write, "orders"),
            (AclOperation.Read, "subject:shared"),
            (AclOperation.All, "own")
        );
        using RegistryClient admin = new(broker.SchemaRegistryUrl, Admin),
            alice = new(broker.SchemaRegistryUrl, "alice:alice-secret"),
            nobody = new(broker.SchemaRegistryUrl);
        var (hidden, part) = (
            (await admin.RegisterAsync("salaries-value", RecordOf("Salary"))).Id,
            (await admin.RegisterAsync("parts", RecordOf("Part"))).Id
        );
        await admin.RegisterAsync("shared", "['Part']", "'references':[{'name':'Part','subject':'parts','version':1}]");

        var order = await alice.RegisterAsync("orders-value", RecordOf("Order"));
        Assert.Equal(order.Id, (await alice.RegisterAsync("orders-value", RecordOf("Order"))).Id);
        Assert.Equal("['orders-value','shared']", await alice.AskAsync("GET /subjects"));
        Assert.Equal(RecordOf("Part"), await alice.AskAsync($"GET /schemas/ids/{part}/schema"));
        Assert.Equal(part, (await alice.SendAsync("GET /subjects/parts/versions/1")).Id);
        Assert.Equal("[]", await alice.AskAsync($"GET /schemas/ids/{part}/subjects"));
        Assert.Equal(
            "User:alice lacks the right Describe on a subject that has this schema.",
            (await alice.SendAsync($"GET /schemas/ids/{hidden}")).Message
        );
        Assert.Equal(
            "User:alice lacks the right Write on Topic:subject:shared.",
            (await alice.RegisterAsync("shared", "'int'")).Message
        );
        Assert.Equal(
            40301,
            (
                await alice.RegisterAsync(
                    "orders-key",
                    "['Salary']",
                    "'references':[{'name':'S','subject':'salaries-value','version':1}]"
                )
            ).Code
        );
        foreach (
            var line in (string[])
                [
                    "GET /subjects/salaries-value/versions/1",
                    "GET /subjects/parts/versions",
                    "POST /subjects/parts",
                    "DELETE /subjects/orders-value",
                    "PUT /config/orders-value",
                    "PUT /config",
                    "PUT /mode",
                ]
        )
        {
            Assert.Equal("40301", await alice.AskAsync(line, line[0] == 'P' ? "{}" : null));
        }

        Assert.Equal("{'mode':'IMPORT'}", await alice.AskAsync("PUT /mode/own-value", "{'mode':'IMPORT'}"));
        Assert.Equal(
            "User:alice lacks the right Alter on Cluster:kafka-cluster.",
            (await alice.RegisterAsync("own-value", "'int'", "'id':900")).Message
        );
        Assert.Equal(
            "[] 40301",
            $"{await nobody.AskAsync("GET /subjects")} {await nobody.AskAsync($"GET /schemas/ids/{order.Id}")}"
        );
        await admin.AskAsync("DELETE /subjects/orders-value");

        var trail = JsonNode.Parse(
            await admin.Http.GetStringAsync($"http://{adminPort.LocalEndPoint}/api/v1/audit/events?type=schema")
        )!["events"]!.AsArray();
        Assert.Equal(
            [
                "schema.register admin Subject:salaries-value",
                "schema.register admin Subject:parts",
                "schema.register admin Subject:shared",
                "schema.register alice Subject:orders-value",
                "schema.config alice Subject:own-value",
                "schema.delete admin Subject:orders-value",
            ],
            trail
                .OrderBy(line => (long)line!["seq"]!)
                .Select(line => $"{line!["type"]} {line["user"]} {line["resource"]}")
        );
        Assert.Contains((string)order.Json["guid"]!, trail.ToJsonString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_request_without_a_password_is_anonymous_also_after_a_login_on_its_connection()
    {
        await using var broker = await FlyMQBroker.StartAsync(
            SharedRegistry.OptionsOf([
                .. Logins,
                "listeners=clients=127.0.0.1:0,login=127.0.0.1:0",
                "authorization.enabled=true",
            ])
        );
        using var client = new RegistryClient(broker.SchemaRegistryUrl, Admin);
        await client.RegisterAsync("a", "'int'");

        client.Http.DefaultRequestHeaders.Authorization = null;

        Assert.Equal(
            "User:ANONYMOUS lacks the right Describe on Topic:subject:a.",
            (await client.SendAsync("GET /subjects/a/versions")).Message
        );
    }

    [Fact]
    public async Task A_broker_that_asks_every_client_for_a_login_asks_here_too()
    {
        await using var broker = await FlyMQBroker.StartAsync(
            SharedRegistry.OptionsOf([.. Logins, "listeners=login=127.0.0.1:0"])
        );
        using RegistryClient admin = new(broker.SchemaRegistryUrl, Admin),
            guesser = new(broker.SchemaRegistryUrl, "admin:guess"),
            nobody = new(broker.SchemaRegistryUrl);

        Assert.Equal("[]", await admin.AskAsync("GET /subjects"));
        Assert.Equal("40101", await guesser.AskAsync("GET /subjects"));
        Assert.Equal("40101", await nobody.AskAsync("GET /subjects"));
    }

    [Fact]
    public async Task Decoding_encoding_and_refusals_show_no_schema_that_the_user_may_not_read()
    {
        using var adminPort = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        adminPort.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        await using var broker = await FlyMQBroker.StartAsync(
            SharedRegistry.OptionsOf([
                .. Logins,
                "listeners=clients=127.0.0.1:0,login=127.0.0.1:0",
                "authorization.enabled=true",
                "admin.enabled=true",
                $"admin.listen={adminPort.LocalEndPoint}",
            ])
        );
        await AddAliceAsync(broker, (AclOperation.All, "own"), (AclOperation.All, "named"));
        using var admin = new RegistryClient(broker.SchemaRegistryUrl, Admin);
        using var alice = new RecordsClient($"{adminPort.LocalEndPoint}", "alice:alice-secret");
        var own = (await admin.RegisterAsync("own-value", RecordOf("Own", "a"))).Id;
        var hidden = (await admin.RegisterAsync("Salary", RecordOf("Salary", "bonus"))).Id;
        const string byName =
            "confluent.value.subject.name.strategy=io.confluent.kafka.serializers.subject.RecordNameStrategy";
        await alice.CreateAsync("own");
        await alice.CreateAsync("named", 1, RecordsClient.ChecksPayloads, byName);
        await alice.WriteAsync("own", RecordsClient.Framed(own, 2), RecordsClient.Framed(hidden, 2));

        Assert.Equal(
            [
                """{"a":1}""",
                $"It has the schema {hidden}. User:alice lacks the right Describe on a subject that has this schema.",
            ],
            (await alice.ReadAsync("own")).Select(record => $"{record["value_json"]}{record["value_error"]}")
        );
        Assert.Empty(await alice.ReadAsync("own", "field=bonus"));
        Assert.Equal(403, (int?)(await alice.PostAsync("own", "encode?value_subject=Salary"))["status"]);
        Assert.Equal(403, (int?)(await alice.PostAsync("own", "encode?value_subject=Unknown"))["status"]);
        var refusal = await alice.PostAsync("named", "records", RecordsClient.RecordOf(RecordsClient.Framed(hidden)));
        Assert.Equal($"The value does not fit the schema {hidden}.", (string?)refusal["detail"]);
    }

    private static async Task AddAliceAsync(FlyMQBroker broker, params (AclOperation Operation, string Topic)[] rights)
    {
        Librdkafka.EnsureLoaded();
        using var kafka = new AdminClientBuilder(
            new AdminClientConfig
            {
                BootstrapServers = broker.BootstrapServersOf("login"),
                SecurityProtocol = SecurityProtocol.SaslPlaintext,
                SaslMechanism = SaslMechanism.Plain,
                SaslUsername = "admin",
                SaslPassword = "admin-secret",
            }
        ).SetLogHandler((_, _) => { }).Build();
        await kafka.AlterUserScramCredentialsAsync([
            new UserScramCredentialUpsertion
            {
                User = "alice",
                Password = Encoding.UTF8.GetBytes("alice-secret"),
                ScramCredentialInfo = new() { Mechanism = ScramMechanism.ScramSha256, Iterations = 4096 },
            },
        ]);
        await kafka.CreateAclsAsync(
            rights.Select(right => new AclBinding
            {
                Pattern = new()
                {
                    Type = ResourceType.Topic,
                    Name = right.Topic,
                    ResourcePatternType = ResourcePatternType.Literal,
                },
                Entry = new()
                {
                    Principal = "User:alice",
                    Host = "*",
                    Operation = right.Operation,
                    PermissionType = AclPermissionType.Allow,
                },
            })
        );
    }
}
