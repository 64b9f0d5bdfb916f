using System.Net.Http.Headers;
using System.Net.Http.Json;
using System.Text;
using System.Text.Json;
using Confluent.Kafka;

namespace FlyMQ.Cli.Tests;

/// <summary>A search lists what was asked for, finds what is shown, and counts what it did.</summary>
[Collection(nameof(SharedBroker))]
public sealed class TruthfulSearchTests(SharedBroker broker)
{
    private static readonly DateTimeOffset Start = DateTimeOffset.FromUnixTimeSeconds(
        DateTimeOffset.UtcNow.AddHours(-1).ToUnixTimeSeconds()
    );

    [Theory]
    [InlineData("batches", "")]
    [InlineData("pages", "--limit 100")]
    [InlineData("backwards", "--newest-first")]
    public async Task Times_choose_records_by_their_timestamps_in_any_order(string name, string options)
    {
        var topic = $"unordered-{name}";
        await WriteMinutesAsync(topic, 1, 9, 2, 5, 0, 7, 4);

        Assert.Equal("9 5 7", await ReadAsync($"--from {At(5)}"));
        Assert.Equal("1 2 0 4", await ReadAsync($"--until {At(5)}"));
        Assert.Equal("2 5 4", await ReadAsync($"--from {At(2)} --until {At(7)}"));

        async Task<string> ReadAsync(string range)
        {
            var lines = (await broker.RunAsync($"consume {topic} {range} {options}")).Lines;
            return string.Join(' ', name == "backwards" ? lines.Reverse() : lines);
        }
    }

    [Fact]
    public async Task A_cursor_keeps_the_times_of_its_first_page()
    {
        await WriteMinutesAsync("cursor-times", 5, 1, 9, 6);

        var first = await AskAsync($"cursor-times/records?from={At(5)}&until={At(7)}&limit=1");
        var second = await AskAsync($"cursor-times/records?cursor={first.GetProperty("next")}");

        Assert.Equal(["5", "6"], ValuesOf(first).Concat(ValuesOf(second)));
    }

    [Theory]
    [InlineData("asc")]
    [InlineData("desc")]
    public async Task Pages_count_each_record_once(string order)
    {
        var topic = $"counted-{order}";
        await broker.CreateAsync(topic, 3);
        await broker.RunAsync(
            $"produce {topic} --key-separator :",
            string.Concat(Enumerable.Range(0, 90).Select(i => $"{i}:{(i % 2 == 0 ? "even" : "odd")}\n"))
        );

        var (scanned, cursor) = (0L, "");
        for (var isAtEnd = false; !isAtEnd; )
        {
            var page = await AskAsync($"{topic}/records?order={order}&value=even&limit=7&cursor={cursor}");
            scanned += page.GetProperty("scanned_records").GetInt64();
            (cursor, isAtEnd) = (page.GetProperty("next").GetString(), page.GetProperty("end").GetBoolean());
            Assert.Equal(90, scanned + page.GetProperty("remaining").GetInt64());
        }
    }

    [Fact]
    public async Task Records_that_are_looked_at_are_not_consumed()
    {
        await broker.CreateAsync("looked-at", 1, "a", "b");
        await broker.RunAsync("consume looked-at");
        await broker.RunAsync("consume looked-at --value-contains a");
        Assert.Equal(["a", "b"], broker.Values("looked-at"));

        using var http = new HttpClient();
        var metrics = await http.GetStringAsync(await broker.MetricsUrlAsync(), TestContext.Current.CancellationToken);
        var consumed = metrics
            .Split('\n')
            .Where(line =>
                line.StartsWith("flymq_messages_consumed_total{topic=\"looked-at\"", StringComparison.Ordinal)
            );
        Assert.Equal(["2"], consumed.Select(line => line.Split(' ')[^1]));
    }

    [Fact]
    public async Task Bytes_and_JSON_are_found_as_they_are_shown()
    {
        await broker.CreateAsync("as-shown");
        foreach (
            var message in new Message<byte[]?, byte[]?>[]
            {
                new()
                {
                    Key = [0, 0, 0, 0x2a],
                    Value = [0xff, 0x10, 0x2a],
                    Headers = new() { { "id", [0xfe, 1] } },
                },
                new() { Key = [0xff, 0], Value = """{"name":"anna","tags":[1,2],"note":"a,b"}"""u8.ToArray() },
                new() { Key = "*"u8.ToArray(), Value = "one\r\ntwo \u001b[0m"u8.ToArray() },
            }
        )
        {
            await broker.Producer.ProduceAsync("as-shown", message, TestContext.Current.CancellationToken);
        }

        (string Options, string Offsets)[] cases =
        [
            ("--key '00 00 00 2a'", "0"),
            ("--key '00 00 00 2A' --key-as hex", "0"),
            ("--key base64:/wA=", "1"),
            ("--key-contains 2a", ""),
            ("--value-contains '10 2a'", "0"),
            ("--value-contains '10 2a' --value-as hex", "0"),
            ("--value-contains hex:ff102a --value-as int", "0"),
            ("--value-contains 02 --value-as hex", ""),
            ("--pattern '^ff .. 2a' --value-as hex", "0"),
            ("--pattern '^ff..2a' --value-as hex", "0"),
            ("--header 'id=fe 01'", "0"),
            ("--value-contains '\"name\": \"anna\"'", "1"),
            ("--value-contains 'NAME\": \"an' -i", "1"),
            ("--value-contains '\"tags\": [ 1, 2 ]'", "1"),
            ("--value-contains 'a, b'", ""),
            ("--pattern '\"name\": \"a.+' --field tags=2", "1"),
            ("--pattern '\"name\": \"a.+' --field tags=3", ""),
            (@"--value-contains 'one\r'", "2"),
            (@"--value-contains 'two \x1b[0m'", "2"),
        ];
        List<(string, string)> found = [];
        foreach (var (options, _) in cases)
        {
            var lines = (await broker.RunAsync($"consume as-shown -o json {options}")).Lines;
            found.Add((options, string.Join(' ', lines.Select(line => JsonElement.Parse(line).GetProperty("offset")))));
        }

        Assert.Equal("", string.Join('\n', found.Except(cases)));
    }

    [Fact]
    public async Task A_record_meets_all_of_several_texts_and_patterns()
    {
        await broker.CreateAsync("several", 1, "red fox", "red hen", "grey fox");

        Assert.Equal(["red fox"], ValuesOf(await AskAsync("several/records?value=red&value=fox")));
        Assert.Equal(["red hen"], ValuesOf(await AskAsync("several/records?pattern=^r&pattern=n$")));
    }

    [Fact]
    public async Task A_decoded_string_is_found_with_its_quotes()
    {
        await EncodeAnnaAsync("quoted");

        Assert.Equal(
            ["\"anna\""],
            (await broker.RunAsync("consume quoted --decode --value-contains '\"anna\"'")).Lines
        );
    }

    [Fact]
    public async Task The_header_of_a_schema_keeps_its_place()
    {
        await EncodeAnnaAsync("schema-header-place");

        Assert.Equal(
            ["__value_schema_id", "last"],
            broker.Read("schema-header-place")[0].Message.Headers.Select(h => h.Key)
        );
    }

    [Fact]
    public async Task An_export_that_names_its_message_of_Protobuf_is_produced()
    {
        await broker.CreateAsync("exported");

        await broker.RunAsync(
            "produce exported -i json",
            """{"offset": 0, "value": "\u0000\u0000\u0000\u0000\u0001\u0000\b\u0001", "value_message": "shop.Paid"}"""
        );

        Assert.Equal([0, 0, 0, 0, 1, 0, 8, 1], Assert.Single(broker.Read("exported")).Message.Value);
    }

    [Fact]
    public async Task A_proxy_that_loses_the_answer_does_not_say_that_nothing_is_written()
    {
        await broker.CreateAsync("unanswered");
        await using var proxy = await BrokerProxy.StartAsync(broker);
        // The limits and the subjects are asked for first.
        proxy.RequestsLeft = 2;

        (await proxy.TryAsync("produce unanswered", "a\n")).FailedWith("may have been made");
    }

    private static string At(int minute) => $"{Start.AddMinutes(minute):s}Z";

    private static IEnumerable<string?> ValuesOf(JsonElement page) =>
        page.GetProperty("records").EnumerateArray().Select(record => record.GetProperty("value").GetString());

    private async Task EncodeAnnaAsync(string topic)
    {
        await broker.CreateAsync(topic);
        using var http = new HttpClient();
        using var registered = await http.PostAsJsonAsync(
            $"{broker.RegistryUrl}/subjects/{topic}-value/versions",
            new { schema = "\"string\"" }
        );
        registered.EnsureSuccessStatusCode();
        await broker.RunAsync(
            $"produce {topic} -i json --encode --schema-in-header",
            """{"value": "anna", "headers": {"__value_schema_id": "old", "last": "1"}}"""
        );
    }

    private async Task WriteMinutesAsync(string topic, params int[] minutes)
    {
        await broker.CreateAsync(topic);
        foreach (var minute in minutes)
        {
            await broker.WriteAsync(topic, $"{minute}", time: Start.AddMinutes(minute).ToUnixTimeMilliseconds());
        }
    }

    private async Task<JsonElement> AskAsync(string path)
    {
        using var http = new HttpClient();
        var login = Convert.ToBase64String(Encoding.UTF8.GetBytes($"admin:{SharedBroker.Password}"));
        http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Basic", login);
        return JsonElement.Parse(await http.GetStringAsync($"{broker.Url}/api/v1/topics/{path}"));
    }
}
