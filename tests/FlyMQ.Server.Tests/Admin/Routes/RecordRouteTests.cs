using System.Text;
using Confluent.Kafka;
using FlyMQ.Admin.Contracts;
using static FlyMQ.Server.Tests.Admin.Routes.SharedBroker;

namespace FlyMQ.Server.Tests.Admin.Routes;

[Collection(nameof(SharedBroker))]
public sealed class RecordRouteTests(SharedBroker shared)
{
    private readonly Api _api = shared.Api;
    private readonly Kafka _kafka = shared.Kafka;

    [Fact]
    public async Task Records_that_are_read_and_produced_again_keep_every_byte()
    {
        await shared.CreateAsync("original", 1);
        await shared.CreateAsync("copy", 1);
        Message<byte[]?, byte[]?>[] messages =
        [
            new()
            {
                Key = [0xff, 0],
                Value = [0xc3, 0x28],
                Headers = new Headers
                {
                    { "h", new byte[] { 0x80 } },
                    { "h", null },
                    { "e", Array.Empty<byte>() },
                },
            },
            new()
            {
                Key = null,
                Value = [],
                Headers = new Headers(),
            },
            new()
            {
                Key = [],
                Value = null,
                Headers = new Headers(),
            },
            new()
            {
                Key = "\ufeffschlüssel"u8.ToArray(),
                Value = "<b>\0\u001b[31m🙂"u8.ToArray(),
                Headers = new Headers(),
            },
        ];
        using var producer = _kafka.Producer();
        foreach (var (i, message) in messages.Index())
        {
            message.Timestamp = new Timestamp(Epoch - i, TimestampType.CreateTime);
            await producer.ProduceAsync("original", message, TestContext.Current.CancellationToken);
        }

        var read = await _api.Http.GetStringAsync("topics/original/records", TestContext.Current.CancellationToken);
        var body = $"{read[..read.IndexOf(",\"next\"", StringComparison.Ordinal)]}}}";
        Assert.All((await _api.AskAsync<ProduceResult>("POST topics/copy/records?dry_run=true", body)).Records, r =>
            Assert.Null(r.Offset)
        );
        Assert.Equal(
            [0, 1, 2, 3],
            (await _api.AskAsync<ProduceResult>("POST topics/copy/records", body)).Records.Select(r => r.Offset)
        );
        Assert.Equal(messages.Select(Show), _kafka.Read("copy", 0, messages.Length).Select(r => Show(r.Message)));

        HeaderInfo binaryName = new("/w==", "v", KeyEncoding: RecordBytes.Base64);
        await _api.AskAsync<ProduceResult>(
            "POST topics/copy/records",
            new ProduceRecords([new(Value: "äöü", Headers: [binaryName], Timestamp: -1)])
        );
        var last = Assert.Single(
            (await _api.GetAsync<RecordPage>("topics/copy/records?from=-1&max_value_bytes=3")).Records
        );
        Assert.Equal(
            (binaryName, -1, "ä", true, 6),
            (last.Headers[0], last.Timestamp, last.Value, last.Truncated, last.ValueBytes)
        );

        static string Hex(byte[]? bytes) => bytes is null ? "null" : Convert.ToHexString(bytes);
        static string Show(Message<byte[]?, byte[]?> m) =>
            $"{m.Timestamp.UnixTimestampMs} {Hex(m.Key)} {Hex(m.Value)} {string.Join(',', m.Headers.Select(h => $"{h.Key}={Hex(h.GetValueBytes())}"))}";
    }

    [Theory]
    [InlineData("", Confluent.Kafka.Partitioner.Murmur2)]
    [InlineData("?partitioner=crc32", Confluent.Kafka.Partitioner.ConsistentRandom)]
    public async Task A_key_goes_to_the_partition_that_the_client_chooses(
        string query,
        Confluent.Kafka.Partitioner hash
    )
    {
        var topic = $"keyed-{hash}";
        await shared.CreateAsync(topic, 7);
        var keys = Enumerable
            .Range(1, 20)
            .Select(length => string.Concat(Enumerable.Range(0, length).Select(i => "aß1€-"[(i + length) % 5])))
            .ToList();
        using var producer = _kafka.Producer(new ProducerConfig { Partitioner = hash });
        var expected = await Task.WhenAll(
            keys.Select(key => producer.ProduceAsync(topic, new() { Key = Encoding.UTF8.GetBytes(key) }))
        );

        var produced = await _api.AskAsync<ProduceResult>(
            $"POST topics/{topic}/records{query}",
            new ProduceRecords(keys.ConvertAll(key => new NewRecord(key)))
        );

        Assert.Equal(expected.Select(r => r.Partition.Value), produced.Records.Select(r => r.Partition));
    }

    [Theory]
    [InlineData(20_270_107)]
    [InlineData(1_799_280_000)]
    public async Task A_timestamp_that_is_a_date_or_seconds_is_refused(long timestamp)
    {
        await shared.CreateAsync($"timed-{timestamp}", 1);
        await _api.RefusesAsync(
            $"POST topics/timed-{timestamp}/records",
            new ProduceRecords([new NewRecord(Timestamp: timestamp)]),
            400,
            "looks like seconds or a date"
        );
    }

    [Fact]
    public async Task Pages_in_both_orders_have_each_match_once_and_by_time()
    {
        await shared.CreateAsync("browsed", 3);
        var random = new Random(58);
        var all = Enumerable
            .Range(0, 600)
            .Select(i =>
                (
                    Partition: random.Next(10) switch
                    {
                        0 => 0,
                        < 4 => 1,
                        _ => 2,
                    },
                    Time: Epoch + i,
                    Key: (string?)$"k{i % 50}",
                    Value: $"v{i}"
                )
            )
            .ToList();
        await _kafka.ProduceAsync(
            "browsed",
            all,
            new ProducerConfig
            {
                BatchNumMessages = 17,
                CompressionType = CompressionType.Zstd,
                EnableIdempotence = true,
            }
        );

        foreach (
            var (query, expected) in new[]
            {
                ("limit=71", all),
                ("limit=5&key_equals=k7", all.FindAll(r => r.Key == "k7")),
                (
                    "limit=40&key=k4&value=1",
                    all.FindAll(r => r.Key!.Contains("k4", StringComparison.Ordinal) && r.Value.Contains('1'))
                ),
                (
                    $"limit=33&partition=0,2&from={TimeAt(Epoch + 100)}&until={TimeAt(Epoch + 300)}",
                    all[100..300].FindAll(r => r.Partition != 1)
                ),
                ("partition=1&from=5&until=9", all.FindAll(r => r.Partition == 1)[5..9]),
                ("header=trace", []),
            }
        )
        {
            var (ascending, descending) = (
                await AllAsync($"browsed/records?{query}"),
                await AllAsync($"browsed/records?order=desc&{query}")
            );
            descending.Reverse();
            foreach (var found in new[] { ascending, descending })
            {
                // A search that runs out of time returns what it has, in any order of the partitions.
                var ordered = query.Contains("key", StringComparison.Ordinal)
                    ? found.OrderBy(r => r.Timestamp).ToList()
                    : found;
                Assert.Equal(expected.Select(r => r.Value), ordered.Select(r => r.Value));
            }
        }
    }

    [Fact]
    [Trait("long", "sizes")]
    public async Task Large_records_end_pages_early_and_none_is_lost()
    {
        await shared.CreateAsync("large", 2);
        var records = Enumerable
            .Range(0, 14)
            .Select(i => new NewRecord(
                $"{i}",
                new string((char)('a' + i), 900_000),
                Partition: i % 2,
                Timestamp: Epoch + i
            ))
            .ToList();
        await _api.AskAsync<ProduceResult>("POST topics/large/records", new ProduceRecords(records));

        var first = await _api.GetAsync<RecordPage>("topics/large/records");
        Assert.False(first.End);
        Assert.InRange(first.Records.Sum(r => r.ValueBytes), 1, 5 << 20);
        foreach (var order in new[] { "asc", "desc" })
        {
            Assert.Equal(
                records.Select(r => r.Value),
                (await AllAsync($"large/records?order={order}")).OrderBy(r => r.Timestamp).Select(r => r.Value)
            );
        }
    }

    [Fact]
    public async Task A_search_stops_at_its_budget_and_is_continued()
    {
        await shared.CreateAsync("searched", 1);
        var hay = new string('x', 900_000);
        await _kafka.ProduceAsync(
            "searched",
            Enumerable.Range(0, 81).Select(i => (0, Epoch, (string?)null, i < 80 ? hay : "needle")),
            new ProducerConfig { CompressionType = CompressionType.Lz4, EnableIdempotence = true }
        );

        var first = await _api.GetAsync<RecordPage>("topics/searched/records?value=needle");

        Assert.Equal((0, false, 81), (first.Records.Count, first.End, first.ScannedRecords + first.Remaining));
        Assert.Equal(80, Assert.Single(await AllAsync("searched/records?value=needle", first.Next)).Offset);
    }

    [Fact]
    public async Task A_compacted_topic_is_read_across_its_gaps_and_to_its_end()
    {
        Dictionary<string, string> configs = new()
        {
            ["cleanup.policy"] = "compact",
            ["max.compaction.lag.ms"] = "1",
            ["delete.retention.ms"] = "0",
        };
        await _api.AskAsync<CreatedTopic>("POST topics", new CreateTopic("gaps", 1, Configs: configs));
        NewRecord[] replaced = [.. Enumerable.Range(0, 300).Select(i => new NewRecord("gone", $"{i}"))];
        foreach (var batch in new[] { [new("a", "a")], replaced, [new("b", "b")], replaced, [new("gone")] })
        {
            await _api.AskAsync<ProduceResult>("POST topics/gaps/records", new ProduceRecords(batch));
        }

        // A tombstone stays while it is the last record.
        await _api.UntilAsync<RecordPage>("topics/gaps/records", page => page is { Records.Count: 3, End: true });

        Assert.Equal([0, 301, 602], (await AllAsync("gaps/records?limit=1")).Select(r => r.Offset));
        Assert.Equal([602, 301, 0], (await AllAsync("gaps/records?limit=1&order=desc")).Select(r => r.Offset));
        await _api.RefusesAsync("POST topics/gaps/purge", new PurgeTopic(), 409, "cleanup.policy lacks delete");
    }

    [Fact]
    public async Task Following_waits_for_a_match_and_takes_in_new_partitions()
    {
        await shared.CreateAsync("followed", 1);
        await _kafka.ProduceAsync("followed", [(0, Epoch, null, "old")]);
        var newest = await _api.GetAsync<RecordPage>("topics/followed/records?order=desc");
        await _api.ChangeAsync("POST topics/followed/partitions", new AddPartitions(2));

        var waiting = _api.UntilAsync<RecordPage>(
            $"topics/followed/records?wait_ms=30000&header=level=err&cursor={newest.Follow}",
            page => page.Records.Count > 0
        );
        foreach (var level in new[] { "info", "error" })
        {
            await _api.AskAsync<ProduceResult>(
                "POST topics/followed/records",
                new ProduceRecords([new(Value: level, Headers: [new("level", level)], Partition: 1)])
            );
        }

        Assert.Equal("error", Assert.Single((await waiting).Records).Value);
        Assert.Empty(
            (
                await _api.GetAsync<RecordPage>($"topics/followed/records?wait_ms=20&cursor={(await waiting).Next}")
            ).Records
        );
    }

    [Fact]
    public async Task A_request_with_one_bad_record_writes_none()
    {
        await shared.CreateAsync("picky", 1);
        foreach (
            var (bad, detail) in new[]
            {
                ("""{"value": "!", "value_encoding": "base64"}""", "Record 2 is not accepted"),
                ("""{"value": "a", "value_encoding": "hex"}""", "The encoding hex is unknown"),
                ("""{"partition": 1}""", "no partition 1"),
                ("""{"value": "a", "truncated": true}""", "truncated"),
                ("""{"value": 1}""", "records[1].value has to be a text"),
                ("""{"valeu": "a"}""", "valeu"),
                ("null", "is null"),
            }
        )
        {
            await _api.RefusesAsync(
                "POST topics/picky/records",
                $$"""{"records": [{"value": "good"}, {{bad}}]}""",
                400,
                detail
            );
        }

        var page = await _api.GetAsync<RecordPage>("topics/picky/records");
        Assert.Empty(page.Records);
        await _api.RefusesAsync($"GET topics/picky/records?order=desc&cursor={page.Next}", null, 400, "another order");
        await _api.RefusesAsync("GET topics/picky/records?cursor=AAAA", null, 400, "cursor");
        await _api.RefusesAsync("GET topics/picky/records?from=soon", null, 400, "from=soon is not accepted");
        await _api.RefusesAsync("GET topics/picky/records?partition=3", null, 404, "no partition 3");
    }

    private async Task<List<RecordInfo>> AllAsync(string path, string? cursor = null)
    {
        List<RecordInfo> records = [];
        for (var (end, pages) = (false, 0); !end; pages++)
        {
            Assert.True(pages < 1000, $"{path} does not end.");
            var page = await _api.GetAsync<RecordPage>($"topics/{path}&cursor={cursor}");
            records.AddRange(page.Records);
            (cursor, end) = (page.Next, page.End);
        }

        return records;
    }
}
