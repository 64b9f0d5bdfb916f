namespace FlyMQ.Storage.Segments;

/// <summary>
/// The memory that the indexes of all segments of a store may take. It holds the entries that index files lack, and the pieces of offset indexes that readers have looked at last. Any thread.
/// </summary>
/// <param name="limitBytes">The limit of the entries that files lack. Past it the settler writes some to their files, and readers keep none that they had to build.</param>
/// <param name="sampleIntervalBytes">See <see cref="LogStoreOptions.IndexSampleIntervalBytes"/>.</param>
public sealed class IndexMemory(long limitBytes, int sampleIntervalBytes)
{
    // Readers of one segment may be at different places of it.
    private const int PiecesOfSegment = 4;

    // All together take 16 MiB. Segments share them when there are more.
    private const int Pieces = 2048;

    private readonly IndexPiece?[] _pieces = new IndexPiece?[Pieces];
    private long _bytes;
    private int _segments;
    private int _turn;

    /// <summary>The size of the entries that files lack.</summary>
    public long Bytes => Volatile.Read(ref _bytes);

    public bool IsOver => Bytes > limitBytes;

    public int SampleIntervalBytes => sampleIntervalBytes;

    /// <summary>Entries have come, or are gone.</summary>
    public void Add(int bytes) => Interlocked.Add(ref _bytes, bytes);

    /// <summary>The place for the pieces of a segment's index.</summary>
    public int NextPlace() => (int)((uint)Interlocked.Increment(ref _segments) * PiecesOfSegment % Pieces);

    /// <summary>Takes the place of another piece.</summary>
    public void Keep(int place, IndexPiece piece) => Volatile.Write(ref _pieces[place + (Interlocked.Increment(ref _turn) & (PiecesOfSegment - 1))], piece);

    /// <summary>Looks for the last entry below what is wanted.</summary>
    /// <param name="place">The place of the segment's pieces.</param>
    /// <param name="owner">The segment's indexes.</param>
    /// <param name="wanted">An offset or a position.</param>
    /// <param name="isBelow">True for the first entries of the index, and false for the rest.</param>
    /// <returns>Null when no piece here tells.</returns>
    public OffsetEntry? Find(int place, SegmentIndexes owner, long wanted, Func<OffsetEntry, long, bool> isBelow)
    {
        for (var i = 0; i < PiecesOfSegment; i++)
        {
            // Behind the last entry of a piece there may be others.
            if (Volatile.Read(ref _pieces[place + i]) is { } piece && piece.IsOf(owner) && piece.Entries.CountWhile(wanted, isBelow) is > 0 and var count && count < piece.Entries.Count)
            {
                return piece.Entries[count - 1];
            }
        }

        return null;
    }
}
