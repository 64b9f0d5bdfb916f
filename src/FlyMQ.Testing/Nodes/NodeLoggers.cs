using FlyMQ.Broker.Logging;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Testing.Nodes;

/// <summary>Passes a node's log to the user's factory.</summary>
/// <param name="prefix">Begins each line. It tells the nodes of a cluster apart.</param>
/// <param name="threw">
/// Gets the exceptions of the user's logger. On one of the broker's threads they would end the whole process.
/// </param>
internal sealed class NodeLoggers(ILoggerFactory factory, LogLevels levels, string prefix, Action<Exception> threw)
    : ILoggerFactory
{
    public ILogger CreateLogger(string categoryName) =>
        new Logger(factory.CreateLogger(categoryName), levels.Of(categoryName), prefix, threw);

    public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

    public void Dispose()
    {
        // The factory is the user's.
    }

    private sealed class Logger(ILogger inner, CategoryLevel level, string prefix, Action<Exception> threw) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel)
        {
            try
            {
                return level.IsEnabled(logLevel) && inner.IsEnabled(logLevel);
            }
            catch (Exception error)
            {
                threw(error);
                return false;
            }
        }

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        )
        {
            try
            {
                if (level.IsEnabled(logLevel))
                {
                    inner.Log(logLevel, eventId, state, exception, (line, error) => prefix + formatter(line, error));
                }
            }
            catch (Exception error)
            {
                threw(error);
            }
        }
    }
}
