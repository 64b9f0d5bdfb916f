using Microsoft.Extensions.Logging;

namespace FlyMQ.Cluster.Tests.Model;

/// <summary>Puts a node's warnings and errors into the story.</summary>
internal sealed class StoryLog(World world, int node) : ILogger
{
    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Warning;

    public void Log<TState>(
        LogLevel logLevel,
        EventId eventId,
        TState state,
        Exception? exception,
        Func<TState, Exception?, string> formatter
    ) => world.Tell($"Node {node} logs: {formatter(state, exception)} {exception?.Message}");
}
