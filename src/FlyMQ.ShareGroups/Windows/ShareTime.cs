namespace FlyMQ.ShareGroups.Windows;

/// <summary>The clocks of a <see cref="ShareWindow"/>.</summary>
/// <param name="NowMs">A clock that never jumps. Locks follow it.</param>
/// <param name="UnixMs">The time of day that has come for sure. Records become due by it.</param>
/// <param name="DoubtMs">How much later it may be, because the clock has just jumped.</param>
public readonly record struct ShareTime(long NowMs, long UnixMs, long DoubtMs = 0)
{
    /// <summary>How much earlier it may be, if the node has started with a wrong clock. No job expires by that part.</summary>
    public long StartDoubtMs { get; init; }
}
