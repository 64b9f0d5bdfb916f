using Confluent.Kafka;
using Confluent.Kafka.Admin;

namespace FlyMQ.Cli.Tests;

/// <summary><c>cluster</c>, <c>health</c> and <c>top</c>.</summary>
[Collection(nameof(SharedBroker))]
public sealed class ClusterTests(SharedBroker broker)
{
    [Fact]
    public async Task The_cluster_is_the_one_that_a_Kafka_client_sees()
    {
        var cluster = await broker.Admin.DescribeClusterAsync();
        var rows = (await broker.RunAsync("cluster describe")).Rows;
        Assert.Equal($"Cluster {cluster.ClusterId}", rows[0]);
        Assert.Contains(rows, row => row.StartsWith($"1 {broker.Address} up leader ", StringComparison.Ordinal));

        var configs = await broker.Admin.DescribeConfigsAsync([
            new ConfigResource { Type = ResourceType.Broker, Name = "1" },
        ]);
        var shown = (await broker.RunAsync("cluster configs -o json")).Json.EnumerateArray();
        Assert.Equal(
            configs.Single().Entries.Values.Select(e => $"{e.Name}={e.Value}").Order(),
            shown.Select(c => $"{c.GetProperty("name")}={c.GetProperty("value")}").Order()
        );
    }

    [Fact]
    public async Task A_Kafka_client_is_among_the_clients_and_requests_are_listed_slowest_first()
    {
        await broker.CreateAsync("visited", 1, "a");
        Assert.Contains((await broker.RunAsync("cluster clients")).Rows, row =>
            row.Contains("ANONYMOUS shared-producer confluent-kafka-dotnet", StringComparison.Ordinal)
        );
        double[] took =
        [
            .. (await broker.RunAsync("cluster slow-requests -o csv"))
                .Lines[1..]
                .Select(line => double.Parse(line.Split(',')[3], System.Globalization.CultureInfo.InvariantCulture)),
        ];
        Assert.NotEmpty(took);
        Assert.Equal(took.OrderDescending(), took);
    }

    [Fact]
    public async Task Top_shows_a_topic_and_redraws_only_on_a_terminal()
    {
        await broker.CreateAsync("topped", 1, "a", "b");
        var piped = await broker.RunAsync("top --count 1 --rows 1000");
        Assert.Contains(piped.Rows, row => row.StartsWith("topped - 2 ", StringComparison.Ordinal));
        Assert.DoesNotContain('\e', piped.Output);

        var drawn = (await broker.RunAsync("top --count 1", atTerminal: true)).Output;
        Assert.Contains("1 of 1 node up", drawn, StringComparison.Ordinal);
        // The cursor is shown again at the end.
        Assert.Contains(
            "\e[?25h",
            drawn[drawn.LastIndexOf("\e[?25l", StringComparison.Ordinal)..],
            StringComparison.Ordinal
        );
    }
}
