using System.Text.Json.Nodes;
using Avro.Generic;
using Confluent.Kafka;
using Confluent.SchemaRegistry;
using Confluent.SchemaRegistry.Serdes;
using FlyMQ.TestKit.Clients;
using static FlyMQ.TestKit.Clients.RecordsClient;

namespace FlyMQ.Registry.Tests;

/// <summary>The admin API decodes what Confluent's serializers for .NET write, and they read what it encodes.</summary>
public sealed class DecodingTests(SharedRegistry shared)
{
    private const string Order =
        "{'type':'record','name':'Order','fields':[{'name':'id','type':'long'},{'name':'note','type':['null','string'],'default':null}]}";

    private readonly string _topic = SharedRegistry.NewName();
    private readonly RecordsClient _api = shared.Records;

    [Theory]
    [InlineData(SchemaIdSerializerStrategy.Prefix)]
    [InlineData(SchemaIdSerializerStrategy.Header)]
    public async Task Avro_goes_both_ways_through_a_topic_that_checks_it(SchemaIdSerializerStrategy strategy)
    {
        using var registry = NewClient();
        var config = new AvroSerializerConfig { SchemaIdStrategy = strategy };
        var order = new GenericRecord(
            (Avro.RecordSchema)
                Avro.Schema.Parse(
                    """
                    {"type":"record","name":"Order","fields":[{"name":"note","type":["null","string"]},
                    {"name":"at","type":{"type":"long","logicalType":"timestamp-millis"}},
                    {"name":"price","type":{"type":"bytes","logicalType":"decimal","precision":6,"scale":2}}]}
                    """
                )
        );
        order.Add("note", "gift");
        order.Add("at", new DateTime(2026, 1, 2, 3, 4, 5, 6, DateTimeKind.Utc));
        order.Add("price", new Avro.AvroDecimal(-12.50m));
        const string json = """{"note":"gift","at":"2026-01-02T03:04:05.006Z","price":-12.50}""";

        var (written, encoded) = await RoundTripAsync(
            (new AvroSerializer<string>(registry, config), "anna", "\"anna\""),
            (new AvroSerializer<GenericRecord>(registry, config), order, json),
            strategy
        );

        Assert.Equal(written.Value, encoded.Value);
        Assert.Equal(
            "anna",
            await ReadAsync(new AvroDeserializer<string>(registry), encoded, MessageComponentType.Key)
        );
        Assert.Equal(order, await ReadAsync(new AvroDeserializer<GenericRecord>(registry), encoded));
    }

    [Theory]
    [InlineData(SchemaIdSerializerStrategy.Prefix)]
    [InlineData(SchemaIdSerializerStrategy.Header)]
    public async Task Json_and_plain_bytes_go_both_ways_too(SchemaIdSerializerStrategy strategy)
    {
        using var registry = NewClient();

        var (written, encoded) = await RoundTripAsync(
            (
                new AvroSerializer<byte[]>(registry, new AvroSerializerConfig { SchemaIdStrategy = strategy }),
                [0xFF],
                "\"/w==\""
            ),
            (
                new JsonSerializer<SerializerTests.Second>(
                    registry,
                    new JsonSerializerConfig { SchemaIdStrategy = strategy }
                ),
                new SerializerTests.Second { Id = 2, Note = "Zoë" },
                """{"Id":2,"Note":"Zoë"}"""
            ),
            strategy
        );

        Assert.Equal(written.Key, encoded.Key);
        Assert.Equal("Zoë", (await ReadAsync(new JsonDeserializer<SerializerTests.Second>(registry), encoded)).Note);
    }

    [Fact]
    public async Task A_search_looks_at_the_decoded_form_and_a_record_that_has_none_says_why()
    {
        var id = (await shared.Client.RegisterAsync($"{_topic}-value", Order)).Id;
        await _api.CreateAsync(_topic);
        await _api.WriteAsync(
            _topic,
            Framed(id, [2, 2, 8, .. "😀"u8]),
            Framed(id, 0xC8, 1, 0),
            Framed(id, 2, 4),
            Framed(int.MaxValue, 2, 0),
            """{"id": 100}"""u8.ToArray(),
            [0, 0, 0, 0, 0, 0, 0, 7]
        );

        Assert.Equal(
            [
                $$"""{{id}} {"id":1,"note":"😀"}""",
                $$"""{{id}} {"id":100,"note":null}""",
                $"{id} It does not fit the schema {id} at /note: the union has no branch 2.",
                " The registry has no schema 2147483647.",
                " ",
                " ",
            ],
            (await _api.ReadAsync(_topic)).Select(r => $"{r["value_schema_id"]} {r["value_json"]}{r["value_error"]}")
        );
        Assert.Equal("1 4", await FindAsync("field=id>=100"));
        Assert.Equal("4 1", await FindAsync("field=id>=100&order=desc"));
        Assert.Equal("0", await FindAsync("value=note%22:%22😀"));
        Assert.Equal("1", await FindAsync("pattern=NULL.$&ignore_case"));
        Assert.Equal("1", await FindAsync("value=c801&value_as=hex"));
        var cut = (await _api.ReadAsync(_topic, "max_value_bytes=18"))[0];
        Assert.Equal(("{\"id\":1,\"note\":\"", true), ((string?)cut["value_json"], (bool?)cut["truncated"]));
        var plain = await _api.SendAsync(HttpMethod.Get, $"topics/{_topic}/records");
        Assert.DoesNotContain("value_json", plain.ToJsonString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task No_record_is_written_unless_all_fit_the_version_that_is_named()
    {
        var first = (await shared.Client.RegisterAsync($"{_topic}-value", RegistryClient.RecordOf("R", "a"))).Id;
        await shared.Client.RegisterAsync($"{_topic}-value", RegistryClient.RecordOf("R", "a", "b"));
        await _api.CreateAsync(_topic);
        var subject = $"value_subject={_topic}-value";
        static JsonNode[] Records() =>
            [
                new JsonObject { ["value"] = """{"a":1}""" },
                new JsonObject { ["value"] = null },
                new JsonObject { ["value"] = """{"b":2}""" },
            ];

        var refusal = await _api.PostAsync(_topic, $"records?{subject}&value_version=1", Records());
        var encoded = await _api.PostAsync(_topic, $"encode?{subject}&value_version=1", Records());
        await _api.PostAsync(_topic, $"records?{subject}", Records());

        var reason = $"Its value does not fit version 1 of '{_topic}-value' at /: the record 'R' has no field 'b'.";
        Assert.Equal($"Record 3 is not accepted, so none was written. {reason}", (string?)refusal["detail"]);
        Assert.Equal(reason, (string?)encoded["error"]);
        Assert.Equal(
            [Convert.ToBase64String(Framed(first, 2)), null],
            encoded["records"]!.AsArray().Select(r => (string?)r!["value"])
        );
        Assert.Equal(
            ["""{"a":1,"b":0}""", null, """{"a":0,"b":2}"""],
            (await _api.ReadAsync(_topic)).Select(r => (string?)r["value_json"])
        );
        foreach (
            var (parameters, detail) in new[]
            {
                ($"{subject}&value_version=3", $"Version 3 of the subject '{_topic}-value' does not exist."),
                (
                    $"{subject}&value_message=M",
                    $"Only Protobuf has messages, and version 2 of '{_topic}-value' is of another format."
                ),
                ($"{subject}&key_version=1", "key_version and key_message need key_subject."),
                ("schema_in_header=true", "Name a schema with value_subject or key_subject."),
            }
        )
        {
            Assert.Equal(detail, (string?)(await _api.PostAsync(_topic, $"records?{parameters}", Records()))["detail"]);
        }
    }

    private static Task<T> ReadAsync<T>(
        IAsyncDeserializer<T> deserializer,
        Message<byte[], byte[]> record,
        MessageComponentType part = MessageComponentType.Value
    ) =>
        deserializer.DeserializeAsync(
            part == MessageComponentType.Key ? record.Key : record.Value,
            isNull: false,
            new SerializationContext(part, "any", record.Headers)
        );

    private async Task<string> FindAsync(string search) =>
        string.Join(' ', (await _api.ReadAsync(_topic, search)).Select(record => record["offset"]));

    /// <summary>The serializers write a record. It has to be decoded as the JSON, which the API then encodes.</summary>
    private async Task<(Message<byte[], byte[]> Written, Message<byte[], byte[]> Encoded)> RoundTripAsync<TKey, TValue>(
        (IAsyncSerializer<TKey> Serializer, TKey Data, string Json) key,
        (IAsyncSerializer<TValue> Serializer, TValue Data, string Json) value,
        SchemaIdSerializerStrategy strategy
    )
    {
        Librdkafka.EnsureLoaded();
        await _api.CreateAsync(_topic, 1, ChecksValues, ChecksPayloads, "confluent.key.schema.validation=true");
        using var producer = new ProducerBuilder<TKey, TValue>(
            new ProducerConfig { BootstrapServers = shared.Broker.BootstrapServers }
        )
            .SetKeySerializer(key.Serializer)
            .SetValueSerializer(value.Serializer)
            .SetLogHandler((_, _) => { })
            .Build();
        await producer.ProduceAsync(
            _topic,
            new()
            {
                Key = key.Data,
                Value = value.Data,
                Headers = [],
            }
        );

        var read = Assert.Single(
            await _api.ReadAsync(_topic, $"key_equals={Uri.EscapeDataString(key.Json.Trim('"'))}")
        );
        Assert.Equal((key.Json, value.Json), ((string?)read["key_json"], (string?)read["value_json"]));
        var isInHeader = strategy == SchemaIdSerializerStrategy.Header;
        Assert.Equal(isInHeader ? 2 : 0, read["headers"]!.AsArray().Count);
        var answer = await _api.PostAsync(
            _topic,
            $"records?key_subject={_topic}-key&value_subject={_topic}-value&schema_in_header={isInHeader}",
            new JsonObject
            {
                ["key"] = key.Json,
                ["value"] = value.Json,
                ["headers"] = read["headers"]!.DeepClone(),
            }
        );
        Assert.True((int?)answer["failed"] == 0, $"{answer}");

        using var consumer = new ConsumerBuilder<byte[], byte[]>(
            new ConsumerConfig
            {
                BootstrapServers = shared.Broker.BootstrapServers,
                GroupId = _topic,
                EnableAutoCommit = false,
                FetchWaitMaxMs = 20,
            }
        ).SetLogHandler((_, _) => { }).Build();
        consumer.Assign(new TopicPartitionOffset(_topic, 0, Offset.Beginning));
        var (written, encoded) = (
            consumer.Consume(TimeSpan.FromMinutes(3)).Message,
            consumer.Consume(TimeSpan.FromMinutes(3)).Message
        );
        Assert.Equal(written.Headers.Select(h => h.GetValueBytes()), encoded.Headers.Select(h => h.GetValueBytes()));
        return (written, encoded);
    }

    private CachedSchemaRegistryClient NewClient() =>
        new(new SchemaRegistryConfig { Url = shared.Broker.SchemaRegistryUrl, RequestTimeoutMs = 180_000 });
}
