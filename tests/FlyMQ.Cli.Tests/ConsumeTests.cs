using System.Text;
using Confluent.Kafka;

namespace FlyMQ.Cli.Tests;

[Collection(nameof(SharedBroker))]
public sealed class ConsumeTests(SharedBroker broker)
{
    [Fact]
    public async Task Records_are_chosen_by_key_value_header_time_and_offset()
    {
        await broker.CreateAsync("searched", 2);
        var now = DateTimeOffset.UtcNow;
        await Task.WhenAll(
            broker.WriteAsync("searched", "a", "anna", time: Ago(4)),
            broker.WriteAsync(
                "searched",
                "b & c",
                "hanna",
                time: Ago(3),
                headers: new Headers { { "trace", "x1"u8.ToArray() } }
            ),
            broker.WriteAsync(
                "searched",
                "d",
                "ben",
                time: Ago(2),
                headers: new Headers { { "trace", "y2"u8.ToArray() } }
            ),
            broker.WriteAsync("searched", "e", "anna", partition: 1, time: Ago(1))
        );

        foreach (
            var (options, values) in new[]
            {
                ("", "a|b & c|d|e"),
                ("--key anna", "a|e"),
                ("--key-contains nna --limit 2", "a|b & c"),
                ("--value-contains ' & '", "b & c"),
                ("--header trace", "b & c|d"),
                ("--header trace=y", "d"),
                ("--partition 0 --from 1 --until 2", "b & c"),
                ("--from -1", "d|e"),
                ("--from 150m", "d|e"),
                ($"--until {now.AddMinutes(-150).ToOffset(TimeSpan.FromHours(2)):O}", "a|b & c"),
                ("--newest-first -n 3", "e|d|b & c"),
                ("--from latest", ""),
            }
        )
        {
            Assert.Equal(
                (options, values),
                (options, string.Join('|', (await broker.RunAsync($"consume searched {options}")).Lines))
            );
        }

        long Ago(int hours) => now.AddHours(-hours).ToUnixTimeMilliseconds();
    }

    [Fact]
    public async Task A_follower_shows_new_records_until_it_is_stopped()
    {
        await broker.CreateAsync("followed", 1, "old");
        using var stop = new CancellationTokenSource();
        var output = new WatchedOutput();
        var running = CliRun.OfAsync(
            broker.Arguments("consume followed --follow -o csv"),
            Stream.Null,
            output: output,
            cancellation: stop.Token
        );
        await output.AwaitAsync("old", running);
        await broker.WriteAsync("followed", "new");
        await output.AwaitAsync("new", running);
        await stop.CancelAsync();
        Assert.Equal(["value", "old", "new"], (await running).Succeeded().Lines.Select(line => line.Split(',')[5]));
    }

    [Fact]
    public async Task A_follower_ends_quietly_when_its_reader_does()
    {
        await broker.CreateAsync("headed", 1, "one");
        var run = await CliRun
            .OfAsync(broker.Arguments("consume headed -f"), Stream.Null, output: new WatchedOutput { IsClosed = true })
            .WaitAsync(SharedBroker.Patience);
        Assert.Equal((0, ""), (run.Code, run.Error));
    }

    [Fact]
    public async Task Escapes_and_markup_stay_text_on_a_terminal_and_stay_bytes_in_a_pipe()
    {
        const string Hostile = "\e]0;title\a[red]x[/]\u009B2J\u202E\r";
        await broker.CreateAsync("hostile");
        await broker.WriteAsync("hostile", Hostile, key: "=1+1");
        foreach (var format in new[] { "value", "table", "json", "csv" })
        {
            var shown = (await broker.RunAsync($"consume hostile -o {format}", atTerminal: true)).Output;
            Assert.Contains(@"\u001B]0;title\u0007[red]x[/]\u009B2J\u202E\r", shown, StringComparison.Ordinal);
        }

        Assert.Equal(Encoding.UTF8.GetBytes(Hostile + "\n"), (await broker.RunAsync("consume hostile")).Bytes);
        Assert.Equal(
            Hostile,
            (await broker.RunAsync("consume hostile -o json", atTerminal: true)).Json.GetProperty("value").GetString()
        );
        Assert.Contains(",'=1+1,", (await broker.RunAsync("consume hostile -o csv")).Output, StringComparison.Ordinal);
    }
}
