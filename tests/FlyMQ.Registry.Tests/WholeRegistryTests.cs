using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using FlyMQ.Testing;
using FlyMQ.TestKit.Clients;
using static FlyMQ.TestKit.Clients.RegistryClient;

namespace FlyMQ.Registry.Tests;

/// <summary>What needs a registry of its own: global settings, chosen ids, restarts, and several nodes.</summary>
public sealed class WholeRegistryTests
{
    [Fact]
    public async Task An_import_keeps_ids_texts_and_guids_and_all_of_it_outlasts_a_restart()
    {
        const string guid = "00000000-0000-0000-0000-00000000002a";
        const string lax = "{ 'type': 'record', 'name': 'db-1.Row', 'fields': [] }";
        await using var broker = await FlyMQBroker.StartAsync(SharedRegistry.OptionsOf());
        using var registry = new RegistryClient(broker.SchemaRegistryUrl);
        Assert.Contains(
            "the name 'db-1'",
            (await registry.RegisterAsync("rows", lax)).Message,
            StringComparison.Ordinal
        );
        Assert.Equal(1, (await registry.RegisterAsync("own", "'int'")).Id);

        Assert.Equal("42205", await registry.AskAsync("PUT /mode", "{'mode':'IMPORT'}"));
        Assert.Equal("{'mode':'IMPORT'}", await registry.AskAsync("PUT /mode?force=true", "{'mode':'IMPORT'}"));
        var imported = await registry.RegisterAsync("rows", lax, $"'id':500,'version':7,'guid':'{guid}'");
        Assert.Equal(imported.Text, (await registry.RegisterAsync("rows", lax, "'id':500,'version':7")).Text);
        Assert.Equal(3, (await registry.RegisterAsync("rows", "'string'", "'id':20,'version':3")).Version);
        foreach (var taken in (string[])["'id':1", "'id':21,'version':7", $"'id':21,'guid':'{guid}'", ""])
        {
            Assert.Equal(42205, (await registry.RegisterAsync("rows", "'long'", taken)).Code);
        }

        await registry.AskAsync("PUT /mode", "{'mode':'READWRITE'}");
        await registry.AskAsync("PUT /config", "{'compatibility':'NONE'}");
        await broker.RestartAsync();

        using var later = new RegistryClient(broker.SchemaRegistryUrl);
        Assert.Equal(lax, (await later.SendAsync($"GET /schemas/guids/{guid}")).Schema.Replace('"', '\''));
        // A producer sends the same schema without its spaces.
        Assert.Equal(
            imported.Text,
            (await later.RegisterAsync("rows", lax.Replace(" ", "", StringComparison.Ordinal))).Text
        );
        Assert.Equal(
            (501, 8),
            await later.RegisterAsync("rows", "'long'") is var next ? (next.Id, next.Version) : default
        );
        Assert.Equal("{'compatibilityLevel':'NONE'}", await later.AskAsync("DELETE /config"));
        Assert.Equal("{'compatibilityLevel':'BACKWARD'}", await later.AskAsync("GET /config"));
    }

    [Fact]
    public async Task An_import_brings_a_deleted_schema_back_and_gives_its_id_to_no_other()
    {
        await using var broker = await FlyMQBroker.StartAsync(SharedRegistry.OptionsOf());
        using var registry = new RegistryClient(broker.SchemaRegistryUrl);
        await registry.RegisterAsync("gone", "'int'");
        await registry.AskAsync("DELETE /subjects/gone");
        await registry.AskAsync("DELETE /subjects/gone?permanent=true");
        await registry.AskAsync("PUT /mode", "{'mode':'IMPORT'}");
        await broker.RestartAsync();
        using var later = new RegistryClient(broker.SchemaRegistryUrl);

        var refusal = await later.RegisterAsync("other", "'string'", "'id':1");

        Assert.Equal(42205, refusal.Code);
        Assert.StartsWith("The id 1 belonged to another schema", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(1, (await later.RegisterAsync("gone", "'int'", "'id':1")).Id);
    }

    [Fact]
    public async Task Every_node_knows_an_id_as_soon_as_one_has_given_it_and_racing_nodes_give_no_version_twice()
    {
        await using var cluster = await FlyMQCluster.StartAsync(options: SharedRegistry.OptionsOf());
        List<RegistryClient> nodes = [.. cluster.SchemaRegistryUrl.Split(',').Select(url => new RegistryClient(url))];

        var given = await Task.WhenAll(
            Enumerable
                .Range(0, 12)
                .Select(async i =>
                {
                    var reply = await UntilLedAsync(() => nodes[i % 3].RegisterAsync("raced", RecordOf("R", $"f{i}")));
                    Assert.Equal(
                        reply.Schema,
                        (await UntilLedAsync(() => nodes[(i + 1) % 3].SendAsync($"GET /schemas/ids/{reply.Id}"))).Schema
                    );
                    return reply;
                })
        );

        Assert.Equal(Enumerable.Range(1, 12), given.Select(reply => reply.Id).Order());
        Assert.Equal(Enumerable.Range(1, 12), given.Select(reply => reply.Version).Order());
        nodes.ForEach(node => node.Dispose());
    }

    [Fact]
    public async Task A_taken_port_stops_nothing()
    {
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();

        await using var broker = await FlyMQBroker.StartAsync(
            SharedRegistry.OptionsOf($"schemas.listen={taken.LocalEndpoint}")
        );

        await broker.CreateTopicAsync(new FlyMQTopic("orders"));
        Assert.Empty(await broker.ReadToEndAsync("orders"));
    }

    [Fact]
    public async Task A_node_whose_registry_is_off_serves_no_schemas_in_its_admin_API()
    {
        // A socket that is only bound keeps its port from others, and lets the broker listen.
        using var port = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        port.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        await using var broker = await FlyMQBroker.StartAsync(
            SharedRegistry.OptionsOf(
                "schemas.enabled=false",
                "admin.enabled=true",
                $"admin.listen={port.LocalEndPoint}",
                "security.admin_password=a-secret"
            )
        );
        using var api = new RecordsClient($"{port.LocalEndPoint}", "admin:a-secret");
        await api.CreateAsync("t");
        await api.WriteAsync("t", RecordsClient.Framed(1, 2));
        const string off = "The schema registry of this node is off (schemas.enabled).";
        const string schema = """{"schema":"\"int\""}""";

        foreach (
            var (line, body) in new (string, string?)[]
            {
                ("POST subjects/s/versions", schema),
                ("POST subjects/s/check", schema),
                ("POST subjects/s/import", schema[..^1] + ""","type":"AVRO","id":1,"version":1}"""),
                ("PATCH schema-settings", """{"mode":"READONLY"}"""),
                ("GET schema-settings", null),
                ("GET subjects", null),
                ("GET schemas", null),
                ("GET subjects/s/versions/1", null),
                ("DELETE subjects/s", null),
                ("POST topics/t/encode?value_subject=s", """{"records":[]}"""),
            }
        )
        {
            var content = body is null ? null : new StringContent(body, null, "application/json");
            var answer = await api.SendAsync(new HttpMethod(line.Split(' ')[0]), line.Split(' ')[1], content);
            Assert.Equal((line, 409, off), (line, (int?)answer["status"], (string?)answer["detail"]));
        }

        Assert.Equal($"It has the schema 1. {off}", (string?)Assert.Single(await api.ReadAsync("t"))["value_error"]);
    }

    [Fact]
    public async Task With_TLS_it_shows_the_certificate_of_the_broker()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var (now, file) = (DateTimeOffset.UtcNow, Path.GetTempFileName());
        using var certificate = new CertificateRequest("CN=127.0.0.1", key, HashAlgorithmName.SHA256).CreateSelfSigned(
            now.AddDays(-1),
            now.AddDays(365)
        );
        try
        {
            File.WriteAllLines(file, [certificate.ExportCertificatePem(), key.ExportPkcs8PrivateKeyPem()]);
            await using var broker = await FlyMQBroker.StartAsync(
                SharedRegistry.OptionsOf(
                    "schemas.tls=true",
                    $"security.tls.certificate_file={file}",
                    $"security.tls.key_file={file}"
                )
            );
            using var http = new HttpClient(
                new SocketsHttpHandler
                {
                    UseProxy = false,
                    SslOptions =
                    {
                        RemoteCertificateValidationCallback = (_, shown, _, _) => certificate.Equals(shown),
                    },
                }
            );

            Assert.StartsWith("https://", broker.SchemaRegistryUrl, StringComparison.Ordinal);
            Assert.Equal("[]", await http.GetStringAsync($"{broker.SchemaRegistryUrl}/subjects"));
        }
        finally
        {
            File.Delete(file);
        }
    }

    // A busy machine can cost the quorum its leader. Clients ask again then.
    private static async Task<RegistryReply> UntilLedAsync(Func<Task<RegistryReply>> ask)
    {
        var reply = await ask();
        for (var attempt = 0; attempt < 20 && reply.Code is 50002 or 50004; attempt++)
        {
            reply = await ask();
        }

        return reply;
    }
}
