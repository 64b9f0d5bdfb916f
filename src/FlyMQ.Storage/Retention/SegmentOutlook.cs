namespace FlyMQ.Storage.Retention;

/// <summary>The figures by which retention will judge a segment.</summary>
/// <param name="MaxTimestampMs">The greatest known timestamp of the segment's records.</param>
/// <param name="BytesBehind">Bytes of batches in later segments.</param>
/// <param name="Roll">For the last segment, how long it lasts until the next one begins: retention by size never deletes the last one. Null for the others.</param>
internal readonly record struct SegmentOutlook(long MaxTimestampMs, long BytesBehind, SegmentRoll? Roll);

/// <param name="BytesLeft">Until it is full.</param>
/// <param name="AtMs">When a record of that time would be too young for it, ms since 1970; <see cref="double.PositiveInfinity"/> when that is not known.</param>
public readonly record struct SegmentRoll(long BytesLeft, double AtMs);
