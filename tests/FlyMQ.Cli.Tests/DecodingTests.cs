using System.Net.Http.Json;
using System.Text;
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
            "Read the records without --decode"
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
        var first = (await broker.RunAsync("consume proto --decode -n 1 -o json")).Json;
        Assert.Equal("B", first.GetProperty("value_message").GetString());
        Assert.Equal(
            [
                [8, 1],
                [],
            ],
            broker.Read("proto").Select(record => record.Message.Value)
        );
        (await broker.TryAsync($"{produce} --raw", "{\n  \"n\": 1\n}\n")).FailedWith(
            "Each line is a record, and this JSON has several."
        );
        (await broker.TryAsync("produce proto --encode", "{}")).FailedWith("The subject 'proto-value' does not exist.");
        (await broker.TryAsync("produce proto --key-version 1", "{}")).FailedWith("need --key-subject");
        (await broker.TryAsync("produce proto --schema-in-header", "{}")).FailedWith("needs --encode");
        (await broker.TryAsync("consume proto --decode --value-as hex -i")).FailedWith("needs something to search for");
    }

    [Fact]
    public async Task Whoever_forgets_to_encode_or_to_decode_is_told_of_the_subject()
    {
        await RegisterAsync("forgetful-key", "\"string\"");
        await RegisterAsync("forgetful-value", Order);
        await broker.CreateAsync("forgetful");
        await broker.CreateAsync("forget");
        async Task<string> NotesAsync(string line, string input = "", bool atTerminal = false) =>
            (await broker.RunAsync(line, input, atTerminal: atTerminal)).Error.Trim();

        Assert.Equal("", await NotesAsync("produce forgetful --encode", "{\"id\": 1}"));
        Assert.Equal("", await NotesAsync("produce forgetful --encode --schema-in-header", "{\"id\": 2}"));
        Assert.Equal(
            "",
            await NotesAsync("produce forgetful -i json", (await broker.RunAsync("consume forgetful -o json")).Output)
        );
        Assert.Equal("", await NotesAsync("produce forget", "{}"));
        Assert.Equal(
            "flymq-cli: A value is not encoded, although the registry has the subject forgetful-value. Its deserializers cannot read that. --encode encodes JSON.",
            await NotesAsync("produce forgetful", "{}\n{}")
        );
        Assert.EndsWith(
            "--key-subject forgetful-key encodes JSON.",
            await NotesAsync("produce forgetful --encode --key-separator |", "anna|{\"id\": 1}"),
            StringComparison.Ordinal
        );

        const string note =
            "flymq-cli: The registry has the subject forgetful-value. --decode shows and searches its records as JSON.";
        Assert.Equal(note, await NotesAsync("consume forgetful --field id=1"));
        Assert.Contains(note, await NotesAsync("consume forgetful", atTerminal: true), StringComparison.Ordinal);
        Assert.Equal("", await NotesAsync("consume forgetful"));
        Assert.Equal("", await NotesAsync("consume forgetful --field id=1 --decode"));
    }

    [Theory]
    [InlineData("utf-8")]
    [InlineData("utf-16")]
    public async Task A_file_is_encoded_as_an_editor_has_saved_it(string encoding)
    {
        var (topic, path) = ($"saved-{encoding}", Path.Combine(broker.Folder, $"{encoding}.json"));
        await RegisterAsync($"{topic}-value", Order);
        await broker.CreateAsync(topic);
        await File.WriteAllTextAsync(
            path,
            "{\r\n  \"id\": 1,\r\n  \"note\": \"Köln\"\r\n}\r\n",
            Encoding.GetEncoding(encoding)
        );

        await broker.RunAsync($"produce {topic} --encode --input files '{path}'");

        Assert.Equal(["""{"id":1,"note":"Köln"}"""], (await broker.RunAsync($"consume {topic} --decode")).Lines);
    }

    [Fact]
    public async Task Objects_are_encoded_in_any_layout_and_an_array_stays_whole_if_the_schema_takes_one()
    {
        await RegisterAsync("laid-out-value", Order);
        await RegisterAsync("lists-value", $$"""{"type":"array","items":{{Order}}}""");
        await Task.WhenAll(broker.CreateAsync("laid-out"), broker.CreateAsync("lists"));
        const string List = """[{"id":1,"note":""},{"id":2,"note":""}]""";

        await broker.RunAsync(
            "produce laid-out --encode",
            $"{List}\n\n// more\n[\n  {{\n    \"id\": 3\n  }}\n]\n{{\"id\": 4}}"
        );
        await broker.RunAsync("produce lists --encode", List);

        Assert.Equal(
            Enumerable.Range(1, 4).Select(id => $$"""{"id":{{id}},"note":""}"""),
            (await broker.RunAsync("consume laid-out --decode")).Lines
        );
        Assert.Equal([List], (await broker.RunAsync("consume lists --decode")).Lines);
    }

    [Theory]
    [InlineData("PROTOBUF", "syntax = \"proto3\"; message M { int32 n = 1; }")]
    [InlineData("JSON", """{"type": "object"}""")]
    public async Task Objects_of_the_other_formats_are_encoded_in_any_layout(string type, string schema)
    {
        var topic = $"laid-out-{type}";
        await RegisterAsync($"{topic}-value", schema, type);
        await broker.CreateAsync(topic);

        await broker.RunAsync($"produce {topic} --encode", "[\n  {\n    \"n\": 1\n  },\n  {\"n\": 2}\n]\n");

        Assert.Equal(["""{"n":1}""", """{"n":2}"""], (await broker.RunAsync($"consume {topic} --decode")).Lines);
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
