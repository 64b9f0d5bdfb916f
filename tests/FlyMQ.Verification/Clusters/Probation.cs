namespace FlyMQ.Verification.Clusters;

/// <summary>
/// A replica that was too slow stays out of the ISR for five seconds, and twice as long after each relapse, up to five
/// minutes (docs/cluster.md).
/// </summary>
internal static class Probation
{
    /// <summary>The wait of a replica that each of these faults has slowed.</summary>
    public static TimeSpan LongestAfter(long faults) =>
        TimeSpan.FromSeconds(faults == 0 ? 0 : Math.Min(5 * Math.Pow(2, faults - 1), 300));
}
