using System.Text;
using Confluent.Kafka;

namespace FlyMQ.Cli.Tests;

/// <summary>The shared producer is .NET's client with its default partitioner.</summary>
[Collection(nameof(SharedBroker))]
public sealed class PartitionerTests(SharedBroker broker)
{
    [Fact]
    public async Task With_crc32_a_key_goes_where_librdkafka_puts_it()
    {
        string[] keys = [.. Enumerable.Range(1, 20).Select(i => $"kü{i}")];
        await Task.WhenAll(broker.CreateAsync("by-client", 7), broker.CreateAsync("by-crc32", 7));
        await Task.WhenAll(keys.Select(key => WriteAsync("by-client", key, "v")));

        await broker.RunAsync(
            "produce by-crc32 --key-separator : --partitioner crc32",
            string.Concat(keys.Select(key => $"{key}:v\n"))
        );

        Assert.Equal(PlacesIn("by-client"), PlacesIn("by-crc32"));
    }

    [Fact]
    public async Task A_tombstone_that_misses_its_key_is_warned_of()
    {
        const string Tombstone = """{"key": "anna", "value": null}""";
        await broker.RunAsync("topics create balances --partitions 7 --config cleanup.policy=compact");
        var home = (await WriteAsync("balances", "anna", "42")).Partition.Value;

        var missed = await broker.RunAsync("produce balances -i json --dry-run", Tombstone);
        Assert.EndsWith(
            $"has a record in partition {home}. Compaction neither replaces nor deletes that one. --partitioner crc32 writes there.",
            missed.Error.Trim(),
            StringComparison.Ordinal
        );

        Assert.Equal("", (await broker.RunAsync("produce balances -i json --partitioner crc32", Tombstone)).Error);
        Assert.Equal([$"anna {home}", $"anna {home}"], PlacesIn("balances"));
        Assert.Equal("", (await broker.RunAsync("produce balances --key anna", "43")).Error);
    }

    [Fact]
    public async Task A_late_key_is_warned_of_before_it_is_written()
    {
        await broker.RunAsync("topics create ledgers --partitions 7 --config cleanup.policy=compact");
        var home = (await WriteAsync("ledgers", "anna", "42")).Partition.Value;
        await using var proxy = await BrokerProxy.StartAsync(broker);
        // The limits, the subjects, the topic and its newest records are asked for. The records get no further.
        proxy.RequestsLeft = 4;

        var run = await proxy.TryAsync(
            "produce ledgers --key-separator :",
            $"{string.Concat(Enumerable.Range(0, 20).Select(i => $"new-{i}:1\n"))}anna:43\n"
        );

        run.FailedWith($"but has a record in partition {home}.");
        Assert.Equal([$"anna {home}"], PlacesIn("ledgers"));
    }

    [Fact]
    public async Task Keys_behind_the_first_page_are_compared_and_counted()
    {
        string[] keys = [.. Enumerable.Range(1, 20).Select(i => $"k{i}")];
        var lines = string.Concat(keys.Select(key => $"{key}:v\n"));
        await broker.RunAsync("topics create paged --partitions 2 --config cleanup.policy=compact");
        await broker.RunAsync("produce paged --key-separator : --partition 0", lines);
        await broker.RunAsync(
            "produce paged --key-separator : --partition 0",
            string.Concat(Enumerable.Range(0, 12).Select(i => $"large{i}:{new string('x', 900_000)}\n"))
        );

        var run = await broker.RunAsync("produce paged --key-separator :", lines);

        var strays = PlacesIn("paged").Count(place => place.EndsWith(" 1", StringComparison.Ordinal));
        Assert.InRange(strays, 6, keys.Length);
        Assert.EndsWith(
            $"At least {strays} keys of this input have a record in another partition.",
            run.Error.Trim(),
            StringComparison.Ordinal
        );
    }

    private Task<DeliveryResult<byte[]?, byte[]?>> WriteAsync(string topic, string key, string value) =>
        broker.Producer.ProduceAsync(
            topic,
            new() { Key = Encoding.UTF8.GetBytes(key), Value = Encoding.UTF8.GetBytes(value) }
        );

    private string[] PlacesIn(string topic) =>
        [
            .. broker
                .Read(topic)
                .Select(r => $"{Encoding.UTF8.GetString(r.Message.Key!)} {r.Partition.Value}")
                .Order(StringComparer.Ordinal),
        ];
}
