using System.Net.Http.Json;
using System.Text;
using Confluent.Kafka;

namespace FlyMQ.Cli.Tests;

/// <summary>Records travel as batches, and as JSON to and from an earlier release. The results are the same.</summary>
[Collection(nameof(SharedBroker))]
public sealed class BatchTests(SharedBroker broker)
{
    [Fact]
    public async Task Batches_give_the_records_of_the_JSON_route_in_its_order()
    {
        await broker.CreateAsync("merged", 5);
        var (random, began) = (new Random(67), DateTimeOffset.UtcNow.AddHours(-1).ToUnixTimeMilliseconds());
        var config = new ProducerConfig
        {
            BootstrapServers = broker.Address,
            CompressionType = CompressionType.Lz4,
            BatchNumMessages = 23,
        };
        using (var producer = new ProducerBuilder<byte[]?, byte[]?>(config).Build())
        {
            await Task.WhenAll(
                Enumerable
                    .Range(0, 1500)
                    .Select(i =>
                        producer.ProduceAsync(
                            new TopicPartition("merged", random.Next(4)),
                            new()
                            {
                                Key = i % 3 == 0 ? null : [(byte)i],
                                Value = i % 7 == 0 ? null : Encoding.UTF8.GetBytes($"\"{i}\" <ü\u202E😀>"),
                                Headers = i % 5 == 0 ? new Headers { { "h", [(byte)i] }, { "none", null } } : null,
                                Timestamp = new Timestamp(began + (i / 3) + random.Next(5), TimestampType.CreateTime),
                            }
                        )
                    )
            );
        }

        await broker.RunAsync("topics purge merged -p 2 --before 30 --yes");
        foreach (var options in new[] { "", "-o json", "-o csv --from -40", "-p 1,3 --from 10 --until 200" })
        {
            // What fits one page comes by the JSON route.
            var expected = (await broker.RunAsync($"consume merged {options} -n 10000")).Lines;
            Assert.True(expected.Length > 100);
            Assert.Equal(expected, (await broker.RunAsync($"consume merged {options}")).Lines);
        }
    }

    [Fact]
    public async Task Many_requests_lose_no_record_and_keep_each_keys_order()
    {
        await broker.CreateAsync("bulk", 3);
        string[] values = [.. Enumerable.Range(0, 3000).Select(i => $"{i % 10} {i:D4} {new string('x', 4000)}")];
        await broker.RunAsync("produce bulk --key-separator :", string.Join('\n', values.Select(v => $"{v[0]}:{v}")));
        Assert.Equal(values.Order(StringComparer.Ordinal), broker.Values("bulk").OrderBy(v => v[0]));
        Assert.Equal(
            values.Order(StringComparer.Ordinal),
            (await broker.RunAsync("consume bulk")).Lines.OrderBy(v => v[0])
        );

        // Only an input of several requests takes a producer id, which the broker has to remember for a day.
        await broker.RunAsync("produce bulk", "alone");
        var producers = (await broker.RunAsync("transactions producers bulk -o csv")).Lines[1..];
        Assert.Single(producers.DistinctBy(row => row.Split(',')[1]));
    }

    [Fact]
    public async Task Batches_and_the_JSON_route_put_the_same_records_in_the_same_partitions()
    {
        string[] keys = ["anna", "ben", "carl", "dora", "anna"];
        await Task.WhenAll(broker.CreateAsync("as-batches", 7), broker.CreateAsync("as-json", 7));
        using var http = new HttpClient();
        http.DefaultRequestHeaders.Authorization = new(
            "Basic",
            Convert.ToBase64String(Encoding.UTF8.GetBytes($"admin:{SharedBroker.Password}"))
        );

        await broker.RunAsync(
            "produce as-batches --key-separator :",
            string.Join('\n', keys.Select((key, i) => $"{key}:{i}"))
        );
        var records = keys.Select((key, i) => new { key, value = $"{i}" });
        (
            await http.PostAsJsonAsync($"{broker.Url}/api/v1/topics/as-json/records", new { records })
        ).EnsureSuccessStatusCode();

        Assert.Equal(5, Stored("as-json").Count());
        Assert.Equal(Stored("as-json"), Stored("as-batches"));

        IEnumerable<string> Stored(string topic) =>
            broker.Read(topic).Select(r => $"{r.Partition} {r.Message.Key![0]} {r.Message.Value![0]}");
    }

    [Fact]
    public async Task A_follower_takes_in_new_partitions()
    {
        await broker.CreateAsync("growing", 1, "old");
        using var stop = new CancellationTokenSource();
        var output = new WatchedOutput();
        var running = CliRun.OfAsync(broker.Arguments("consume growing -f"), Stream.Null, false, output, stop.Token);
        await output.AwaitAsync("old", running);
        await broker.RunAsync("topics alter growing --partitions 2");
        await broker.RunAsync("produce growing -p 1", "new");
        // This ends the wait of the request that knows only the first partition.
        await broker.RunAsync("produce growing -p 0", "wakes");
        await output.AwaitAsync("new", running);
        await output.AwaitAsync("wakes", running);
        await stop.CancelAsync();
        Assert.Equal(["new", "old", "wakes"], (await running).Succeeded().Lines.Order());
    }

    [Fact]
    public async Task A_topic_with_many_partitions_is_read_and_followed_through_a_proxy()
    {
        await broker.CreateAsync("wide", 900);
        string[] values = [.. Enumerable.Range(0, 900).Select(p => $"{p:D3}")];
        var rows = values.Select(value => $"{value},{value}").Prepend("partition,value");
        await broker.RunAsync("produce wide --input csv", string.Join('\n', rows));
        await using var proxy = await BrokerProxy.StartAsync(broker);

        Assert.Equal(values, (await proxy.TryAsync("consume wide")).Succeeded().Lines);

        var output = new WatchedOutput();
        string[] line = ["--url", proxy.Url, "--password", SharedBroker.Password, "consume", "wide", "-f", "-n", "902"];
        var following = CliRun.OfAsync(line, Stream.Null, output: output);
        await output.AwaitAsync("899", following);
        await broker.RunAsync("produce wide --input csv", "partition,value\n0,first\n899,last");
        var followed = (await following.WaitAsync(SharedBroker.Patience)).Succeeded();
        Assert.Equal([.. values, "first", "last"], followed.Lines.Order(StringComparer.Ordinal));
        await broker.RunAsync("topics delete wide --yes");
    }
}
