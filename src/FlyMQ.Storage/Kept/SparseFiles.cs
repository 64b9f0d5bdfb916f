namespace FlyMQ.Storage.Kept;

/// <summary>
/// The kept files that are mostly holes, once holes dominate the folder. That happens when a small topic outlives a large
/// one, and a copy without holes then takes many times the room. With one retention the limit is never reached. Immutable.
/// </summary>
public sealed class SparseFiles
{
    /// <summary>The most that the files may be longer than their batches. So at most a third of all batches is copied.</summary>
    private const int MaxRatio = 3;

    private const int MinFiles = 3;

    private readonly long[] _generations;

    private SparseFiles(long[] generations) => _generations = generations;

    public static SparseFiles None { get; } = new([]);

    /// <param name="files">All files that have batches, ascending.</param>
    /// <param name="fileBytes">The length of each.</param>
    public static SparseFiles Among(List<(long Generation, long LiveBytes)> files, long fileBytes) =>
        files.Count >= MinFiles && files.Count * fileBytes > MaxRatio * files.Sum(file => file.LiveBytes)
            ? new([.. files.Where(file => fileBytes > MaxRatio * file.LiveBytes).Select(file => file.Generation)])
            : None;

    /// <summary>True if one of them was written between a segment's first and last kept batch.</summary>
    public bool HasAnyOf(KeptSummary kept) =>
        Array.BinarySearch(_generations, kept.FirstGeneration) is var index
        && (index >= 0 || (~index < _generations.Length && _generations[~index] <= kept.LastGeneration));
}
