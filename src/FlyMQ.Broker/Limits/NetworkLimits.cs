namespace FlyMQ.Broker.Limits;

/// <summary>The limits of connections (configuration section <c>network</c>).</summary>
public sealed record NetworkLimits
{
    public int SocketRequestMaxBytes { get; init; } = 104_857_600;

    public int MaxConnections { get; init; } = int.MaxValue;

    public int MaxConnectionsPerIp { get; init; } = int.MaxValue;

    /// <summary>As many connections as the process' limit of open files leaves room for.</summary>
    public int HandlesForConnections { get; init; } = int.MaxValue;

    /// <summary>The most connections there may be, for whichever reason.</summary>
    public int EffectiveMaxConnections => Math.Min(MaxConnections, HandlesForConnections);

    /// <summary>True if the limit of open files allows fewer connections than <see cref="MaxConnections"/>.</summary>
    public bool IsBoundByHandles => HandlesForConnections < MaxConnections;

    /// <summary>−1: never.</summary>
    public long ConnectionsMaxIdleMs { get; init; } = 600_000;

    internal TimeSpan LongestIdle => ConnectionsMaxIdleMs is >= 0 and < long.MaxValue / TimeSpan.TicksPerMillisecond ? TimeSpan.FromMilliseconds(ConnectionsMaxIdleMs) : TimeSpan.MaxValue;

    public long RequestMemoryBytes { get; init; } = 256L << 20;

    /// <summary>The memory that all connections together may take, apart from large requests and responses. 0: an eighth of the memory that the process may have.</summary>
    public long ConnectionMemoryBytes { get; init; }

    /// <summary>A client that is in the middle of a large request and sends nothing for so long has to go, if memory is short.</summary>
    public long RequestStallMs { get; init; } = 15_000;

    public int MaxInFlightRequests { get; init; } = 100;

    /// <summary>False: all records are copied to the socket.</summary>
    public bool Sendfile { get; init; } = true;
}
