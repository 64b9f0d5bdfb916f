using System.Text;
using System.Text.Json.Nodes;
using Confluent.Kafka;
using FlyMQ.Records;
using FlyMQ.TestKit.Clients;
using static FlyMQ.TestKit.Clients.RecordsClient;
using CompressionType = FlyMQ.Records.CompressionType;

namespace FlyMQ.Registry.Tests;

/// <summary>A leader refuses records for a topic that asks for it. The admin API passes batches on as they are.</summary>
public sealed class CheckTests(SharedRegistry shared)
{
    private const string NoSchema =
        "names no schema. This topic takes only what a serializer has written with the schema registry.";

    private readonly string _topic = SharedRegistry.NewName();
    private readonly RecordsClient _api = shared.Records;

    [Theory]
    [InlineData(CompressionType.None, ChecksValues)]
    [InlineData(CompressionType.Lz4, ChecksValues)]
    [InlineData(CompressionType.None, ChecksPayloads)]
    [InlineData(CompressionType.Zstd, ChecksPayloads)]
    public async Task An_id_has_to_be_a_live_version_of_the_subject(CompressionType codec, string config)
    {
        var (old, id) = (await RegisterAsync("-value", "'int'"), await RegisterAsync("-value", "'long'"));
        var other = await RegisterAsync("-key", "'boolean'");
        await _api.CreateAsync(_topic, 1, config);
        string Foreign(int which) =>
            $"The value has the schema {which}, which is no version of the subject '{_topic}-value'.";

        Assert.Equal("offset 0", await SendAsync(BatchOf(codec, Framed(id, 2), null, Framed(old, 4), Framed(id, 6))));
        Assert.Equal($"1: {Foreign(other)}", await SendAsync(BatchOf(codec, Framed(id, 2), Framed(other, 1))));
        Assert.Equal($"0: {Foreign(int.MaxValue)}", await SendAsync(BatchOf(codec, Framed(int.MaxValue, 2))));
        Assert.Equal($"2: The value {NoSchema}", await SendAsync(BatchOf(codec, null, Framed(id, 2), [])));
        Assert.Equal(
            $"0: The value {NoSchema}",
            await SendAsync(BatchOf(codec, "plain text"u8.ToArray()), "?dry_run=true")
        );
        await shared.Client.AskAsync($"DELETE /subjects/{_topic}-value/versions/1");
        Assert.Equal($"0: {Foreign(old)}", await SendAsync(BatchOf(codec, Framed(old, 4))));

        Assert.Equal(["1", null, "2", "3"], (await _api.ReadAsync(_topic)).Select(r => (string?)r["value_json"]));
    }

    [Fact]
    public async Task A_payload_is_checked_only_where_that_is_asked_for_and_a_stored_batch_is_never_refused()
    {
        var id = await RegisterAsync("-value", "{'properties':{'sku':{'pattern':'^[A-Z]+$'}}}", "'schemaType':'JSON'");
        await _api.CreateAsync(_topic, 1, ChecksValues);
        byte[] good = Framed(id, [.. """{"sku":"A"}"""u8]),
            bad = Framed(id, [.. """{"sku":"a"}"""u8]);
        byte[] Numbered(int sequence, byte[] value)
        {
            using var builder = new RecordBatchBuilder
            {
                ProducerId = 7,
                ProducerEpoch = 0,
                BaseSequence = sequence,
            };
            return builder.Append(1, null, value).Build();
        }

        Assert.Equal("offset 0", await SendAsync(Numbered(0, bad)));
        await _api.ConfigureAsync(_topic, ChecksPayloads);

        // The answer to the change may come before the partition has its new rules.
        while (await SendAsync(BatchOf(CompressionType.None, bad)) is ['o', ..]) { }

        Assert.Equal("offset 0", await SendAsync(Numbered(0, bad)));
        Assert.Equal(
            $"1: The value does not fit the schema {id} at /sku: \"a\" lacks the pattern '^[A-Z]+$'.",
            await SendAsync(BatchOf(CompressionType.Gzip, good, bad))
        );
        Assert.StartsWith("offset", await SendAsync(Numbered(1, good)));
    }

    [Fact]
    public async Task A_pattern_that_the_broker_cannot_match_is_named_before_any_record_is_refused()
    {
        const string letters = @"{'type':'string','pattern':'^\\p{L}+$'}",
            json = "'schemaType':'JSON'",
            obstacle =
                @"The broker cannot match the pattern '^\p{L}+$', so a topic that checks payloads refuses each record that meets it.";
        await _api.CreateAsync(_topic, 1, ChecksPayloads);

        var refusal = await shared.Client.RegisterAsync($"{_topic}-value", letters, json);
        var compared = await shared.Client.SendAsync(
            $"POST /compatibility/subjects/{_topic}-value/versions",
            RegistryClient.BodyOf(letters, json)
        );
        // The topic does not check its keys.
        await RegisterAsync("-key", letters, json);
        var check = await _api.SendAsync(
            HttpMethod.Post,
            $"subjects/{_topic}-key/check",
            System.Net.Http.Json.JsonContent.Create(RegistryClient.BodyOf(letters))
        );
        var id = await RegisterAsync("-value", @"{'type':'string','pattern':'^[\\w-.]+@'}", json);

        Assert.Equal((42201, 42201), (refusal.Code, compared.Code));
        Assert.Contains(obstacle, refusal.Message, StringComparison.Ordinal);
        Assert.EndsWith(obstacle, (string?)check["summary"], StringComparison.Ordinal);
        Assert.Equal("offset 0", await SendAsync(BatchOf(CompressionType.None, Framed(id, [.. "\"a-b.c@\""u8]))));
    }

    [Fact]
    public async Task A_batch_that_is_much_work_is_checked_whole_and_one_that_is_too_much_is_refused()
    {
        var id = await RegisterAsync("-value", "{'type':'array','items':'null'}");
        await _api.CreateAsync(_topic, 1, ChecksPayloads);
        // Each has 65,536 items.
        var nulls = Framed(id, 0x80, 0x80, 0x08, 0);

        Assert.Equal("offset 0", await SendAsync(BatchOf(CompressionType.None, [.. Enumerable.Repeat(nulls, 40)])));
        Assert.StartsWith(
            "40: The value does not fit",
            await SendAsync(BatchOf(CompressionType.None, [.. Enumerable.Repeat(nulls, 40), Framed(id)]))
        );
        Assert.EndsWith(
            ": The batch takes too long to check. Send smaller ones.",
            await SendAsync(BatchOf(CompressionType.None, [.. Enumerable.Repeat(nulls, 100)]))
        );
        Assert.EndsWith(
            "the value ends after 1 of 3000000 bytes.",
            await SendAsync(BatchOf(CompressionType.Zstd, Framed(id, new byte[3_000_000])))
        );
    }

    [Theory]
    [InlineData("RecordNameStrategy")]
    [InlineData("TopicRecordNameStrategy")]
    public async Task Another_strategy_takes_the_subject_from_the_name_of_the_message(string strategy)
    {
        var prefix = strategy == "RecordNameStrategy" ? "" : $"{_topic}-";
        var body = RegistryClient.BodyOf(
            $"syntax = 'proto3'; package {_topic}; message A {{}} message B {{}}",
            "'schemaType':'PROTOBUF'"
        );
        var id = (await shared.Client.SendAsync($"POST /subjects/{prefix}{_topic}.B/versions", body)).Id;
        await _api.CreateAsync(
            _topic,
            1,
            ChecksValues,
            $"confluent.value.subject.name.strategy=io.confluent.kafka.serializers.subject.{strategy}"
        );

        Assert.Equal("offset 0", await SendAsync(BatchOf(CompressionType.None, Framed(id, 2, 2))));
        Assert.Equal(
            $"1: The value has the schema {id}, which is no version of the subject '{prefix}{_topic}.A'.",
            await SendAsync(BatchOf(CompressionType.None, Framed(id, 2, 2), Framed(id, 0)))
        );
        Assert.Contains(
            "is no version of the subject that",
            await SendAsync(BatchOf(CompressionType.None, Framed(int.MaxValue, 0))),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task An_idempotent_producer_goes_on_after_a_refusal_and_Kafka_lists_only_the_keys_that_are_set()
    {
        var registered = await shared.Client.RegisterAsync($"{_topic}-key", "'string'");
        await _api.CreateAsync(_topic, 1, "confluent.key.schema.validation=true");
        Librdkafka.EnsureLoaded();
        using var producer = new ProducerBuilder<byte[], string>(
            new ProducerConfig { BootstrapServers = shared.Broker.BootstrapServers, EnableIdempotence = true }
        )
            .SetLogHandler((_, _) => { })
            .Build();
        using var admin = new DependentAdminClientBuilder(producer.Handle).Build();
        byte[] guid = [1, .. Guid.Parse((string)registered.Json["guid"]!).ToByteArray(bigEndian: true)];

        await producer.ProduceAsync(_topic, new() { Key = Framed(registered.Id, 0), Value = "first" });
        var refusal = await Assert.ThrowsAsync<ProduceException<byte[], string>>(() =>
            producer.ProduceAsync(
                _topic,
                new()
                {
                    Key = [0],
                    Value = "refused",
                    Headers = [new("__value_schema_id", guid)],
                }
            )
        );
        await producer.ProduceAsync(
            _topic,
            new()
            {
                Key = [0],
                Value = "second",
                Headers = [new("__key_schema_id", guid)],
            }
        );

        Assert.Equal(ErrorCode.InvalidRecord, refusal.Error.Code);
        Assert.Equal(["first", "second"], (await _api.ReadAsync(_topic)).Select(r => (string?)r["value"]));
        var described = await admin.DescribeConfigsAsync([
            new() { Type = Confluent.Kafka.Admin.ResourceType.Topic, Name = _topic },
        ]);
        Assert.Equal(["confluent.key.schema.validation"], described[0].Entries.Keys.Where(IsOfSchemas));
        var listed = await _api.SendAsync(HttpMethod.Get, $"topics/{_topic}/configs");
        Assert.Equal(5, listed["items"]!.AsArray().Count(config => IsOfSchemas((string)config!["name"]!)));

        static bool IsOfSchemas(string key) => key.Split('.')[0] is "confluent" or "flymq";
    }

    private static byte[] BatchOf(CompressionType codec, params byte[]?[] values)
    {
        using var builder = new RecordBatchBuilder { Compression = codec };
        Array.ForEach(values, value => builder.Append(1, Encoding.UTF8.GetBytes("any key"), value));
        return builder.Build();
    }

    private async Task<int> RegisterAsync(string suffix, string schema, string more = "") =>
        (await shared.Client.RegisterAsync(_topic + suffix, schema, more)).Id;

    /// <returns>The offset, or the index of the first record that is refused with its reason.</returns>
    private async Task<string> SendAsync(byte[] batch, string query = "")
    {
        var body = new ByteArrayContent([0, 0, 0, 0, .. batch])
        {
            Headers = { ContentType = new("application/octet-stream") },
        };
        var answer = await _api.SendAsync(HttpMethod.Post, $"topics/{_topic}/batches{query}", body);
        return answer["batches"]?[0] is not JsonObject result ? $"{answer}"
            : result["error"] is { } error ? $"{result["record"]}: {error}"
            : $"offset {result["offset"]}";
    }
}
