using System.IO.Pipelines;
using System.Text;
using Confluent.Kafka;

namespace FlyMQ.Cli.Tests;

[Collection(nameof(SharedBroker))]
public sealed class ProduceTests(SharedBroker broker)
{
    [Fact]
    public async Task Lines_become_records_with_keys_and_headers()
    {
        await broker.CreateAsync("lines", 2);
        var run = await broker.RunAsync(
            "produce lines --key-separator : --header from=test -H n=1=1 --partition 1",
            "a:1:x\n:\nü:last"
        );
        Assert.Equal(["Wrote 3 records to lines."], run.Lines);
        await broker.RunAsync("produce lines --key same -p 0", "\n");
        await broker.RunAsync("produce lines --dry-run", "not written\n");
        Assert.Equal(
            ["0|same||", "1|a|1:x|from=test,n=1=1", "1|||from=test,n=1=1", "1|ü|last|from=test,n=1=1"],
            broker.Read("lines").Select(TextOf)
        );
    }

    [Fact]
    public async Task Many_batches_keep_their_order()
    {
        await broker.CreateAsync("many");
        string[] values = [.. Enumerable.Range(0, 12_000).Select(n => $"{n}")];
        await broker.RunAsync("produce many", string.Join('\n', values));
        Assert.Equal(values, broker.Values("many"));
        Assert.Equal(values, (await broker.RunAsync("consume many")).Lines);
    }

    [Fact]
    public async Task A_line_is_sent_before_the_input_ends()
    {
        await broker.CreateAsync("typed");
        var keyboard = new Pipe();
        var running = CliRun.OfAsync(broker.Arguments("produce typed"), keyboard.Reader.AsStream());
        await keyboard.Writer.WriteAsync("first\nsec"u8.ToArray());
        Assert.Equal(
            ["first"],
            (await broker.RunAsync("consume typed --follow --limit 1").WaitAsync(SharedBroker.Patience)).Lines
        );
        await keyboard.Writer.WriteAsync("ond\n"u8.ToArray());
        await keyboard.Writer.CompleteAsync();
        (await running).Succeeded();
        Assert.Equal(["first", "second"], broker.Values("typed"));
    }

    [Fact]
    public async Task A_file_is_one_record_or_many_lines()
    {
        await broker.CreateAsync("files");
        var path = Path.Combine(broker.Folder, "picture");
        await File.WriteAllBytesAsync(path, [0xFF, 0x00, 0x0A, 0xC3]);
        (await broker.TryAsync($"produce files '{path}' no-such-file")).FailedWith("There is no file no-such-file");
        await broker.RunAsync($"produce files '{path}' --input files");
        await broker.RunAsync($"produce files '{path}' - --raw", "A");
        Assert.Equal(
            ["FF000AC3", "FF00", "C3", "41"],
            broker.Read("files").Select(record => Convert.ToHexString(record.Message.Value!))
        );
    }

    [Fact]
    public async Task JSON_lines_are_written_up_to_a_bad_one_which_is_named()
    {
        await broker.CreateAsync("json");
        const string Input = """
            {"key": 7, "value": {"id": 7}, "headers": {"a": "b"}, "partition": 5}

            {"key": "gone", "value": null}
            {"id": 8}
            {"value": "never"}
            """;
        var run = (await broker.TryAsync("produce json --input json --repartition", "\uFEFF" + Input)).FailedWith(
            "Line 4 of standard input: It has no \"value\""
        );
        Assert.Contains("Wrote 2 records to json.", run.Error, StringComparison.Ordinal);
        Assert.Equal(["""0|7|{"id": 7}|a=b""", "0|gone|null|"], broker.Read("json").Select(TextOf));
    }

    [Fact]
    public async Task Records_that_the_broker_refuses_are_named()
    {
        await broker.RunAsync("topics create small --config max.message.bytes=1000");
        var incompressible = System.Security.Cryptography.RandomNumberGenerator.GetHexString(8000);
        (await broker.TryAsync("produce small", incompressible)).FailedWith("line 1 of standard input");
        (await broker.TryAsync("produce small --partition 3", "x")).FailedWith("line 1 of standard input");
        (await broker.TryAsync("produce small --key-separator =", "x")).FailedWith(
            "Line 1 of standard input: It has no \"=\""
        );
        (await broker.TryAsync("produce never-made", "x")).FailedWith("flymq-cli topics");
        Assert.Empty(broker.Read("small"));
    }

    [Fact]
    public async Task A_copy_through_JSON_has_the_same_bytes_times_and_partitions()
    {
        const int Seed = 58;
        var random = new Random(Seed);
        await Task.WhenAll(broker.CreateAsync("original", 3), broker.CreateAsync("copy", 3));
        var now = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        await Task.WhenAll(
            Enumerable
                .Range(0, 200)
                .Select(_ =>
                    broker.Producer.ProduceAsync(
                        new TopicPartition("original", random.Next(3)),
                        new()
                        {
                            Key = Bytes(),
                            Value = Bytes(),
                            Headers = new Headers { { "twice", Bytes() }, { "twice", Bytes() } },
                            Timestamp = new Timestamp(now - random.Next(100_000), TimestampType.CreateTime),
                        }
                    )
                )
        );

        var json = await broker.RunAsync("consume original --output json");
        (await broker.TryAsync("produce copy --input json", json.Bytes)).Succeeded();
        Assert.Equal(broker.Read("original").Select(Whole), broker.Read("copy").Select(Whole));

        byte[]? Bytes() =>
            random.Next(5) switch
            {
                0 => null,
                1 => [],
                2 => Encoding.UTF8.GetBytes("\uFEFF\"line\"\r\n\0\e[2J\u2028ü😀"),
                _ => [.. Enumerable.Range(0, random.Next(1, 40)).Select(_ => (byte)random.Next(256))],
            };

        static string Hex(byte[]? bytes) => bytes is null ? "null" : Convert.ToHexString(bytes);

        static string Whole(ConsumeResult<byte[]?, byte[]?> r) =>
            $"{r.Partition} {r.Offset} {r.Message.Timestamp.UnixTimestampMs} {Hex(r.Message.Key)} {Hex(r.Message.Value)} "
            + string.Join(',', r.Message.Headers.Select(header => $"{header.Key}={Hex(header.GetValueBytes())}"));
    }

    private static string TextOf(ConsumeResult<byte[]?, byte[]?> record)
    {
        var headers = record.Message.Headers.Select(header => $"{header.Key}={Text(header.GetValueBytes())}");
        return $"{record.Partition.Value}|{Text(record.Message.Key)}|{Text(record.Message.Value)}|{string.Join(',', headers)}";

        static string Text(byte[]? bytes) => bytes is null ? "null" : Encoding.UTF8.GetString(bytes);
    }
}
