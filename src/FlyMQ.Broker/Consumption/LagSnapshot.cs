namespace FlyMQ.Broker.Consumption;

/// <summary>The lag of groups at one moment.</summary>
/// <param name="Groups">Groups with series of their own, in the order of those that were asked for. The last entry is for all others together, if there are any.</param>
/// <param name="Pending">The number of groups' partitions whose next record was not looked up. Their lag in time is that of the last look-up, or missing. Partitions without an offset that were not looked at count too.</param>
public sealed record LagSnapshot(IReadOnlyList<GroupLag> Groups, int Pending)
{
    public static LagSnapshot Empty { get; } = new([], 0);
}
