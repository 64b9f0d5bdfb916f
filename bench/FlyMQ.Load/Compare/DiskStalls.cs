using System.Diagnostics;
using System.Globalization;

namespace FlyMQ.Load.Compare;

/// <summary>
/// Watches a disk during a run, and finds the longest time in which it had requests and completed none. A broker that flushes cannot acknowledge anything during such a stall.
/// </summary>
internal sealed class DiskStalls : IDisposable
{
    // Columns of the file "stat" (Documentation/block/stat.rst). Discards and flushes are missing on old kernels.
    private const int InFlight = 8;
    private static readonly int[] Completions = [0, 4, 11, 15];
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(20);

    private readonly ManualResetEventSlim _ended = new(initialState: false, spinCount: 0);
    private readonly Task<double?> _longestMs;

    public DiskStalls(string folder) => _longestMs = Task.Factory.StartNew(() => Watch(folder), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    /// <returns>The longest stall in milliseconds. The figure is up to 40 ms too low. Null if the folder is on no disk.</returns>
    public double? End()
    {
        _ended.Set();
        return _longestMs.GetAwaiter().GetResult();
    }

    public void Dispose()
    {
        End();
        _ended.Dispose();
    }

    private double? Watch(string folder)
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

        var (longest, completedBefore, stalledSince) = (TimeSpan.Zero, -1L, (long?)null);
        while (!_ended.Wait(Interval))
        {
            // The stall is timed from after one look to before another, so that a pause of this thread cannot make it longer.
            var lookBegan = Stopwatch.GetTimestamp();
            var columns = Array.ConvertAll(File.ReadAllText(file).Split(' ', StringSplitOptions.RemoveEmptyEntries), text => long.Parse(text, CultureInfo.InvariantCulture));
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

        return longest.TotalMilliseconds;
    }
}
