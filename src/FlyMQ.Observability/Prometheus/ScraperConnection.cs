using Microsoft.AspNetCore.Connections;

namespace FlyMQ.Observability.Prometheus;

/// <summary>One connection to the metrics port. <see cref="ScraperConnections"/> changes it, under its lock.</summary>
internal sealed class ScraperConnection(ConnectionContext connection)
{
    /// <summary>A request is being answered.</summary>
    public bool IsAsking { get; set; }

    /// <summary>The page that the client is reading; null while it reads none.</summary>
    public WrittenPage? Page { get; set; }

    public void Close() => connection.Abort(new ConnectionAbortedException("Another client needs the place."));
}
