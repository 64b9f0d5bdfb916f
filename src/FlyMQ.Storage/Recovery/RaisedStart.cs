using FlyMQ.Records;

namespace FlyMQ.Storage.Recovery;

/// <summary>
/// A log's entry in the <see cref="StartsFile"/>. All three offsets only rise in the life of a log, so an old entry changes nothing in a newer checkpoint.
/// </summary>
/// <param name="StartOffset">The log starts here or later.</param>
/// <param name="FirstSegment">The base offset of a segment. The segments before it may be deleted. 0 when all of them are needed.</param>
/// <param name="NoProducersBelow">As in <see cref="LogCheckpoint"/>.</param>
internal readonly record struct RaisedStart(Offset StartOffset, Offset FirstSegment, Offset NoProducersBelow)
{
    /// <summary>An entry that says all that this one and another say.</summary>
    public RaisedStart With(RaisedStart other) =>
        new(Offset.Max(StartOffset, other.StartOffset), Offset.Max(FirstSegment, other.FirstSegment), Offset.Max(NoProducersBelow, other.NoProducersBelow));

    /// <summary>The log's line in the checkpoint, with this entry taken into account.</summary>
    public LogCheckpoint Over(LogCheckpoint line)
    {
        line = line with { StartOffset = Offset.Max(line.StartOffset, StartOffset), NoProducersBelow = Offset.Max(line.NoProducersBelow, NoProducersBelow) };
        // If all segments of the line are deleted, the log is empty. The journal has the batches that follow.
        return FirstSegment <= line.SegmentBase
            ? line
            : line with { RecoveryPoint = FirstSegment, SegmentBase = FirstSegment, SegmentBytes = 0, Entries = default, SegmentFirstTimestampMs = -1, Notes = [], Samples = [] };
    }
}
