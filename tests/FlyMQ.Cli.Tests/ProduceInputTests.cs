using System.Security.Cryptography;
using System.Text;
using Confluent.Kafka;

namespace FlyMQ.Cli.Tests;

/// <summary>The input of <c>produce</c> as editors and other programs write it.</summary>
[Collection(nameof(SharedBroker))]
public sealed class ProduceInputTests(SharedBroker broker)
{
    private const string Lines = "anna:first\r\nben:für\r\nanna:third\r\n";
    private const string Records = "anna=first|ben=für|anna=third";

    [Theory]
    [InlineData("utf-8", true, Lines)]
    [InlineData("utf-16", true, Lines)]
    [InlineData("utf-16BE", true, Lines)]
    [InlineData("utf-32", true, Lines)]
    [InlineData("utf-8", false, "anna:first\rben:für\ranna:third\r")]
    [InlineData("utf-8", true, "anna:first\r\n\r\nben:für\nanna:third\n \n\n")]
    public async Task Lines_are_read_as_text(string encoding, bool hasMark, string text)
    {
        var written = Encoding.GetEncoding(encoding);
        byte[] input = [.. hasMark ? written.Preamble : [], .. written.GetBytes(text)];
        Assert.Equal(Records, await StoredAsync("--key-separator :", input));
    }

    [Theory]
    [InlineData("", "a\nb\nK\u00F6ln\n", "is not UTF-8 in line 3", "a|b")]
    [InlineData("-i csv", "value\na\nK\u00F6ln\n", "is not UTF-8 in line 3", "a")]
    [InlineData("-i json", "{\"value\": 1}\n{\"value\": \"\u00C3", "is not UTF-8 in line 2", "1")]
    [InlineData("", "a\0\n\0b\0\n\0", "UTF-16 without a byte order mark", "")]
    [InlineData("", "\u00FF\u00FEa\0\n\0\0\u00D8\n\0", "is damaged in line 2", "a")]
    [InlineData("", "a\n\u00EF\u00BB\u00BFb\n", "has a byte order mark in line 2", "a")]
    [InlineData("-i csv", "value\na\n\"b\nc\n", "Line 3 of standard input: A cell has no closing quote", "a")]
    [InlineData("-i csv", "value\n\"a\nb\"\n5\" disk\n", "Line 4 of standard input: A cell with a quote", "a\nb")]
    public async Task What_cannot_be_read_ends_the_input_at_its_line(
        string options,
        string bytes,
        string cause,
        string before
    )
    {
        var topic = await NewTopicAsync();
        (await broker.TryAsync($"produce {topic} {options}", Encoding.Latin1.GetBytes(bytes))).FailedWith(cause);
        Assert.Equal(before, string.Join('|', broker.Values(topic)));
    }

    [Theory]
    [InlineData("20270107", 1_799_280_000_000)]
    [InlineData("20270107000001", 1_799_280_001_000)]
    [InlineData("1799280000001.0", 1_799_280_000_001)]
    [InlineData("2027-01-07 01:00+01:00", 1_799_280_000_000)]
    public async Task A_time_is_read_where_it_has_one_meaning(string time, long ms)
    {
        var topic = await NewTopicAsync(
            "--config retention.ms=-1 --config message.timestamp.after.max.ms=9223372036854775807"
        );
        await broker.RunAsync($"produce {topic} -i csv", $"time,value\n{time},a\n");
        await broker.RunAsync($"produce {topic} -i csv", $"offset,time,value\n0,{time},a\n");
        await broker.RunAsync($"produce {topic} -i json", $$"""{"timestamp": "{{time}}", "value": "a"}""");
        Assert.Equal([ms, ms, ms], broker.Read(topic).Select(record => record.Message.Timestamp.UnixTimestampMs));
    }

    [Fact]
    public async Task A_bare_date_in_JSON_is_no_time_of_1970()
    {
        var topic = await NewTopicAsync("--config retention.ms=-1");
        await broker.RunAsync($"produce {topic} -i json", """{"timestamp": 20260107, "value": "a"}""");
        Assert.Equal(1_767_744_000_000, Assert.Single(broker.Read(topic)).Message.Timestamp.UnixTimestampMs);
    }

    [Theory]
    [InlineData("0")]
    [InlineData("2027")]
    [InlineData("2027.01")]
    [InlineData("46394")]
    [InlineData("270107")]
    [InlineData("13012027")]
    [InlineData("202701071200")]
    [InlineData("1.79928E+12")]
    [InlineData("1799280000.5")]
    [InlineData("1799280000000000")]
    public void Any_other_number_is_no_time(string number) =>
        Assert.Throws<FormatException>(() => Cli.Records.RecordFields.TimestampOf(number));

    [Fact]
    public async Task Blank_lines_are_records_unless_they_end_the_input() =>
        Assert.Equal("null=a|null=|null= |null=b", await StoredAsync("", "a\r\n\r\n \r\nb\r\n\r\n \r\n"u8.ToArray()));

    [Fact]
    public async Task Raw_lines_keep_every_byte() =>
        Assert.Equal("null=\uFEFFa\r|null=\r|null=", await StoredAsync("--raw", "\uFEFFa\r\n\r\n\n"u8.ToArray()));

    [Theory]
    [InlineData("json", "[\r\n  {\"key\": \"a\", \"value\": \"}\\\"\"},\r\n  {\"value\": 2}\r\n]\r\n", "a=}\"|null=2")]
    [InlineData(
        "json",
        "{\n  \"key\": \"a\",\n  \"value\": {\n    \"b c\": [1, 2.50]\n  }\n}\n",
        "a={\"b c\":[1,2.50]}"
    )]
    [InlineData("json", "// note\n[{\"value\": 1},][]{\"value\": 2, \"partition\": \"0\"}", "null=1|null=2")]
    [InlineData("csv", "value;key\r\n\"a;\"\"b\"\"\nc\";k\r\n\r\n;\"k\"\r\n", "k=a;\"b\"\nc|k=")]
    [InlineData("csv", "sep=,\nKey, Value, \nk, \"a, b\", \n", "k=a, b")]
    [InlineData(
        "csv",
        "key,value\na,'+49 30'\nb,'-' is none\nc,n=1;'@home'\n",
        "a='+49 30'|b='-' is none|c=n=1;'@home'"
    )]
    [InlineData("csv", "offset,key,value\n0,a,'=1\n", "a==1")]
    [InlineData("csv", "key, value\r k,  a \r", " k= a ")]
    [InlineData("csv", "value\na;b|c\nd;e|f\n", "null=a;b|c|null=d;e|f")]
    [InlineData("csv", "key\tvalue\n\t a,b\n", "null= a,b")]
    [InlineData("csv --all-rows", "key,value\na,1\nTotal,1\n", "a=1|Total=1")]
    [InlineData("csv", "key,value\ntotal,1\na,Total\n", "total=1|a=Total")]
    [InlineData("csv", "offset,key,value\n0,Total,1\n", "Total=1")]
    public async Task Records_are_read_in_any_layout(string format, string text, string records) =>
        Assert.Equal(records, await StoredAsync($"-i {format}", [0xFF, 0xFE, .. Encoding.Unicode.GetBytes(text)]));

    [Theory]
    [InlineData("-i json", "[\n{\"value\": 1},\n{\"value\":\n", "Line 3 of standard input: The input ends within")]
    [InlineData("-i json", "[{\"value\": 1}", "ends within an array")]
    [InlineData("-i json", "\n\n[1, 2]", "Line 3 of standard input: A record begins with {")]
    [InlineData("-i json", "{\"value\": 1, \"timestamp\": 1767225600}", "looks like seconds")]
    [InlineData("-i csv", "name,price\na,1\n", "no column \"name\"")]
    [InlineData("-i csv", "Sales report\nkey,value\n", "Delete other columns, and any title above them")]
    [InlineData("-i csv", "key,value\na,1\nTotal,1\n", "Line 3 of standard input: It has \"Total\"")]
    [InlineData("-i csv", "value;key\n1;a\n1;Grand Total:\n", "if it is a record, add --all-rows")]
    [InlineData("--all-rows", "a", "--all-rows needs --input csv")]
    [InlineData("-i xml", "a", "Must be one of: 'lines', 'json', 'csv', 'files'")]
    [InlineData(".", "", ". is a folder")]
    [InlineData("--repartition", "a", "--repartition needs --input json or csv")]
    [InlineData("-i json --repartition -p 0", "{\"value\": 1}", "--repartition does not go with --partition")]
    public async Task A_mistake_is_named(string options, string input, string message) =>
        (await broker.TryAsync($"produce {await NewTopicAsync()} {options}", input)).FailedWith(message);

    [Theory]
    [InlineData("cleanup.policy=compact", "{\"value\": 2}", "without a key")]
    [InlineData("retention.ms=1d", "{\"key\": 2, \"value\": 2, \"timestamp\": 9999999999999}", "timestamp")]
    public async Task A_dry_run_refuses_what_the_real_run_refuses(string config, string record, string reason)
    {
        var topic = await NewTopicAsync($"--config {config}");
        foreach (var flag in new[] { "--dry-run", "" })
        {
            var (line, input) = ($"produce {topic} -i json {flag}", $"{{\"key\": 1, \"value\": 1}}\n{record}\n");
            (await broker.TryAsync(line, input)).FailedWith(reason).FailedWith("line 2 of standard input");
        }

        Assert.Empty(broker.Read(topic));
    }

    [Fact]
    public async Task A_dry_run_refuses_the_brokers_own_topics()
    {
        await broker.RunAsync($"groups reset makes-offsets --topic {await NewTopicAsync()} --to earliest --yes");
        (await broker.TryAsync("produce __consumer_offsets --key k --dry-run", "x")).FailedWith("the broker's own");
    }

    [Theory]
    [InlineData("json")]
    [InlineData("csv")]
    public async Task What_consume_writes_is_read_again(string format)
    {
        var (original, copy) = (await NewTopicAsync(), await NewTopicAsync());
        string?[] texts =
        [
            null,
            "",
            "=1+1",
            "'=1",
            "a;-b\r\n\"c\",\t@d",
            "\uFEFF\0\e\u202E😀",
            " ",
            "\uFFFF",
            "a\n\uFEFF",
        ];
        foreach (var (i, text) in texts.Index())
        {
            var bytes = text is null ? null : Encoding.UTF8.GetBytes(text);
            await broker.Producer.ProduceAsync(
                original,
                new()
                {
                    Key = bytes,
                    Value = bytes,
                    Headers = new Headers { { "h;=", bytes }, { "binary", [0xFF] } },
                    Timestamp = new Timestamp(1_767_225_600 + i, TimestampType.CreateTime),
                }
            );
        }

        var written = await broker.RunAsync($"consume {original} -o {format}");
        (await broker.TryAsync($"produce {copy} -i {format}", written.Bytes)).Succeeded();
        Assert.Equal(
            (await broker.RunAsync($"consume {original} -o json")).Lines,
            (await broker.RunAsync($"consume {copy} -o json")).Lines
        );
    }

    [Fact]
    public async Task A_record_that_fits_only_compressed_is_copied()
    {
        var (original, copy) = (await NewTopicAsync(), await NewTopicAsync());
        // As JSON each of these bytes takes six.
        var value = new byte[3 << 20];
        (await broker.TryAsync($"produce {original} -i files", value)).Succeeded();
        var json = await broker.RunAsync($"consume {original} -o json");
        (await broker.TryAsync($"produce {copy} -i json", json.Bytes)).Succeeded();
        Assert.True(value.AsSpan().SequenceEqual(Assert.Single(broker.Read(copy)).Message.Value));
    }

    [Fact]
    [Trait("long", "cli")]
    public async Task A_record_of_the_topics_largest_size_is_copied()
    {
        const string Large = "--config max.message.bytes=21MiB";
        var (original, copy) = (await NewTopicAsync(Large), await NewTopicAsync(Large));
        var value = RandomNumberGenerator.GetBytes(20 << 20);
        (await broker.TryAsync($"produce {original} -i files", value)).Succeeded();
        var json = await broker.RunAsync($"consume {original} -o json");
        (await broker.TryAsync($"produce {copy} -i json", json.Bytes)).Succeeded();
        Assert.True(value.AsSpan().SequenceEqual(Assert.Single(broker.Read(copy)).Message.Value));
    }

    [Theory]
    [InlineData("lines", "")]
    [InlineData("files", "")]
    [InlineData("json", "{\"value\": \"")]
    [InlineData("csv", "value\n\"")]
    public async Task An_endless_record_is_refused_at_the_topics_limit(string format, string beginning)
    {
        var input = new EndlessInput(Encoding.UTF8.GetBytes(beginning));
        var run = await CliRun.OfAsync(broker.Arguments($"produce {await NewTopicAsync()} -i {format}"), input);
        run.FailedWith("the topic takes");
        Assert.InRange(input.Given, 64 << 20, 100 << 20);
    }

    private async Task<string> NewTopicAsync(string options = "")
    {
        var topic = $"input-{Guid.NewGuid():N}";
        await broker.RunAsync($"topics create {topic} --partitions 1 {options}");
        return topic;
    }

    private async Task<string> StoredAsync(string options, byte[] input)
    {
        var topic = await NewTopicAsync();
        (await broker.TryAsync($"produce {topic} {options}", input)).Succeeded();
        return string.Join('|', broker.Read(topic).Select(r => $"{Text(r.Message.Key)}={Text(r.Message.Value)}"));

        static string Text(byte[]? bytes) => bytes is null ? "null" : Encoding.UTF8.GetString(bytes);
    }

    private sealed class EndlessInput(byte[] beginning) : MemoryStream(beginning)
    {
        public long Given { get; private set; }

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellation = default)
        {
            buffer.Span.Fill((byte)'x');
            var count = Read(buffer.Span) is > 0 and var some ? some : buffer.Length;
            Given += count;
            return new(count);
        }
    }
}
