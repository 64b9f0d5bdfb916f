namespace FlyMQ.Partitions.Leader;

/// <summary>One follower's connection, as the partitions that it fetches see it. Any thread.</summary>
public sealed class FetchLink
{
    private const long Never = long.MinValue;

    private long _heardAtMs = Never;

    /// <summary>Stands for the connection of a follower that has gone on to another leader or epoch.</summary>
    public static FetchLink Closed { get; } = new();

    /// <summary>The follower's broker is demoted, so it joins only an ISR that needs it.</summary>
    public bool IsDemoted { get; set; }

    public void Hear(long nowMs) => Volatile.Write(ref _heardAtMs, nowMs);

    public void Close() => Volatile.Write(ref _heardAtMs, Never);

    public bool WasHeardSince(long sinceMs) => Volatile.Read(ref _heardAtMs) > sinceMs;
}
