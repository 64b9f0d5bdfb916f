using System.Net.Http.Json;
using System.Text.Json.Nodes;

namespace FlyMQ.Cli.Tests;

/// <summary><c>produce --encode</c> and <c>consume --decode</c>.</summary>
[Collection(nameof(SharedBroker))]
public sealed class DecodingTests(SharedBroker broker)
{
    private const string Order =
        """{"type":"record","name":"Order","fields":[{"name":"id","type":"long"},{"name":"note","type":"string","default":""}]}""";

    [Fact]
    public async Task Json_is_encoded_and_comes_back_only_with_decode()
    {
        var (key, id) = (await RegisterAsync("avro-key", "\"string\""), await RegisterAsync("avro-value", Order));
        await broker.CreateAsync("avro");

        await broker.RunAsync(
            "produce avro --encode --key-subject avro-key --key-separator |",
            "anna|{\"id\": 1, \"note\": \"a\\u001b\"}\nbob|{\"id\": 2}\n"
        );
        await broker.Producer.ProduceAsync("avro", new() { Value = Framed(id, 6) });
        await broker.WriteAsync("avro", "plain");

        byte[][] values = [Framed(id, 2, 4, 0x61, 0x1B), Framed(id, 4, 0), Framed(id, 6), [.. "plain"u8]];
        Assert.Equal(values, broker.Read("avro").Select(record => record.Message.Value));
        Assert.Equal(Framed(key, [8, .. "anna"u8]), broker.Read("avro")[0].Message.Key);
        Assert.Equal(
            values.SelectMany(value => value.Append((byte)'\n')),
            (await broker.RunAsync("consume avro")).Bytes
        );
        var decoded = await broker.RunAsync("consume avro --decode");
        Assert.Equal(
            [
                """{"id":1,"note":"a\u001B"}""",
                """{"id":2,"note":""}""",
                $"base64:{Convert.ToBase64String(values[2])}",
                "plain",
            ],
            decoded.Lines
        );
        Assert.Equal(
            $"flymq-cli: The value at offset 2 of partition 0 is shown as bytes. It does not fit the schema {id} at /note: the bytes end too early.",
            decoded.Error.Trim()
        );
        var found = (await broker.RunAsync("consume avro --decode --key bob --field id=2 -o json")).Json;
        Assert.Equal(
            ("bob", 2, id),
            (
                found.GetProperty("decoded_key").GetString(),
                found.GetProperty("decoded_value").GetProperty("id").GetInt32(),
                found.GetProperty("value_schema_id").GetInt32()
            )
        );
        Assert.EndsWith(
            """{"id":2,"note":""}""",
            (await broker.RunAsync("consume avro --decode --field id=2 -o table")).Rows[1]
        );
        var hex = await broker.RunAsync("consume avro --decode --key bob --value-as hex");
        Assert.Equal([Convert.ToHexStringLower(values[1])], hex.Lines);

        // Neither form is taken for the bytes of a record.
        (await broker.TryAsync("produce avro -i json", found.GetRawText())).FailedWith(
            "A record has no field \"decoded_key\""
        );
        var csv = await broker.RunAsync("consume avro --decode --key bob -o csv");
        (await broker.TryAsync("produce avro -i csv", csv.Output)).FailedWith("The encoding decoded is unknown");
    }

    [Fact]
    public async Task Produce_sends_the_lines_before_one_that_does_not_fit_and_names_it()
    {
        await RegisterAsync("events", "syntax = \"proto3\"; message A {} message B { int32 n = 1; }", "PROTOBUF");
        await broker.CreateAsync("proto");
        const string produce = "produce proto --value-subject events --value-message B --schema-in-header";

        var run = await broker.TryAsync(produce, "{\"n\": 1}\n{}\n{\"n\": \"x\"}\n{\"n\": 4}\n");

        run.FailedWith(
            "At line 3 of standard input: Its value does not fit version 1 of 'events' at /n: \"x\" is no int32."
        );
        run.FailedWith("Wrote 2 records");
        Assert.Equal(["""{"n":1}""", """{"n":0}"""], (await broker.RunAsync("consume proto --decode")).Lines);
        Assert.Equal(
            [
                [8, 1],
                [],
            ],
            broker.Read("proto").Select(record => record.Message.Value)
        );
        (await broker.TryAsync("produce proto --encode", "{}")).FailedWith("The subject 'proto-value' does not exist.");
        (await broker.TryAsync("produce proto --key-version 1", "{}")).FailedWith("need --key-subject");
        (await broker.TryAsync("produce proto --schema-in-header", "{}")).FailedWith("needs --encode");
        (await broker.TryAsync("consume proto --decode --value-as hex -i")).FailedWith("needs something to search for");
    }

    private static byte[] Framed(int id, params byte[] payload) =>
        [0, (byte)(id >> 24), (byte)(id >> 16), (byte)(id >> 8), (byte)id, .. payload];

    private async Task<int> RegisterAsync(string subject, string schema, string type = "AVRO")
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        using var response = await http.PostAsJsonAsync(
            $"{broker.RegistryUrl}/subjects/{subject}/versions",
            new JsonObject { ["schema"] = schema, ["schemaType"] = type }
        );
        return (int)JsonNode.Parse(await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync())!["id"]!;
    }
}
