using FlyMQ.Broker.Lag;
using FlyMQ.Client.Admin;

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
            new LagInfo(
                a.Records + b.Records,
                Oldest(a, b),
                a.Trend + b.Trend,
                Max(a.ClearsInSeconds, b.ClearsInSeconds)
            )
        );

    private static double? Oldest(LagInfo a, LagInfo b) =>
        a.Records == 0 ? b.Seconds
        : b.Records == 0 ? a.Seconds
        : Max(a.Seconds, b.Seconds) ?? a.Seconds ?? b.Seconds;

    private static double? Max(double? a, double? b) => a is null || b is null ? null : Math.Max(a.Value, b.Value);
}
