using System.Diagnostics;
using System.Globalization;

namespace FlyMQ.Load.Compare;

/// <summary>Watches a disk during a run. Its figures show whether a broker had to wait for the disk.</summary>
internal sealed class DiskWatch : IDisposable
{
    private const int SectorBytes = 512;

    // Columns of the file "stat" (Documentation/block/stat.rst). Discards and flushes are missing on old kernels.
    private const int WrittenSectors = 6, InFlight = 8, BusyMs = 9;
    private static readonly int[] Completions = [0, 4, 11, 15];
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(20);

    private readonly ManualResetEventSlim _ended = new(initialState: false, spinCount: 0);
    private readonly Task<DiskUse?> _use;

    public DiskWatch(string folder) => _use = Task.Factory.StartNew(() => Watch(folder), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    /// <returns>Null if the folder is on no disk.</returns>
    public DiskUse? End()
    {
        _ended.Set();
        return _use.GetAwaiter().GetResult();
    }

    public void Dispose()
    {
        End();
        _ended.Dispose();
    }

    private DiskUse? Watch(string folder)
    {
        string file;
        try
        {
            file = Path.Combine(BlockDevice.Of(folder), "stat");
        }
        catch (IOException)
        {
            return null;
        }

        var (began, first) = (Stopwatch.GetTimestamp(), ColumnsOf(file));
        var (longest, completedBefore, stalledSince) = (TimeSpan.Zero, -1L, (long?)null);
        while (!_ended.Wait(Interval))
        {
            // The stall is timed from after one look to before another, so that a pause of this thread cannot make it longer.
            var lookBegan = Stopwatch.GetTimestamp();
            var columns = ColumnsOf(file);
            var completed = Completions.Sum(column => columns.ElementAtOrDefault(column));
            if (completed == completedBefore && stalledSince is { } since)
            {
                longest = TimeSpan.FromTicks(Math.Max(longest.Ticks, Stopwatch.GetElapsedTime(since, lookBegan).Ticks));
            }
            else
            {
                (completedBefore, stalledSince) = (completed, columns[InFlight] > 0 ? Stopwatch.GetTimestamp() : null);
            }
        }

        var (last, elapsed) = (ColumnsOf(file), Stopwatch.GetElapsedTime(began));
        return new DiskUse(
            (last[WrittenSectors] - first[WrittenSectors]) * SectorBytes / 1e6 / elapsed.TotalSeconds, 100 * (last[BusyMs] - first[BusyMs]) / elapsed.TotalMilliseconds, longest.TotalMilliseconds);
    }

    private static long[] ColumnsOf(string file) =>
        Array.ConvertAll(File.ReadAllText(file).Split(' ', StringSplitOptions.RemoveEmptyEntries), text => long.Parse(text, CultureInfo.InvariantCulture));
}
