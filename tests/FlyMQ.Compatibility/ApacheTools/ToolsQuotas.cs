using System.Diagnostics;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Results;

namespace FlyMQ.Compatibility.ApacheTools;

/// <summary>kafka-configs sets quotas, and the performance tools keep to them.</summary>
[Trait("long", "clients")]
public sealed class ToolsQuotas(ToolProcess tools) : ToolTest(tools)
{
    private const int Windows = 3, BytesPerSecond = 250_000, Records = 2500, RecordBytes = 1000;

    /// <summary>What the quota lets through, and the bytes around the records.</summary>
    private static readonly TimeSpan Shortest = TimeSpan.FromSeconds((double)Records * RecordBytes / BytesPerSecond - Windows);

    [Fact]
    [Covers(Feature.Quotas)]
    public async Task Quotas_are_set_described_kept_over_a_restart_and_removed()
    {
        string[][] entities =
        [
            ["--entity-type", "users", "--entity-name", "alice"], ["--entity-type", "users", "--entity-name", "alice", "--entity-type", "clients", "--entity-default"],
            ["--entity-type", "users", "--entity-default"], ["--entity-type", "clients", "--entity-name", "app"], ["--entity-type", "clients", "--entity-default"],
        ];
        string[] address = ["--entity-type", "ips", "--entity-name", "10.0.0.1"];
        foreach (var entity in entities)
        {
            (await RunAsync(Tool.Configs, ["--alter", "--add-config", "producer_byte_rate=1000,consumer_byte_rate=2000,request_percentage=50.5", .. entity])).Succeeded();
        }

        (await RunAsync(Tool.Configs, ["--alter", "--add-config", "connection_creation_rate=7", .. address])).Succeeded();
        await Broker.StopAsync();
        await Broker.StartAgainAsync();
        foreach (var entity in entities)
        {
            var described = (await RunAsync(Tool.Configs, ["--describe", .. entity])).Succeeded().Output;
            Assert.Contains("producer_byte_rate=1000.0", described, StringComparison.Ordinal);
            Assert.Contains("request_percentage=50.5", described, StringComparison.Ordinal);
            (await RunAsync(Tool.Configs, ["--alter", "--delete-config", "producer_byte_rate,consumer_byte_rate,request_percentage", .. entity])).Succeeded();
            Assert.DoesNotContain("_rate", (await RunAsync(Tool.Configs, ["--describe", .. entity])).Succeeded().Output, StringComparison.Ordinal);
        }

        Assert.Contains("connection_creation_rate=7.0", (await RunAsync(Tool.Configs, ["--describe", .. address])).Succeeded().Output, StringComparison.Ordinal);
    }

    [Fact]
    [Covers(Feature.Quotas)]
    public async Task Producers_and_consumers_are_as_fast_as_their_quotas_allow()
    {
        var topic = await NewTopicAsync();
        (await RunAsync(
            Tool.Configs, "--alter", "--add-config", $"producer_byte_rate={BytesPerSecond},consumer_byte_rate={BytesPerSecond}", "--entity-type", "clients", "--entity-name", "limited")).Succeeded();

        var produced = await TimeAsync(
            Tool.ProducerPerformance, "--topic", topic, "--num-records", $"{Records}", "--record-size", $"{RecordBytes}", "--throughput", "-1", "--command-property", "client.id=limited");
        var consumed = await TimeAsync(Tool.ConsumerPerformance, "--topic", topic, "--num-records", $"{Records}", "--timeout", "60000", "--command-property", "client.id=limited");
        TestContext.Current.TestOutputHelper?.WriteLine($"{Records * RecordBytes} bytes at {BytesPerSecond} a second: produced in {produced.TotalSeconds:F1} s, consumed in {consumed.TotalSeconds:F1} s");
        Assert.True(produced > Shortest && consumed > Shortest, $"produced in {produced}, consumed in {consumed}; a quota allows it in {Shortest}");

        // A client with another name has no quota.
        var free = await TimeAsync(Tool.ConsumerPerformance, "--topic", topic, "--num-records", $"{Records}", "--timeout", "60000", "--command-property", "client.id=free");
        Assert.True(free < consumed, $"{free} without a quota, {consumed} with one");
    }

    internal override Task<BrokerProcess> OpenBrokerAsync() => BrokerProcess.StartAsync(new BrokerSettings
    {
        FlyMQ = new Dictionary<string, string> { ["quotas.window_num"] = $"{Windows}" },
        Kafka = new Dictionary<string, string> { ["quota.window.num"] = $"{Windows}" },
    });

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        await Broker.DisposeAsync();
        GC.SuppressFinalize(this);
    }

    private async Task<TimeSpan> TimeAsync(string tool, params string[] arguments)
    {
        var watch = Stopwatch.StartNew();
        (await RunAsync(tool, arguments)).Succeeded();
        return watch.Elapsed;
    }
}
