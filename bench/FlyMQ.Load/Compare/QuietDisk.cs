using System.Globalization;

namespace FlyMQ.Load.Compare;

/// <summary>Waits for work that the run before has left, and that would hold up the flushes of the next run.</summary>
internal static class QuietDisk
{
    private const string Interrupts = "/proc/interrupts", Zones = "/proc/zoneinfo";
    private const long MaxBytesInCoreLists = 128 << 20;

    /// <summary>Brokers remove deleted files in the background. The interval is more than twice the delay that <see cref="BrokerKind"/> gives Kafka.</summary>
    public static void AwaitRemovals(string folder, TimeSpan limit, CancellationToken interrupted) =>
        AwaitRest("removal of files", () => new DriveInfo(folder).TotalFreeSpace, maxGrowth: 4 << 20, TimeSpan.FromSeconds(1.2), limit, interrupted);

    /// <summary>
    /// A virtual machine reports freed memory to its host every two seconds, and its disk may stand still meanwhile. One report in an interval is allowed, because an idle machine makes as many.
    /// Linux first holds freed pages in a list for each core, and reports them only once it has emptied that list. That may be ten seconds later.
    /// </summary>
    public static void AwaitFreePageReports(TimeSpan limit, CancellationToken interrupted) =>
        AwaitRest("reporting of free pages", CountReports, maxGrowth: 1, TimeSpan.FromSeconds(2.5), limit, interrupted, mayEnd: () => !IsReporting() || BytesInCoreLists() <= MaxBytesInCoreLists);

    private static bool IsReporting() => CountReports() > 0;

    private static long BytesInCoreLists() => Environment.SystemPageSize * File.ReadLines(Zones)
        .Select(line => line.Split(':', StringSplitOptions.TrimEntries))
        .Sum(fields => fields is ["count", var pages] ? long.Parse(pages, CultureInfo.InvariantCulture) : 0);

    private static long CountReports() => !File.Exists(Interrupts) ? 0 : File.ReadLines(Interrupts)
        .Where(line => line.EndsWith("reporting_vq", StringComparison.Ordinal))
        .SelectMany(line => line.Split(' '))
        .Sum(field => long.TryParse(field, CultureInfo.InvariantCulture, out var ofCore) ? ofCore : 0);

    private static void AwaitRest(string work, Func<long> progress, long maxGrowth, TimeSpan interval, TimeSpan limit, CancellationToken interrupted, Func<bool>? mayEnd = null)
    {
        for (var waited = TimeSpan.Zero; waited < limit; waited += interval)
        {
            var (before, mayBeLast) = (progress(), mayEnd?.Invoke() ?? true);
            interrupted.WaitHandle.WaitOne(interval);
            interrupted.ThrowIfCancellationRequested();
            if (mayBeLast && progress() - before <= maxGrowth)
            {
                return;
            }
        }

        Console.Error.WriteLine($"The {work} has not ended, and may slow the next run.");
    }
}
