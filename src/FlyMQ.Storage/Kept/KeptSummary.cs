namespace FlyMQ.Storage.Kept;

/// <summary>What the checkpoint knows of a segment's kept batches, so that the loss of their places is noticed.</summary>
/// <param name="Count">The entries of its <c>.places</c> file; at least one.</param>
/// <param name="LastPosition">The position of the last one's hole in the log file.</param>
public sealed record KeptSummary(int Count, int LastPosition, long FirstGeneration, long LastGeneration)
{
    public const int Numbers = 4;

    public long PlacesBytes => (long)Count * PlaceEntry.Size;

    /// <returns>Null if the numbers are missing, or stand for a segment without kept batches.</returns>
    public static KeptSummary? From(ReadOnlySpan<long> numbers) =>
        numbers is [> 0 and var count, var position, var first, var last, ..]
            ? new KeptSummary((int)count, (int)position, first, last)
            : null;

    public static long[] ToNumbers(KeptSummary? kept) =>
        kept is null ? new long[Numbers] : [kept.Count, kept.LastPosition, kept.FirstGeneration, kept.LastGeneration];
}
