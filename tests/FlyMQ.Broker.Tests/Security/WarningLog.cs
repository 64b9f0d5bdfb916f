using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Broker.Tests.Security;

/// <summary>Keeps the broker's warnings, and passes every line on.</summary>
internal sealed class WarningLog(ILogger next) : ILoggerFactory, ILogger
{
    public ConcurrentQueue<string> Lines { get; } = [];

    public ILogger CreateLogger(string categoryName) => this;

    public void AddProvider(ILoggerProvider provider)
    {
    }

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Warning;

    public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        if (logLevel == LogLevel.Warning)
        {
            Lines.Enqueue(formatter(state, exception));
        }

        next.Log(logLevel, eventId, state, exception, formatter);
    }

    public void Dispose()
    {
    }
}
