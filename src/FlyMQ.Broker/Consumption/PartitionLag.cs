using FlyMQ.Partitions;

namespace FlyMQ.Broker.Consumption;

/// <summary>The lag of a group in one partition. There may be millions, so a missing value is a number and takes no room of its own.</summary>
/// <param name="records">Negative where the committed offset lies beyond the end, by so many records.</param>
/// <param name="keepsUp">True if the lag is only the wait for the group's next commit.</param>
public readonly struct PartitionLag(
    Partition partition, long records, long? committed, double? seconds, double? arrivalSeconds, double? headroomSeconds, double? trend, bool keepsUp)
{
    private readonly long _committed = committed ?? long.MinValue;
    private readonly double _seconds = seconds ?? double.NaN;
    private readonly double _arrivalSeconds = arrivalSeconds ?? double.NaN;
    private readonly double _headroomSeconds = headroomSeconds ?? double.NaN;
    private readonly double _trend = trend ?? double.NaN;

    public Partition Partition => partition;

    /// <summary>Records that can be read and are not committed.</summary>
    public long Records => Math.Max(0, records);

    /// <summary>How many records the committed offset lies beyond the end. Null if it does not.</summary>
    public long? BeyondEnd => records < 0 ? -records : null;

    /// <summary>The group's offset. Null if it has none, and for groups that are counted together.</summary>
    public long? Committed => _committed == long.MinValue ? null : _committed;

    /// <summary>The age of the first of the records by its own timestamp. 0 if there are none, null if it is not known or the record has no time.</summary>
    public double? Seconds => Known(_seconds);

    /// <summary>The time since that record arrived at the broker. 0 if there are none, null if it is not known.</summary>
    public double? ArrivalSeconds => Known(_arrivalSeconds);

    /// <summary>The time until retention may delete it. Null if there are none, if nothing limits it, and if it is not known.</summary>
    public double? HeadroomSeconds => Known(_headroomSeconds);

    /// <summary>The records that the lag grows by in a second; negative while it falls. Null if it is not known yet.</summary>
    public double? Trend => Known(_trend);

    /// <summary>The time until the lag is read at this pace. 0 for a group that keeps up, infinite if the lag does not fall, null if that is not known yet.</summary>
    public double? CatchUpSeconds => keepsUp ? 0 : Trend switch
    {
        null => null,
        < 0 and var falling => Records / -falling,
        _ => double.PositiveInfinity,
    };

    private static double? Known(double value) => double.IsNaN(value) ? null : value;
}
