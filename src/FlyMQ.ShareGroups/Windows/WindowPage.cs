using FlyMQ.Protocol.Messages.Coordinator;

namespace FlyMQ.ShareGroups.Windows;

/// <summary>The unfinished records among 256 offsets, in order. Finished ones take no room.</summary>
public sealed class WindowPage(long number)
{
    private const int OffsetBits = 8;

    /// <summary>About the memory of a page without its records, with its places in the window's tables.</summary>
    private const int OwnBytes = 320;

    private WindowRecord[] _records = new WindowRecord[1];
    private int _count;

    public long Number => number;

    public Span<WindowRecord> Records => _records.AsSpan(0, _count);

    /// <summary>The result of the last <see cref="Sweep"/>.</summary>
    public PageFigures Figures { get; private set; } = PageFigures.None;

    public bool IsTouched { get; set; }

    public static long NumberOf(long offset) => offset >> OffsetBits;

    /// <summary>The place of the first record at or after an offset.</summary>
    public int IndexFrom(long offset)
    {
        var (low, high) = (0, _count);
        while (low < high)
        {
            var middle = (low + high) / 2;
            (low, high) = _records[middle].Offset < offset ? (middle + 1, high) : (low, middle);
        }

        return low;
    }

    /// <summary>Adds a waiting record. References to the page's other records become invalid.</summary>
    public ref WindowRecord Add(long offset)
    {
        if (_count == _records.Length)
        {
            Array.Resize(ref _records, Math.Min(4 * _count, 1 << OffsetBits));
        }

        var index = _count == 0 || _records[_count - 1].Offset < offset ? _count : IndexFrom(offset);
        Array.Copy(_records, index, _records, index + 1, _count++ - index);
        _records[index] = new WindowRecord { Offset = offset };
        return ref _records[index];
    }

    /// <summary>Removes the records of which nothing is needed any more, and counts the others.</summary>
    public void Sweep()
    {
        var (kept, figures) = (0, PageFigures.None);
        for (var i = 0; i < _count; i++)
        {
            ref var record = ref _records[i];
            if (record.State != RecordState.Finished || record.Has(RecordMarks.Unstored | RecordMarks.Keyed))
            {
                figures.Add(record);
                _records[kept++] = record;
            }
        }

        _count = kept;
        if (_count > 0 && _count <= _records.Length / 8)
        {
            Array.Resize(ref _records, 2 * _count);
        }

        figures.Totals.Bytes = _count == 0 ? 0 : OwnBytes + (_records.Length * WindowRecord.Bytes);
        Figures = figures;
    }

    /// <summary>The page as it is stored. Locks are not, so an acquired record is listed as it was before.</summary>
    /// <param name="redrive">The number of the newest redrive, whose records must not count without their head.</param>
    public List<SharePageValue.Run> ToRuns(int redrive)
    {
        List<SharePageValue.Run> runs = [];
        SharePageValue.Run? last = null;
        foreach (ref readonly var record in Records)
        {
            if (record.State == RecordState.Finished)
            {
                continue;
            }

            var deliveries = (sbyte)(record.Deliveries - (record.State == RecordState.Acquired ? 1 : 0));
            var (death, isRedriven) = ((sbyte)record.Death, record.Has(RecordMarks.Redriven));
            var isByLetter = isRedriven && record.Deliveries == 0 && !record.Has(RecordMarks.Woken);
            var needs = isByLetter && record.Has(RecordMarks.Unstored) ? redrive : 0;
            if (
                last is null
                || last.FirstOffset + last.Count != record.Offset
                || (last.Death, last.Deliveries, last.IsRedriven, last.DueMs, last.Redrive)
                    != (death, deliveries, isRedriven, record.DueMs, needs)
            )
            {
                last = new SharePageValue.Run
                {
                    FirstOffset = record.Offset,
                    Death = death,
                    Deliveries = deliveries,
                    IsRedriven = isRedriven,
                    DueMs = record.DueMs,
                    Redrive = needs,
                };
                runs.Add(last);
            }

            last.Count++;
        }

        return runs;
    }
}
