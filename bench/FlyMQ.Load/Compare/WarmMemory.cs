using System.Globalization;
using System.Runtime.InteropServices;

namespace FlyMQ.Load.Compare;

/// <summary>
/// A virtual machine gives its free memory back to its host, and the first touch of a page costs six times as much afterwards. Memory that was just touched and released
/// makes that the same for every broker. It has a price: the disk can stand still for a tenth of a second and more while the host takes that memory back.
/// </summary>
internal static partial class WarmMemory
{
    private const long GiB = 1 << 30;
    private const int PageBytes = 4096;

    /// <summary>
    /// Writes out what is unwritten, and waits for deletions. Then it touches twice <paramref name="knownBytes"/>, or else half a GiB for each measured second: at least 1 and at most 8. It never touches more than half of
    /// what is free.
    /// </summary>
    /// <param name="contestant">The broker that is measured next.</param>
    /// <param name="knownBytes">
    /// The bytes that the run will write, if its rate is fixed. The host then first takes back what was free before, because a single stall of the disk would decide the p99 of such a run.
    /// </param>
    public static unsafe void Prepare(Contestant contestant, long? knownBytes = null)
    {
        var plan = contestant.Plan;
        var limit = TimeSpan.FromSeconds(plan is { IsCluster: true, Limit: not null } ? 7 : 120);
        Sync();
        QuietDisk.AwaitRemovals(contestant.Work, limit, contestant.Interrupted);
        if (plan.IsCold || knownBytes is not null)
        {
            QuietDisk.AwaitFreePageReports(limit, contestant.Interrupted);
        }

        if (plan.IsCold)
        {
            return;
        }

        var line = File.ReadLines("/proc/meminfo").First(l => l.StartsWith("MemAvailable:", StringComparison.Ordinal));
        var available = long.Parse(line.Split(' ', StringSplitOptions.RemoveEmptyEntries)[1], CultureInfo.InvariantCulture) * 1024;
        var bytes = Math.Min((2 * knownBytes) ?? Math.Clamp((long)(plan.Seconds * GiB / 2), GiB, 8 * GiB), available / 2);
        var memory = (byte*)NativeMemory.Alloc((nuint)bytes);
        for (var at = 0L; at < bytes; at += PageBytes)
        {
            memory[at] = 1;
        }

        NativeMemory.Free(memory);
    }

    [LibraryImport("libc", EntryPoint = "sync")]
    private static partial void Sync();
}
