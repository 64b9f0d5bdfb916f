namespace FlyMQ.Admin.Browsing;

/// <summary>The time and the bytes that one request for records may spend.</summary>
/// <param name="maxBatchBytes">The most bytes of one decompressed batch.</param>
internal sealed class ScanBudget(TimeProvider time, int maxBatchBytes, bool isSearch)
{
    public const int PageBytes = 4 << 20;

    private const long MaxScannedBytes = 64 << 20;

    private static readonly TimeSpan MaxBatchTime = TimeSpan.FromSeconds(10);

    // A read without a filter ends by itself when its page is full. Cut short, it could not keep the order of time.
    private readonly TimeSpan _maxTime = TimeSpan.FromSeconds(isSearch ? 2 : 20);

    private long _began = time.GetTimestamp();

    public int MaxBatchBytes => maxBatchBytes;

    public long ScannedBytes { get; set; }

    /// <summary>The size of the records that match and are not in the page yet.</summary>
    public long BufferedBytes { get; set; }

    public bool IsSpent => ScannedBytes >= MaxScannedBytes || BufferedBytes >= 2 * PageBytes || IsLate;

    public bool IsLate => time.GetElapsedTime(_began) >= _maxTime;

    /// <summary>A page cannot end within a batch, so a search that needs too long for one has to fail.</summary>
    /// <returns>Throws an <see cref="InvalidDataException"/> once that time is over.</returns>
    public Action BeginBatch()
    {
        var began = time.GetTimestamp();
        return () =>
        {
            if (time.GetElapsedTime(began) > MaxBatchTime)
            {
                throw new InvalidDataException(
                    $"Its batch takes more than {MaxBatchTime.TotalSeconds} seconds. Make the search simpler."
                );
            }
        };
    }

    /// <summary>The time so far was a wait for records, and does not count.</summary>
    public void RestartClock() => _began = time.GetTimestamp();
}
