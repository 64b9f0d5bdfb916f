using FlyMQ.Records;

namespace FlyMQ.Storage.Segments;

/// <summary>The whole batches of a segment that one read gets.</summary>
/// <param name="Start">The position of the first batch.</param>
/// <param name="End">The position after the last batch. It equals the start if the read gets none.</param>
/// <param name="NextOffset">The offset after the last batch.</param>
/// <param name="IsFull">True if the next batch would pass the read's byte limit. Later appends cannot make such a range longer.</param>
public readonly record struct SegmentRange(long Start, long End, Offset NextOffset, bool IsFull)
{
    public int Length => (int)(End - Start);
}
