namespace FlyMQ.Load.Compare;

/// <summary>The work of a disk during a run, for all programs together.</summary>
/// <param name="WrittenMegabytesPerSecond">The rate of its completed writes.</param>
/// <param name="BusyPercent">The share of the time in which it had requests. A disk that serves many at once may still have room at 100.</param>
/// <param name="LongestStallMs">The longest time in which it had requests and completed none. The figure is up to 40 ms too low.</param>
internal sealed record DiskUse(double WrittenMegabytesPerSecond, double BusyPercent, double LongestStallMs);
