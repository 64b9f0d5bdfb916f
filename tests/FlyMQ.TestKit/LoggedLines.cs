using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace FlyMQ.TestKit;

/// <summary>A log that keeps its lines from a level on: by default warnings and errors.</summary>
internal sealed class LoggedLines(LogLevel lowest = LogLevel.Warning) : ConcurrentQueue<string>, ILogger
{
    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => logLevel >= lowest;

    public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) => Enqueue(formatter(state, exception));
}
