using System.Text;
using System.Text.Json;
using FlyMQ.Hosting.Options;
using FlyMQ.Server.Logging;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Server.Tests.Logging;

public sealed partial class BrokerLogsTests
{
    [Fact]
    public void A_line_has_time_level_place_and_message()
    {
        var text = Write(new LoggingOptions(), logger => TopicGone(logger, "orders", 3), terminal: false);
        Assert.Equal("2026-01-02T03:04:05.006Z warn  Journal: orders lost 3 records\n", text);
    }

    /// <summary>A caller logs a full heap in its catch block. A second exception there ended the process.</summary>
    [Fact]
    public void A_line_goes_without_its_stack_trace_or_is_dropped_when_there_is_no_memory_for_it()
    {
        var text = Write(
            new LoggingOptions(),
            logger =>
            {
                logger.Log(LogLevel.Error, default, 0, null, static (_, _) => throw new InsufficientMemoryException());
                logger.Log(LogLevel.Error, default, 0, new Unprintable(), static (_, _) => "the load failed");
            },
            terminal: false);

        Assert.Contains("Journal: the load failed", text, StringComparison.Ordinal);
        Assert.Contains("no memory for the stack trace", text, StringComparison.Ordinal);
        Assert.Contains("1 log lines were dropped", text, StringComparison.Ordinal);
    }

    [Fact]
    public void A_full_heap_is_reported_when_the_log_finds_no_memory_and_not_when_only_its_caller_did()
    {
        var reports = 0;
        using var logs = new BrokerLogs(Stream.Null, new LoggingOptions(), terminal: false, TimeProvider.System) { HeapIsFull = () => reports++ };
        var logger = logs.CreateLogger("Network");

        Broke(logger, new InsufficientMemoryException());
        Assert.Equal(0, reports);
        logger.Log(LogLevel.Error, default, 0, null, static (_, _) => throw new InsufficientMemoryException());
        Assert.Equal(1, reports);
        logger.Log(LogLevel.Error, default, 0, new Unprintable(), static (_, _) => "the load failed");
        Assert.Equal(2, reports);
    }

    [Fact]
    public void On_a_terminal_the_level_has_a_colour_and_elsewhere_nothing_has()
    {
        Assert.Contains("\u001b[33mwarn \u001b[0m", Write(new LoggingOptions(), logger => TopicGone(logger, "orders", 3), terminal: true), StringComparison.Ordinal);
        Assert.DoesNotContain('\u001b', Write(new LoggingOptions(), logger => TopicGone(logger, "orders", 3), terminal: false));
    }

    [Fact]
    public void A_name_cannot_forge_a_line_or_steer_a_terminal()
    {
        var text = Write(new LoggingOptions(), logger => TopicGone(logger, "x\n2026 crit \u001b[2J", 1), terminal: false);
        Assert.Equal(1, text.Count(c => c == '\n'));
        Assert.Contains("x\\x0a2026 crit \\x1b[2J lost 1", text, StringComparison.Ordinal);
    }

    [Fact]
    public void Json_lines_carry_the_events_fields_with_their_types()
    {
        var line = Write(new LoggingOptions { Format = LogFormat.Json }, logger => TopicGone(logger, "or\"ders\n", 3), terminal: true);
        Assert.EndsWith("}\n", line, StringComparison.Ordinal);
        Assert.Equal(1, line.Count(c => c == '\n'));
        var json = JsonDocument.Parse(line).RootElement;
        Assert.Equal("2026-01-02T03:04:05.006Z", json.GetProperty("time").GetString());
        Assert.Equal("warning", json.GetProperty("level").GetString());
        Assert.Equal("FlyMQ.Storage.Journal", json.GetProperty("category").GetString());
        Assert.Equal(1, json.GetProperty("event_id").GetInt32());
        Assert.Equal("TopicGone", json.GetProperty("event").GetString());
        Assert.Equal("or\"ders\n lost 3 records", json.GetProperty("message").GetString());
        Assert.Equal("or\"ders\n", json.GetProperty("fields").GetProperty("Topic").GetString());
        Assert.Equal(3, json.GetProperty("fields").GetProperty("Records").GetInt32());
    }

    [Fact]
    public void An_error_is_shown_with_its_stack()
    {
        void Log(ILogger logger) => Broke(logger, new InvalidOperationException("first\nsecond"));
        Assert.Contains("\n    System.InvalidOperationException: first\n    second\n", Write(new LoggingOptions(), Log, terminal: false), StringComparison.Ordinal);
        var json = JsonDocument.Parse(Write(new LoggingOptions { Format = LogFormat.Json }, Log, terminal: false)).RootElement;
        Assert.StartsWith("System.InvalidOperationException: first\nsecond", json.GetProperty("error").GetString(), StringComparison.Ordinal);
    }

    [Fact]
    public void Lines_below_the_level_are_not_written_and_the_frameworks_only_from_warning_up()
    {
        Assert.Equal("", Write(new LoggingOptions { Level = LogLevel.Error }, logger => TopicGone(logger, "t", 1), terminal: false));
        using var logs = new BrokerLogs(new MemoryStream(), new LoggingOptions(), terminal: false, TimeProvider.System);
        Assert.False(logs.CreateLogger("Microsoft.AspNetCore.Server.Kestrel").IsEnabled(LogLevel.Information));
        Assert.True(logs.CreateLogger("Microsoft.AspNetCore.Server.Kestrel").IsEnabled(LogLevel.Warning));
        Assert.True(logs.CreateLogger("FlyMQ.Server").IsEnabled(LogLevel.Information));
        Assert.False(logs.CreateLogger("FlyMQ.Server").IsEnabled(LogLevel.Debug));
    }

    [Fact]
    public async Task While_the_stream_takes_nothing_lines_are_dropped_and_counted_and_nobody_waits()
    {
        const int lines = BrokerLogs.QueueLength * 2;
        using var stream = new GatedStream();
        using var logs = new BrokerLogs(stream, new LoggingOptions(), terminal: false, TimeProvider.System);
        var logger = logs.CreateLogger("Flood");
        TopicGone(logger, "first", 0);
        await stream.Waiting.WaitAsync(TimeSpan.FromSeconds(30));

        for (var i = 0; i < lines; i++)
        {
            // Each of another kind, for those of one kind are bounded.
            logger.Log(LogLevel.Warning, new EventId(i), "t", null, static (text, _) => text);
        }

        // The writer holds what it had taken; the queue holds its length; the rest is gone.
        Assert.Equal(lines - BrokerLogs.QueueLength, logs.Dropped);
        stream.Open();
        logs.Dispose();
        var text = stream.Text;
        Assert.Equal(1 + BrokerLogs.QueueLength + 1, text.Count(c => c == '\n'));
        Assert.Contains($"BrokerLogs: {lines - BrokerLogs.QueueLength} log lines were dropped", text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(typeof(IOException))]
    [InlineData(typeof(UnauthorizedAccessException))]
    [InlineData(typeof(InsufficientMemoryException))]
    public async Task The_log_goes_on_after_its_disk_or_the_heap_was_full_and_counts_what_it_lacks(Type failure)
    {
        using var stream = new FullOnceStream((Exception)Activator.CreateInstance(failure)!);
        using (var logs = new BrokerLogs(stream, new LoggingOptions(), terminal: false, TimeProvider.System))
        {
            var logger = logs.CreateLogger("Disk");
            TopicGone(logger, "unwritten", 1);
            await stream.Refused.Task.WaitAsync(TimeSpan.FromSeconds(30), TestContext.Current.CancellationToken);
            TopicGone(logger, "written", 1);
        }

        var text = Encoding.UTF8.GetString(stream.ToArray());
        Assert.DoesNotContain("unwritten", text, StringComparison.Ordinal);
        Assert.Contains("Disk: written lost 1 records", text, StringComparison.Ordinal);
        Assert.Contains("BrokerLogs: 1 log lines were dropped", text, StringComparison.Ordinal);
    }

    [Fact]
    public void Lines_that_clients_cause_without_end_are_left_out_and_counted()
    {
        var time = new FixedTime();
        void Flood(ILogger logger)
        {
            for (var i = 0; i < 3000; i++)
            {
                TopicGone(logger, "flood", i);
            }

            Broke(logger, new InvalidOperationException());
            time.Later += TimeSpan.FromSeconds(1);
            TopicGone(logger, new string('x', 30_000), 1);
        }

        var lines = Write(new LoggingOptions(), Flood, terminal: false, time).Split('\n');
        Assert.Equal(RepeatedLines.Burst, lines.Count(line => line.Contains("flood lost", StringComparison.Ordinal)));
        Assert.Single(lines, line => line.EndsWith("It broke", StringComparison.Ordinal));
        Assert.EndsWith("Journal: 2000 lines like the next one were left out: there were too many of them", lines[^3], StringComparison.Ordinal);
        Assert.InRange(lines[^2].Length, 2000, 2100);
    }

    private static string Write(LoggingOptions options, Action<ILogger> log, bool terminal, TimeProvider? time = null)
    {
        using var stream = new MemoryStream();
        using (var logs = new BrokerLogs(stream, options, terminal, time ?? new FixedTime()))
        {
            log(logs.CreateLogger("FlyMQ.Storage.Journal"));
        }

        return Encoding.UTF8.GetString(stream.ToArray());
    }

    [LoggerMessage(1, LogLevel.Warning, "{Topic} lost {Records} records")]
    private static partial void TopicGone(ILogger logger, string topic, int records);

    [LoggerMessage(2, LogLevel.Error, "It broke")]
    private static partial void Broke(ILogger logger, Exception error);

    private sealed class FixedTime : TimeProvider
    {
        public TimeSpan Later { get; set; }

        public override DateTimeOffset GetUtcNow() => new DateTimeOffset(2026, 1, 2, 3, 4, 5, 6, TimeSpan.Zero) + Later;
    }

    private sealed class FullOnceStream(Exception error) : MemoryStream
    {
        public TaskCompletionSource Refused { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public override void Write(ReadOnlySpan<byte> buffer)
        {
            if (Refused.TrySetResult())
            {
                throw error;
            }

            base.Write(buffer);
        }
    }

    private sealed class GatedStream : MemoryStream
    {
        private readonly ManualResetEventSlim _open = new();
        // The test must not go on on the thread that it holds up.
        private readonly TaskCompletionSource _waiting = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task Waiting => _waiting.Task;

        public string Text => Encoding.UTF8.GetString(ToArray());

        public void Open() => _open.Set();

        public override void Write(ReadOnlySpan<byte> buffer)
        {
            _waiting.TrySetResult();
            _open.Wait();
            base.Write(buffer);
        }

        protected override void Dispose(bool disposing)
        {
            _open.Set();
            base.Dispose(disposing);
        }
    }

    private sealed class Unprintable : Exception
    {
        public override string ToString() => throw new InsufficientMemoryException();
    }
}
