using FlyMQ.Records;

namespace FlyMQ.Storage.Compaction;

/// <summary>What the tombstones and markers of a log wait for. A quiet log gets a pass when either has come.</summary>
/// <param name="AtMs">The earliest delete horizon in the future, ms since 1970.</param>
/// <param name="OnceClean">The least offset that one of them waits for all replicas to be clean up to.</param>
public readonly record struct PendingRemovals(long AtMs, Offset OnceClean)
{
    public static readonly PendingRemovals None = new(long.MaxValue, new Offset(long.MaxValue));

    public PendingRemovals And(PendingRemovals other) =>
        new(Math.Min(AtMs, other.AtMs), Offset.Min(OnceClean, other.OnceClean));

    public bool AreDue(long nowMs, Offset cleanOnAll) => nowMs >= AtMs || cleanOnAll >= OnceClean;
}
