using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace FlyMQ.TestKit.Telemetry;

/// <summary>A logger factory that keeps its lines.</summary>
internal sealed class LogLines : ILoggerFactory
{
    public ConcurrentQueue<(string Category, LogLevel Level, string Text)> All { get; } = [];

    /// <summary>If set, each line throws it.</summary>
    public Exception? Fault { get; set; }

    public ILogger CreateLogger(string categoryName) => new Logger(this, categoryName);

    public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

    public void Dispose() => throw new InvalidOperationException("The factory is the test's.");

    private sealed class Logger(LogLines lines, string category) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        ) =>
            lines.All.Enqueue(
                lines.Fault is { } fault ? throw fault : (category, logLevel, formatter(state, exception))
            );
    }
}
