using Microsoft.Extensions.Logging;

namespace FlyMQ.Metadata.Tests.Raft;

/// <summary>Keeps what one node logs.</summary>
internal sealed class NodeLog : ILoggerFactory
{
    public LoggedLines Lines { get; } = new(LogLevel.Information);

    public bool Has(string text) => Lines.Any(line => line.Contains(text, StringComparison.Ordinal));

    public ILogger CreateLogger(string categoryName) => Lines;

    public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

    public void Dispose() { }
}
