using Avro;
using Avro.Generic;
using Confluent.Kafka;
using Confluent.Kafka.SyncOverAsync;
using Confluent.SchemaRegistry;
using Confluent.SchemaRegistry.Serdes;
using FlyMQ.TestKit.Clients;
using Schema = Confluent.SchemaRegistry.Schema;

namespace FlyMQ.Registry.Tests;

/// <summary>Confluent's serializers for .NET write through the registry, and a consumer with an empty cache reads.</summary>
public sealed class SerializerTests(SharedRegistry shared)
{
    private readonly string _topic = SharedRegistry.NewName();

    [Theory]
    [InlineData(SchemaIdSerializerStrategy.Prefix)]
    [InlineData(SchemaIdSerializerStrategy.Header)]
    public async Task Avro_records_of_two_versions_are_read_and_a_third_that_does_not_fit_is_refused(
        SchemaIdSerializerStrategy strategy
    )
    {
        using var registry = NewClient();
        var serializer = new AvroSerializer<GenericRecord>(
            registry,
            new AvroSerializerConfig { SchemaIdStrategy = strategy }
        );

        await ProduceAsync(serializer, Order("{'name':'id','type':'int'}", 1));
        await ProduceAsync(
            serializer,
            Order("{'name':'id','type':'long'},{'name':'note','type':['null','string'],'default':null}", 2L, "gift")
        );
        var refusal = await Assert.ThrowsAsync<SchemaRegistryException>(() =>
            ProduceAsync(serializer, Order("{'name':'id','type':'string'}", "3"))
        );

        using var other = NewClient();
        var read = Consume(new AvroDeserializer<GenericRecord>(other), count: 2);
        Assert.Equal(
            ["1", "2 gift"],
            read.Select(order => string.Join(' ', order.Schema.Fields.Select(field => order[field.Name])))
        );
        Assert.Equal(40901, refusal.ErrorCode);
        Assert.Contains("TYPE_MISMATCH at /id", refusal.Message, StringComparison.Ordinal);
        Assert.Equal([1, 2], await other.GetSubjectVersionsAsync($"{_topic}-value"));
    }

    [Fact]
    public async Task Json_records_of_two_versions_are_read_and_a_third_that_does_not_fit_is_refused()
    {
        using var registry = NewClient();

        await ProduceAsync(new JsonSerializer<First>(registry), new First { Id = 1 });
        await ProduceAsync(new JsonSerializer<Second>(registry), new Second { Id = 2, Note = "gift" });
        var refusal = await Assert.ThrowsAsync<SchemaRegistryException>(() =>
            ProduceAsync(new JsonSerializer<Third>(registry), new Third { Id = "3" })
        );

        using var other = NewClient();
        Assert.Equal(
            ["1 ", "2 gift"],
            Consume(new JsonDeserializer<Second>(other), count: 2).Select(order => $"{order.Id} {order.Note}")
        );
        Assert.Contains("TYPE_CHANGED at /Id", refusal.Message, StringComparison.Ordinal);
        Assert.Equal([1, 2], await other.GetSubjectVersionsAsync($"{_topic}-value"));
    }

    [Fact]
    public async Task A_serializer_that_may_not_register_finds_a_schema_that_was_registered_from_a_file()
    {
        using var registry = NewClient();
        var serializer = new AvroSerializer<GenericRecord>(
            registry,
            new AvroSerializerConfig { AutoRegisterSchemas = false }
        );
        var id = (
            await shared.Client.RegisterAsync(
                $"{_topic}-value",
                "{\n 'name': 'shop.Order', 'fields': [ { 'type': { 'type': 'int' }, 'name': 'id' } ], 'type': 'record' }"
            )
        ).Id;

        var bytes = await serializer.SerializeAsync(
            Order("{'name':'id','type':'int'}", 1),
            new(MessageComponentType.Value, _topic)
        );

        Assert.Equal([0, 0, 0, (byte)(id >> 8), (byte)id, 2], bytes);
    }

    [Theory]
    [InlineData(SchemaIdSerializerStrategy.Prefix)]
    [InlineData(SchemaIdSerializerStrategy.Header)]
    public async Task A_rule_goes_on_masking_after_a_producer_with_default_settings_has_written(
        SchemaIdSerializerStrategy strategy
    )
    {
        const string address = "{'type':'record','name':'Address','namespace':'shop','fields':[]}";
        static string Fields(string to) => $"{{'name':'card','type':'string'}},{{'name':'to','type':['null',{to}]}}";
        using var registry = NewClient();
        await shared.Client.RegisterAsync($"{_topic}-address", address);
        await shared.Client.RegisterAsync(
            $"{_topic}-value",
            $"{{'type':'record','name':'Order','namespace':'shop','fields':[{Fields("'Address'")}]}}",
            $"'references':[{{'name':'shop.Address','subject':'{_topic}-address','version':1}}],"
                + "'ruleSet':{'domainRules':[{'name':'mask','kind':'TRANSFORM','mode':'WRITE','type':'MASK'}]}"
        );
        var rules = new RuleRegistry();
        rules.RegisterExecutor(new Masking());
        Task WriteAsync(string card, AvroSerializerConfig config)
        {
            config.SchemaIdStrategy = strategy;
            return ProduceAsync(
                new AvroSerializer<GenericRecord>(registry, config, rules),
                Order(Fields(address), card, null!)
            );
        }

        await WriteAsync("1", new());
        await WriteAsync("2", new() { AutoRegisterSchemas = false });
        await WriteAsync("4111111111111111", new() { AutoRegisterSchemas = false, UseLatestVersion = true });

        using var other = NewClient();
        Assert.Equal(
            ["1", "2", "1111"],
            Consume(new AvroDeserializer<GenericRecord>(other), count: 3).Select(order => (string)order["card"])
        );
        Assert.Equal([1], await other.GetSubjectVersionsAsync($"{_topic}-value"));
    }

    [Fact]
    public async Task Rules_and_metadata_are_accepted_as_the_client_writes_them()
    {
        using var registry = NewClient();
        static Rule RuleOf(string name, RuleKind kind, RuleMode mode) =>
            new(name, kind, mode, "CEL", new HashSet<string> { "PII" }, new Dictionary<string, string> { ["a"] = "b" });
        var schema = new Confluent.SchemaRegistry.Schema("\"string\"", SchemaType.Avro)
        {
            Metadata = new(
                new Dictionary<string, ISet<string>> { ["a"] = new HashSet<string> { "PII" } },
                new Dictionary<string, string> { ["owner"] = "shop" },
                new HashSet<string> { "owner" }
            ),
            RuleSet = new(
                [RuleOf("up", RuleKind.Transform, RuleMode.UpDown)],
                [RuleOf("check", RuleKind.Condition, RuleMode.WriteRead)]
            ),
        };

        await registry.RegisterSchemaAsync(_topic, schema);

        var rule = Assert.Single((await registry.GetLatestSchemaAsync(_topic)).RuleSet.DomainRules);
        Assert.Equal(("check", RuleKind.Condition, RuleMode.WriteRead), (rule.Name, rule.Kind, rule.Mode));
    }

    [Fact]
    public async Task The_client_of_the_registry_reads_every_answer()
    {
        using var registry = NewClient();
        var (address, order) = ($"{_topic}/address.proto", $"{_topic}-value");
        await registry.RegisterSchemaAsync(
            address,
            new Schema("syntax = \"proto3\"; message Address {}", SchemaType.Protobuf)
        );
        var schema = new Schema(
            "syntax = \"proto3\"; import \"a.proto\"; message Order { Address to = 1; }",
            [new SchemaReference("a.proto", address, 1)],
            SchemaType.Protobuf
        );

        var id = await registry.RegisterSchemaAsync(order, schema);

        using var other = NewClient();
        var serialized = await other.GetSchemaAsync(id, "serialized");
        Assert.Equal(schema.References, serialized.References);
        Assert.Equal(id, await other.GetSchemaIdAsync(order, serialized));
        Assert.Equal(
            (id, 1),
            await other.GetLatestSchemaAsync(order) is var latest ? (latest.Id, latest.Version) : default
        );
        Assert.Contains(
            "message Address {",
            (await other.GetRegisteredSchemaAsync(address, 1)).SchemaString,
            StringComparison.Ordinal
        );
        Assert.False(
            await other.IsCompatibleAsync(
                order,
                new Schema("syntax = \"proto3\"; message Other {}", SchemaType.Protobuf)
            )
        );
        Assert.Equal(
            Confluent.SchemaRegistry.Compatibility.FullTransitive,
            await other.UpdateCompatibilityAsync(Confluent.SchemaRegistry.Compatibility.FullTransitive, order)
        );
        Assert.Equal(Confluent.SchemaRegistry.Compatibility.FullTransitive, await other.GetCompatibilityAsync(order));
        Assert.Contains(address, await other.GetAllSubjectsAsync());
    }

    private static GenericRecord Order(string fields, params object[] values)
    {
        var order = new GenericRecord(
            (RecordSchema)
                Avro.Schema.Parse(
                    RegistryClient.Quoted($"{{'type':'record','name':'Order','namespace':'shop','fields':[{fields}]}}")
                )
        );
        order.Schema.Fields.ForEach(field => order.Add(field.Name, values[field.Pos]));
        return order;
    }

    private CachedSchemaRegistryClient NewClient() =>
        new(new SchemaRegistryConfig { Url = shared.Broker.SchemaRegistryUrl, RequestTimeoutMs = 180_000 });

    private async Task ProduceAsync<T>(IAsyncSerializer<T> serializer, T value)
    {
        Librdkafka.EnsureLoaded();
        using var producer = new ProducerBuilder<Null, T>(
            new ProducerConfig { BootstrapServers = shared.Broker.BootstrapServers }
        )
            .SetValueSerializer(serializer)
            .SetLogHandler((_, _) => { })
            .Build();
        try
        {
            await producer.ProduceAsync(_topic, new Message<Null, T> { Value = value });
        }
        catch (ProduceException<Null, T> error) when (error.InnerException is SchemaRegistryException refusal)
        {
            throw refusal;
        }
    }

    private List<T> Consume<T>(IAsyncDeserializer<T> deserializer, int count)
    {
        using var consumer = new ConsumerBuilder<Null, T>(
            new ConsumerConfig
            {
                BootstrapServers = shared.Broker.BootstrapServers,
                GroupId = _topic,
                EnableAutoCommit = false,
                FetchWaitMaxMs = 20,
            }
        ).SetValueDeserializer(deserializer.AsSyncOverAsync()).SetLogHandler((_, _) => { }).Build();
        consumer.Assign(new TopicPartitionOffset(_topic, 0, Offset.Beginning));
        return [.. Enumerable.Range(0, count).Select(_ => consumer.Consume(TimeSpan.FromMinutes(3)).Message.Value)];
    }

    /// <summary>Keeps the last four digits of a card.</summary>
    private sealed class Masking : IRuleExecutor
    {
        public string Type() => "MASK";

        public Task<object> Transform(RuleContext ctx, object message)
        {
            var order = (GenericRecord)message;
            order.Add("card", string.Concat(((string)order["card"]).TakeLast(4)));
            return Task.FromResult(message);
        }

        public void Configure(
            IEnumerable<KeyValuePair<string, string>> config,
            ISchemaRegistryClient? client = null
        ) { }

        public void Dispose() { }
    }

    public sealed class First
    {
        public int Id { get; set; }
    }

    public sealed class Second
    {
        public long Id { get; set; }

        // The deserializer checks what it has made of a record against the writer's schema.
        [Newtonsoft.Json.JsonProperty(NullValueHandling = Newtonsoft.Json.NullValueHandling.Ignore)]
        public string? Note { get; set; }
    }

    public sealed class Third
    {
        public string? Id { get; set; }
    }
}
