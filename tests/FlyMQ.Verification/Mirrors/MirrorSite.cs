using System.Text.Json.Nodes;
using FlyMQ.TestKit.Certificates;
using FlyMQ.TestKit.Processes;
using FlyMQ.Verification.Clusters;
using FlyMQ.Verification.Growth;
using FlyMQ.Verification.Running;

namespace FlyMQ.Verification.Mirrors;

/// <summary>Three broker processes, and <c>flymq-cli</c> for them.</summary>
internal sealed class MirrorSite(Random random)
{
    private static readonly string Cli = BrokerBinary.InRepository("src/FlyMQ.Cli/bin/Release/net11.0/flymq-cli");

    public ClusterUnderTest Cluster { get; } =
        new(
            new LoadOptions
            {
                Duration = TimeSpan.Zero,
                Seed = 0,
                SyncModes = ["commit"],
                IsCluster = true,
                Binary = BrokerBinary.Path,
            },
            new Topics(0)
        )
        {
            Settings = { ["storage.cleaner_backoff_ms"] = "200" },
        };

    public string Bootstrap => string.Join(',', ClusterUnderTest.Ids.Select(id => $"127.0.0.1:{Cluster[id].Port}"));

    public static async Task UntilAsync(string what, Func<Task<bool>> condition)
    {
        for (var end = DateTime.UtcNow.AddMinutes(5); !await condition(); await Task.Delay(200))
        {
            Assert.True(DateTime.UtcNow < end, $"Waited in vain for {what}.");
        }
    }

    /// <summary>Gives the nodes a listener with TLS and SCRAM at their next starts.</summary>
    /// <returns>The file of settings with which librdkafka would log in there.</returns>
    public string Guard(TestCertificates certificates)
    {
        var certificate = certificates.Issue(
            $"{Path.GetFileName(Cluster.Folder)}.pem",
            "CN=broker",
            TimeSpan.FromDays(30)
        );
        Cluster.Settings["security.protocols"] = "guarded=SASL_SSL";
        Cluster.Settings["security.tls.certificate_file"] = certificate;
        Cluster.Settings["security.tls.key_file"] = TestCertificates.KeyOf(certificate);
        foreach (var node in ClusterUnderTest.Ids)
        {
            Cluster[node].GuardedPort = FreePorts.Take(1);
        }

        var addresses = ClusterUnderTest.Ids.Select(node => $"127.0.0.1:{Cluster[node].GuardedPort}");
        var file = Path.ChangeExtension(certificate, "conf");
        File.WriteAllText(
            file,
            $"""
            bootstrap.servers={string.Join(',', addresses)}
            security.protocol=sasl_ssl
            sasl.mechanisms=SCRAM-SHA-256
            sasl.username=admin
            sasl.password={Cluster.AdminPassword}
            ssl.ca.location={certificates.AuthorityFile}
            """
        );
        return file;
    }

    /// <summary>Starts the nodes that do not run, and waits until all replicas are in sync.</summary>
    public Task HealAsync()
    {
        foreach (var node in ClusterUnderTest.Ids.Where(node => Cluster[node].HasEnded))
        {
            Cluster.Start(node, random);
        }

        return UntilAsync("three nodes in sync", async () =>
            await GetAsync(node: 1, "cluster") is { } cluster
            && cluster["nodes"]!.AsArray().Count(node => (string?)node!["state"] == "up") == ClusterUnderTest.Size
            && (int)cluster["under_replicated_partitions"]! == 0
            && (int)cluster["offline_partitions"]! == 0
        );
    }

    /// <summary>Null if the node does not answer.</summary>
    public async Task<JsonNode?> GetAsync(int node, string path)
    {
        using var http = new HttpClient();
        var login = Convert.ToBase64String(System.Text.Encoding.UTF8.GetBytes($"admin:{Cluster.AdminPassword}"));
        http.DefaultRequestHeaders.Authorization = new("Basic", login);
        try
        {
            return JsonNode.Parse(
                await http.GetStringAsync($"http://127.0.0.1:{Cluster[node].AdminPort}/api/v1/{path}")
            );
        }
        catch (HttpRequestException)
        {
            return null;
        }
    }

    /// <returns>What the command has printed.</returns>
    public async Task<string> RunAsync(int node, string line, int code = 0, string? input = null)
    {
        var url = $"http://127.0.0.1:{Cluster[node].AdminPort}";
        using var command = new Command(
            Cli,
            ["--url", url, "--password", Cluster.AdminPassword, .. line.Split(' ')],
            input
        );
        var (ended, output, error) = await command.Ended.WaitAsync(TimeSpan.FromMinutes(2));
        Assert.True(ended == code, $"{line} has ended with {ended}:\n{output}{error}");
        return output + error;
    }
}
