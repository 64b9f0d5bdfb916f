using System.Net.Http.Json;
using Confluent.Kafka;
using FlyMQ.TestKit.Telemetry;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Testing.Tests;

public sealed class RefusedRecordTests
{
    [Fact]
    public async Task The_log_has_the_reason_that_librdkafka_does_not_show_but_nothing_of_the_value()
    {
        var log = new LogLines();
        await using var broker = await FlyMQBroker.StartAsync(new() { LoggerFactory = log });
        await broker.CreateTopicAsync(new("people") { Configs = { ["flymq.schema.validation.payload"] = "true" } });
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        using var registered = await http.PostAsJsonAsync(
            $"{broker.SchemaRegistryUrl}/subjects/people-value/versions",
            new { schemaType = "JSON", schema = """{"properties": {"age": {"type": "integer"}}}""" }
        );
        registered.EnsureSuccessStatusCode();
        using var clients = new Clients(broker);

        var refused = await Assert.ThrowsAsync<ProduceException<string?, string?>>(() =>
            clients.Producer().ProduceAsync("people", new() { Value = "\0\0\0\0\u0001{\"age\": \"secret\"}" })
        );

        Assert.Equal(ErrorCode.InvalidRecord, refused.Error.Code);
        Assert.Matches(
            @"^Refusing a batch for people from 127\S+ \(\S+\)\. The value does not fit the schema 1 at /age\.$",
            Assert.Single(log.All, line => line.Level >= LogLevel.Warning).Text
        );
    }
}
