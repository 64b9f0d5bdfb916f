namespace FlyMQ.Storage.Segments;

/// <summary>Entries of an offset index that follow each other, as a reader has found them in the file.</summary>
/// <param name="owner">The segment's indexes.</param>
/// <param name="cuts">How often the segment had been cut when the reader began.</param>
/// <param name="entries">The entries.</param>
public sealed class IndexPiece(SegmentIndexes owner, int cuts, IndexArray<OffsetEntry> entries)
{
    public IndexArray<OffsetEntry> Entries => entries;

    /// <summary>False for another segment, and after the segment was cut: its entries may have changed.</summary>
    public bool IsOf(SegmentIndexes indexes) => owner == indexes && cuts == indexes.Cuts;
}
