using FlyMQ.Records;

namespace FlyMQ.Partitions.Transactions;

/// <summary>So many of the offsets from one to before another belong to a set.</summary>
public readonly record struct OffsetSpan(Offset From, Offset To, long Count)
{
    public static OffsetSpan Of(Offset from, Offset to) => new(from, to, to - from);

    public bool IsDense => Count == To - From;
}

/// <summary>
/// A set of offsets in bounded memory. Its newest spans are exact. Older ones are joined, and their offsets are then
/// taken to be spread evenly.
/// </summary>
/// <param name="capacity">The most spans that it keeps.</param>
public sealed class OffsetSpans(int capacity)
{
    private readonly List<OffsetSpan> _spans = [];

    public OffsetSpans(int capacity, IEnumerable<OffsetSpan> spans)
        : this(capacity)
    {
        foreach (var span in spans)
        {
            Add(span);
        }
    }

    /// <summary>In the order of their first offsets. Joined spans may overlap others.</summary>
    public IReadOnlyList<OffsetSpan> All => _spans;

    public void Add(OffsetSpan span)
    {
        var at = _spans.Count;
        while (at > 0 && _spans[at - 1].From > span.From)
        {
            at--;
        }

        _spans.Insert(at, span);
        JoinIfAdjacent(at);
        JoinIfAdjacent(at - 1);
        if (_spans.Count > capacity)
        {
            Join(NarrowestOldPair());
        }
    }

    /// <summary>Its spans, without what is not sure to lie below an offset.</summary>
    public IEnumerable<OffsetSpan> Below(Offset end) =>
        _spans
            .Select(span => span.To <= end ? span : span with { To = end, Count = span.Count - (span.To - end) })
            .Where(span => span.Count > 0);

    /// <summary>The number of its offsets from one to before another.</summary>
    public long CountBetween(Offset from, Offset upTo)
    {
        var count = 0L;
        foreach (var span in _spans)
        {
            var shared = Offset.Min(span.To, upTo) - Offset.Max(span.From, from);
            count += shared > 0 ? (long)((Int128)span.Count * shared / (span.To - span.From)) : 0;
        }

        return count;
    }

    /// <summary>The least and the most of its offsets that can lie from one to before another.</summary>
    public (long Least, long Most) BoundsBetween(Offset from, Offset upTo)
    {
        var (least, most) = (0L, 0L);
        foreach (var span in _spans)
        {
            var shared = Math.Max(0, Offset.Min(span.To, upTo) - Offset.Max(span.From, from));
            least += Math.Max(0, span.Count - (span.To - span.From - shared));
            most += Math.Min(span.Count, shared);
        }

        return (least, most);
    }

    /// <summary>The last offset before one that is not known to be in the set.</summary>
    public long LastOutside(Offset upTo)
    {
        for (var at = _spans.Count - 1; at >= 0; at--)
        {
            upTo = _spans[at] is { IsDense: true } span && span.From < upTo && upTo <= span.To ? span.From : upTo;
        }

        return upTo.Value - 1;
    }

    /// <summary>The first offset from one on that is not known to be in the set.</summary>
    public Offset FirstOutside(Offset offset)
    {
        foreach (var span in _spans)
        {
            offset = span.IsDense && span.From <= offset && offset < span.To ? span.To : offset;
        }

        return offset;
    }

    private void JoinIfAdjacent(int at)
    {
        if (
            at >= 0
            && at + 1 < _spans.Count
            && _spans[at].To == _spans[at + 1].From
            && _spans[at].IsDense
            && _spans[at + 1].IsDense
        )
        {
            Join(at);
        }
    }

    private int NarrowestOldPair()
    {
        var narrowest = 0;
        for (var at = 1; at < capacity / 2; at++)
        {
            narrowest = WidthOfPair(at) < WidthOfPair(narrowest) ? at : narrowest;
        }

        return narrowest;
    }

    private long WidthOfPair(int at) => _spans[at + 1].To - _spans[at].From;

    private void Join(int at)
    {
        var (left, right) = (_spans[at], _spans[at + 1]);
        _spans[at] = new OffsetSpan(left.From, Offset.Max(left.To, right.To), left.Count + right.Count);
        _spans.RemoveAt(at + 1);
    }
}
