using FlyMQ.Admin.Contracts;
using FlyMQ.Broker.Consumption;

namespace FlyMQ.Admin.Nodes;

internal static class Lags
{
    public static LagInfo None { get; } = new(0, 0, 0, 0);

    public static LagInfo Of(PartitionLag lag) =>
        new(
            lag.Records,
            lag.Seconds ?? lag.ArrivalSeconds,
            lag.Trend,
            lag.CatchUpSeconds is double.PositiveInfinity ? null : lag.CatchUpSeconds
        );

    /// <summary>A group is as old as its oldest unread record, and is clear when its last partition is.</summary>
    public static LagInfo Sum(IEnumerable<LagInfo> parts) =>
        parts.Aggregate(None, static (a, b) =>
            new LagInfo(a.Records + b.Records, Oldest(a, b), TrendOf(a, b), Max(a.ClearsInSeconds, b.ClearsInSeconds))
        );

    /// <summary>The lag of a group that also reads so many partitions of which nothing is known.</summary>
    /// <param name="reason">A <see cref="LagInfo.UnknownReason"/>.</param>
    public static LagInfo WithUnknown(LagInfo known, int partitions, string? reason = null) =>
        partitions == 0 && reason is null
            ? known
            : new LagInfo(known.Records, known.Records > 0 ? known.Seconds : null, Trend: null, ClearsInSeconds: null)
            {
                UnknownPartitions = partitions,
                UnknownReason = reason,
            };

    // A partition that is read has a new lag after each commit, with no trend yet. It must not hide that of the others.
    private static double? TrendOf(LagInfo a, LagInfo b) =>
        a.Records == 0 ? b.Trend
        : b.Records == 0 ? a.Trend
        : a.Trend + b.Trend ?? a.Trend ?? b.Trend;

    private static double? Oldest(LagInfo a, LagInfo b) =>
        a.Records == 0 ? b.Seconds
        : b.Records == 0 ? a.Seconds
        : Max(a.Seconds, b.Seconds) ?? a.Seconds ?? b.Seconds;

    private static double? Max(double? a, double? b) => a is null || b is null ? null : Math.Max(a.Value, b.Value);
}
