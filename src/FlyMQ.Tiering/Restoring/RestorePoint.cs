using FlyMQ.Records;

namespace FlyMQ.Tiering.Restoring;

/// <summary>How far a restore brings a partition back: all its records from one offset up to another.</summary>
/// <param name="LastTimestampMs">The greatest timestamp in its last range, or the time of a cut. Null without records.</param>
/// <param name="Problem">Names objects that are missing or damaged. Their records cannot be read.</param>
public sealed record RestorePoint(int Partition, Offset Start, Offset End, long? LastTimestampMs, string? Problem)
{
    /// <summary>The records that would go at once without the hold on the restored topic's retention.</summary>
    public long HeldRecords { get; init; }

    /// <summary>The later offsets that the bucket has, and that are left out to keep transactions whole.</summary>
    public long LeftOut { get; init; }
}
