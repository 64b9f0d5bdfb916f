using FlyMQ.Records;

namespace FlyMQ.Storage;

/// <summary>The batch that holds a record, as far as its header and its segment tell how old the record is and how long it stays.</summary>
/// <param name="BaseOffset">The batch's base offset.</param>
/// <param name="NextOffset">The offset after the batch's last record.</param>
/// <param name="TimestampMs">
/// The timestamp of the batch's first record, or with LogAppendTime of the append, ms since 1970. The greatest of the batch if the first record has none; −1 if no record has one.
/// </param>
/// <param name="SegmentMaxTimestampMs">
/// The greatest timestamp of the segment when this was looked up, for a batch in the tail its own greatest. Records without a timestamp count with the time of their append.
/// </param>
public sealed record BatchPlace(Offset BaseOffset, Offset NextOffset, long TimestampMs, long SegmentMaxTimestampMs)
{
    public bool Holds(Offset offset) => BaseOffset <= offset && offset < NextOffset;

    public static BatchPlace Of(in RecordBatchHeader header, long segmentMaxTimestampMs) => new(
        header.BaseOffset,
        header.NextOffset,
        header.TimestampType == TimestampType.LogAppendTime || header.HasDeleteHorizon || header.BaseTimestamp < 0 ? header.MaxTimestamp : header.BaseTimestamp,
        segmentMaxTimestampMs);
}
