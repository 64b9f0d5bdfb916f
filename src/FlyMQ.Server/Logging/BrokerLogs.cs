using System.Buffers;
using System.Collections.Concurrent;
using System.Threading.Channels;
using FlyMQ.Broker.Logging;
using FlyMQ.Hosting.Options;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Server.Logging;

/// <summary>
/// The process's log. Writing an entry puts it into a bounded queue and returns; a thread of its own writes to the stream. While the stream
/// takes nothing (a full pipe, a slow terminal) entries are dropped and counted, never waited for: no request waits for a log line.
/// </summary>
internal sealed class BrokerLogs : ILoggerFactory
{
    /// <summary>Entries that may wait to be written.</summary>
    public const int QueueLength = 4096;

    /// <summary>Names in a message may be a client's, and have up to 32,767 characters.</summary>
    private const int LongestText = 2000;

    private const int WriteAtBytes = 64 * 1024;

    private readonly ConcurrentDictionary<string, ILogger> _loggers = new(StringComparer.Ordinal);

    // The only continuation wakes the log's own thread. It must not wait for the thread pool, because the log has to tell when that is starved.
    private readonly Channel<LogEntry> _queue = Channel.CreateBounded<LogEntry>(
        new BoundedChannelOptions(QueueLength) { SingleReader = true, AllowSynchronousContinuations = true, FullMode = BoundedChannelFullMode.Wait });

    private readonly Stream _output;
    private readonly LogFormatter _formatter;
    private readonly TimeProvider _time;
    private readonly Thread _writer;
    private long _dropped;

    public BrokerLogs(Stream output, LoggingOptions options, bool terminal, TimeProvider time)
    {
        _output = output;
        _formatter = options.Format == LogFormat.Json ? new JsonLogFormatter() : new TextLogFormatter(terminal);
        Levels = new LogLevels(options.Level);
        _time = time;
        _writer = new Thread(WriteAll) { Name = "log", IsBackground = true };
        _writer.Start();
    }

    /// <summary>The level of each category, which can be changed at any time.</summary>
    public LogLevels Levels { get; }

    /// <summary>The longest time that <see cref="Dispose"/> waits for the stream.</summary>
    public TimeSpan LastWords { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>Called when the heap had no room for an entry, on the thread that logs or writes it. It must not need memory.</summary>
    public Action? HeapIsFull { get; init; }

    /// <summary>Entries that were dropped because the stream took nothing, or the heap was full.</summary>
    public long Dropped => Interlocked.Read(ref _dropped);

    public ILogger CreateLogger(string categoryName) => _loggers.GetOrAdd(categoryName, static (name, logs) => new CategoryLogger(logs, logs.Levels.Of(name)), this);

    /// <summary>There is one way out: the stream.</summary>
    public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException("The broker's log has no further providers.");

    /// <summary>Writes what is queued, for <see cref="LastWords"/> at most.</summary>
    public void Dispose()
    {
        if (_queue.Writer.TryComplete())
        {
            _writer.Join(LastWords);
        }
    }

    private void Add(in LogEntry entry)
    {
        if (!_queue.Writer.TryWrite(entry))
        {
            Interlocked.Increment(ref _dropped);
        }
    }

    private void WriteAll()
    {
        var (buffer, repeated) = (new ArrayBufferWriter<byte>(WriteAtBytes), new RepeatedLines());
        var (told, lines) = (0L, 0);
        while (true)
        {
            try
            {
                WriteUntilEnd(buffer, repeated, ref told, ref lines);
                return;
            }
            catch (OutOfMemoryException)
            {
                // An unhandled exception would need memory for its report. The buffer may end in half a line.
                HeapIsFull?.Invoke();
                Interlocked.Add(ref _dropped, lines);
                buffer.ResetWrittenCount();
                lines = 0;
            }
        }
    }

    /// <param name="told">The dropped lines that the log has reported.</param>
    /// <param name="lines">The entries that have left the queue, and are not written yet.</param>
    private void WriteUntilEnd(ArrayBufferWriter<byte> buffer, RepeatedLines repeated, ref long told, ref int lines)
    {
        while (_queue.Reader.WaitToReadAsync().AsTask().GetAwaiter().GetResult())
        {
            while (_queue.Reader.TryRead(out var entry))
            {
                if (!repeated.Admits(entry, out var leftOut))
                {
                    continue;
                }

                lines++;
                if (leftOut > 0)
                {
                    _formatter.Write(LeftOut(entry, leftOut), buffer);
                }

                _formatter.Write(entry, buffer);
                if (buffer.WrittenCount >= WriteAtBytes)
                {
                    TryFlush(buffer, ref lines);
                }
            }

            var dropped = Dropped;
            if (dropped > told)
            {
                var entry = new LogEntry(
                    _time.GetUtcNow(), LogLevel.Warning, nameof(BrokerLogs), new EventId(7090, "LinesDropped"),
                    $"{dropped - told} log lines were dropped: the log could not be written fast enough, or there was no memory for them", [new("dropped", dropped - told)], null);
                _formatter.Write(entry, buffer);
            }

            if (TryFlush(buffer, ref lines))
            {
                told = dropped;
            }
        }
    }

    private static LogEntry LeftOut(in LogEntry next, long count) => new(
        next.Time, LogLevel.Warning, next.Category, new EventId(7091, "LinesLeftOut"), $"{count} lines like the next one were left out: there were too many of them", [new("left_out", count)], null);

    private static string Short(string text) => text.Length <= LongestText ? text : $"{text[..LongestText]}…";

    /// <summary>Writes the buffer. Its lines are dropped when they cannot be written: the log may be a file on a disk that is full, and has room again later.</summary>
    private bool TryFlush(ArrayBufferWriter<byte> buffer, ref int lines)
    {
        var isWritten = false;
        try
        {
            _output.Write(buffer.WrittenSpan);
            _output.Flush();
            isWritten = true;
        }
        // A descriptor that is closed, or open only for reading, counts as denied access.
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            Interlocked.Add(ref _dropped, lines);
        }

        buffer.ResetWrittenCount();
        lines = 0;
        return isWritten;
    }

    private sealed class CategoryLogger(BrokerLogs logs, CategoryLevel category) : ILogger
    {
        private const string Template = "{OriginalFormat}";

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => category.IsEnabled(logLevel);

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (!IsEnabled(logLevel))
            {
                return;
            }

            try
            {
                var fields = logs._formatter is JsonLogFormatter && state is IReadOnlyList<KeyValuePair<string, object?>> pairs
                    ? pairs.Where(p => p.Key != Template).Select(p => p.Value is string text ? new(p.Key, Short(text)) : p).ToArray()
                    : [];
                logs.Add(new LogEntry(logs._time.GetUtcNow(), logLevel, category.Name, eventId, Short(formatter(state, exception)), fields, TextOf(exception)));
            }
            catch (OutOfMemoryException)
            {
                // The caller may be handling a full heap. Another exception would interrupt its cleanup.
                Interlocked.Increment(ref logs._dropped);
                logs.HeapIsFull?.Invoke();
            }
        }

        private string? TextOf(Exception? exception)
        {
            try
            {
                return exception?.ToString();
            }
            catch (OutOfMemoryException)
            {
                logs.HeapIsFull?.Invoke();
                return "There was no memory for the stack trace.";
            }
        }
    }
}
