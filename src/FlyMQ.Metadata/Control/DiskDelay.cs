namespace FlyMQ.Metadata.Control;

/// <summary>How a node's writes fare, in milliseconds. All are 0 on a disk that keeps up.</summary>
/// <param name="PendingMs">The age of the write under way.</param>
/// <param name="LastSlowMs">The duration of the last slow write, while <paramref name="SlowForMs"/> is not 0.</param>
/// <param name="SlowForMs">The recent time in slow writes, less the time without one.</param>
public readonly record struct DiskDelay(long PendingMs, long LastSlowMs, long SlowForMs)
{
    public long WriteMs => Math.Max(PendingMs, LastSlowMs);
}
