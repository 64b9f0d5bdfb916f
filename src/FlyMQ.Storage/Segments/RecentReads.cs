using FlyMQ.Records;

namespace FlyMQ.Storage.Segments;

/// <summary>
/// Finds the batches of a read in a segment, and remembers the result for a second. Groups that consume the same partition ask for the same batches. Only the first of them has to search the index and the
/// headers. Safe to call from any thread.
/// </summary>
internal sealed class RecentReads(TimeProvider time)
{
    /// <summary>Results expire, because only a new search notices a header that was damaged since.</summary>
    public static readonly TimeSpan KeptFor = TimeSpan.FromSeconds(1);

    private const int SlotBits = 10;

    private readonly Lock _lock = new();

    // A question has one slot, and replaces whatever is there.
    private readonly Entry[] _slots = new Entry[1 << SlotBits];

    /// <param name="log">The log that the segment belongs to.</param>
    /// <param name="segment">The segment, which the caller has retained.</param>
    /// <param name="segmentEnd">The offset after the segment's last batch.</param>
    /// <param name="from">The first offset that is wanted.</param>
    /// <param name="upTo">No batch may reach beyond this offset.</param>
    /// <param name="maxBytes">The byte limit.</param>
    /// <param name="atLeastOneBatch">True if the first batch may pass the byte limit.</param>
    /// <returns>Null if the segment has no record at or after <paramref name="from"/>.</returns>
    /// <exception cref="IOException"/>
    public SegmentRange? Locate(TopicIdPartition log, Segment segment, Offset segmentEnd, Offset from, Offset upTo, int maxBytes, bool atLeastOneBatch)
    {
        // The cuts are read before the search. If a truncation comes in between, no later question matches this one.
        var question = new Question(segment, segment.Cuts, from, maxBytes, atLeastOneBatch);
        var slot = SlotOf(log, from, maxBytes);
        Entry known;
        lock (_lock)
        {
            known = _slots[slot];
        }

        if (known.Question == question && StillHolds(known, upTo))
        {
            // A file that cannot be opened has to fail the read now. While the records are sent, it would cost the client its connection.
            segment.UseLog().Dispose();
            return known.Range;
        }

        var range = Search(question, segmentEnd, upTo);
        if (range is { Length: > 0 } found)
        {
            var entry = new Entry(question, found, time.GetTimestamp());
            lock (_lock)
            {
                _slots[slot] = entry;
            }
        }

        return range;
    }

    // Fibonacci hashing. HashCode differs from process to process, and a simulation has to be repeatable.
    private static int SlotOf(TopicIdPartition log, Offset from, int maxBytes) =>
        (int)(unchecked((ulong)(from.Value + log.TopicId.GetHashCode() + ((long)log.Partition << 32) + ((long)maxBytes << 16)) * 0x9E3779B97F4A7C15) >> (64 - SlotBits));

    private static SegmentRange? Search(Question question, Offset segmentEnd, Offset upTo)
    {
        var (segment, _, from, maxBytes, atLeastOneBatch) = question;
        if (segment.Locate(from) is not var (start, first))
        {
            return null;
        }

        if (first.BaseOffset > from || first.NextOffset > segmentEnd)
        {
            segment.RequirePlace(start, first, segmentEnd);
        }

        if (first.NextOffset > upTo)
        {
            return new SegmentRange(start, start, from, IsFull: false);
        }

        var range = segment.RangeFrom(start, from, maxBytes, upTo);
        return range.Length == 0 && atLeastOneBatch ? new SegmentRange(start, start + first.SizeInBytes, first.NextOffset, IsFull: true) : range;
    }

    private bool StillHolds(in Entry entry, Offset upTo)
    {
        // A truncation lowers the size before it counts its cut.
        var (range, size) = (entry.Range, entry.Question.Segment.Size);
        return range.NextOffset <= upTo && (range.IsFull ? range.End <= size : range.End == size) && time.GetElapsedTime(entry.FoundAt) < KeptFor;
    }

    private readonly record struct Question(Segment Segment, int Cuts, Offset From, int MaxBytes, bool AtLeastOneBatch);

    private readonly record struct Entry(Question Question, SegmentRange Range, long FoundAt);
}
