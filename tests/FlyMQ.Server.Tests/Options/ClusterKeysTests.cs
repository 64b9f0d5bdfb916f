using FlyMQ.Server.Commands;
using static FlyMQ.Server.Tests.Options.Loading;

namespace FlyMQ.Server.Tests.Options;

public sealed class ClusterKeysTests
{
    private const string Secret = "0123456789abcdef0123456789abcdef";

    private static readonly (string, string) Machines = ("cluster.nodes", "1=a:9093,2=b:9193,3=c:9093");
    private static readonly (string, string) HasSecret = ("cluster.secret", Secret);

    [Theory]
    [InlineData("1=localhost:1,2=localhost:2", "names 2 nodes; accepted: 3 for a cluster, or 1")]
    [InlineData("1=localhost:1,2=b:1,3=c:1,4=d:1,5=e:1", "names 5 nodes")]
    [InlineData("1=localhost:1,2=localhost:2,2=localhost:3", "names node 2 twice")]
    [InlineData("1=localhost:1,2=b:2,3=B:2", "names b:2 twice")]
    [InlineData(
        "2=a:1,3=b:1,4=c:1",
        "node.id = \"1\" (default): is not in cluster.nodes, and this machine finds no route"
    )]
    [InlineData("1=a,2=b,3=c", "each with host:port")]
    public void A_wrong_list_gets_one_message_with_the_cause(string nodes, string cause) =>
        Assert.Contains(cause, Problem(null, ("cluster.nodes", nodes), HasSecret), StringComparison.Ordinal);

    [Theory]
    [InlineData("4", "d", "4=d:9093")]
    [InlineData("4", "d:9493", "4=d:9493")]
    [InlineData("2", "e", "2=e:9193")]
    public void A_node_listens_and_is_advertised_at_its_own_address(string id, string address, string expected)
    {
        var options = Accepted(
            null,
            Machines,
            HasSecret,
            ("node.id", id),
            ("cluster.address", address),
            ("security.allow_anonymous", "true")
        );
        Assert.Equal(expected, $"{options.Cluster.Self}");
        Assert.Equal(expected, $"{id}={options.Listeners[0].Advertised.Host}:{options.Metadata.Listen.Port}");
    }

    [Fact]
    public void A_cluster_needs_one_secret_that_is_long_enough()
    {
        var nodes = ("cluster.nodes", "1=localhost:1,2=localhost:2,3=localhost:3");
        Assert.Contains("a cluster needs a secret", Problem(null, nodes), StringComparison.Ordinal);
        Assert.Contains(
            "accepted: one of the two",
            Problem(null, nodes, HasSecret, ("cluster.secret_file", "f")),
            StringComparison.Ordinal
        );
        Assert.Contains(
            "\"********\" (flag --cluster.secret): not accepted",
            Problem(null, nodes, ("cluster.secret", "short")),
            StringComparison.Ordinal
        );
        Assert.False(Accepted(null, ("cluster.nodes", "1=a:9093")).Cluster.IsCluster);
    }

    [Fact]
    public void The_secret_is_never_shown()
    {
        var loaded = Load(null, [("FLYMQ_CLUSTER_SECRET", Secret)], Machines, ("security.allow_anonymous", "true"));
        using var printed = new StringWriter();
        ConfigPrint.Write(loaded, printed);

        Assert.Equal(Secret, loaded.Options!.Cluster.Secret);
        Assert.DoesNotContain(
            Secret,
            $"{printed} {loaded.Options} {Problem(null, ("cluster.secrte", Secret))}",
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void On_three_machines_a_node_listens_on_every_address_and_advertises_its_own_name()
    {
        var refusal = Problem(null, ("node.id", "2"), Machines, HasSecret);
        Assert.Contains("Add --security.protocols clients=SASL_PLAINTEXT", refusal, StringComparison.Ordinal);

        var options = Accepted(
            null,
            ("node.id", "2"),
            Machines,
            HasSecret,
            ("security.protocols", "clients=SASL_PLAINTEXT")
        );
        var listener = Assert.Single(options.Listeners);
        Assert.Equal(
            ("[::]:9193", "*:9092", "b"),
            ($"{options.Metadata.Listen}", $"{listener.Address}", $"{listener.Advertised}")
        );
    }

    [Fact]
    public void On_one_machine_nothing_leaves_loopback_and_what_is_given_holds()
    {
        var options = Accepted(
            """{ "cluster": { "nodes": { "1": "127.0.0.2:1", "2": "localhost:2", "3": "[::1]:3" } } }""",
            HasSecret
        );
        Assert.Equal(
            ("127.0.0.2:1", "localhost:9092"),
            ($"{options.Metadata.Listen}", $"{options.Listeners[0].Address}")
        );

        options = Accepted(
            null,
            Machines,
            HasSecret,
            ("security.allow_anonymous", "true"),
            ("metadata.listen", "10.0.0.1:1"),
            ("listeners", "inside=*:2,outside=*:3,local=localhost:4"),
            ("advertised_listeners", "outside=example.org:5")
        );
        Assert.Equal("10.0.0.1:1", $"{options.Metadata.Listen}");
        Assert.Equal(
            ["a", "example.org:5", "localhost"],
            options.Listeners.Select(listener => $"{listener.Advertised}")
        );
    }
}
