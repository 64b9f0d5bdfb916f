namespace FlyMQ.Storage.Segments;

/// <summary>A segment's part in a checkpoint: its log file up to this size, and its indexes up to these entries.</summary>
public readonly record struct SegmentFlush(Segment Segment, long Size, IndexEntries? Indexes)
{
    /// <summary>Settler. The checkpoint did not come about: the next one has to flush the segment.</summary>
    public void GiveUp()
    {
        Segment.KeepUnflushed();
        Segment.Release();
    }
}
