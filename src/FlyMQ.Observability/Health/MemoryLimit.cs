using System.Globalization;
using System.Text;

namespace FlyMQ.Observability.Health;

/// <summary>The memory that this process may have: the smallest limit of its control groups, or all of the machine's.</summary>
internal static class MemoryLimit
{
    private const string Groups = "/proc/self/cgroup", Machine = "/proc/meminfo";
    private const string VersionTwo = "/sys/fs/cgroup", VersionOne = "/sys/fs/cgroup/memory";
    private const int HeapEighths = 7;

    private static readonly string[] HeapVariables = ["DOTNET_GCHeapHardLimit", "DOTNET_GCHeapHardLimitPercent"];

    /// <summary>The memory of this process. A limit on its heap (<c>DOTNET_GCHeapHardLimit</c>) counts too, as the container in which the runtime would choose that limit.</summary>
    public static long OfProcess()
    {
        // In a container the runtime gives the heap three quarters. Elsewhere it reports all of the machine.
        var byHeap = (GC.GetGCMemoryInfo().TotalAvailableMemoryBytes + 2) / 3 * 4;
        return Bytes(ReadFile) is > 0 and var bytes ? Math.Min(bytes, byHeap) : byHeap;
    }

    /// <summary>
    /// Lets the heap take seven eighths of a container, unless the operator has chosen its limit. The runtime would fail allocations at three quarters, although there is memory. The broker's own
    /// guard keeps the process below both this limit and the container's.
    /// </summary>
    /// <param name="memoryBytes">The result of <see cref="OfProcess"/>.</param>
    public static void WidenHeap(long memoryBytes)
    {
        if (GC.GetGCMemoryInfo().TotalAvailableMemoryBytes < memoryBytes && !HeapVariables.Any(name => Environment.GetEnvironmentVariable(name) is not null))
        {
            AppContext.SetData("GCHeapHardLimit", (ulong)(memoryBytes / 8 * HeapEighths));
            GC.RefreshMemoryLimit();
        }
    }

    /// <summary>The memory in which <see cref="WidenHeap"/> would choose the heap's present limit.</summary>
    public static long ByHeap() => GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / HeapEighths * 8;

    /// <returns>Bytes; 0 where nothing tells.</returns>
    public static long OfMachine() => MachineBytes(ReadFile(Machine) ?? "");

    /// <param name="read">A file's content; null where there is none.</param>
    /// <returns>Bytes; 0 where nothing tells.</returns>
    public static long Bytes(Func<string, string?> read)
    {
        var total = MachineBytes(read(Machine) ?? "");
        var limit = total;
        foreach (var line in (read(Groups) ?? "").Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            // hierarchy:controllers:path; version 2 is hierarchy 0 without controllers.
            if (line.Split(':', 3) is not [var hierarchy, var controllers, var path])
            {
                continue;
            }

            if (hierarchy == "0" && controllers.Length == 0)
            {
                limit = Smallest(limit, VersionTwo, path, "memory.max", read);
            }
            else if (controllers.Split(',').Contains("memory", StringComparer.Ordinal))
            {
                limit = Smallest(limit, VersionOne, path, "memory.limit_in_bytes", read);
            }
        }

        return limit;
    }

    /// <summary>The file system's, for <see cref="Bytes"/>.</summary>
    public static string? ReadFile(string path)
    {
        try
        {
            return File.Exists(path) ? ReadText(path) : null;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    // Small files are read on the stack, because the health monitor reads them twice a second. Larger ones fall back to ReadAllText, which allocates 8 KB.
    // ReadAllBytes trusts a file's length, which is wrong for some files of the kernel.
    private static string ReadText(string path)
    {
        Span<byte> bytes = stackalloc byte[4096];
        using var file = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.Read, bufferSize: 0);
        var count = file.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false);
        return count < bytes.Length ? Encoding.UTF8.GetString(bytes[..count]) : File.ReadAllText(path);
    }

    // A group is also held to the limits of those above it. Inside a container the path may be the host's, and only the root is to be seen.
    private static long Smallest(long limit, string root, string path, string file, Func<string, string?> read)
    {
        for (var group = path.TrimEnd('/'); ; group = group[..group.LastIndexOf('/')])
        {
            if (long.TryParse(read($"{root}{group}/{file}"), NumberStyles.AllowTrailingWhite, CultureInfo.InvariantCulture, out var bytes) && bytes > 0)
            {
                limit = limit == 0 ? bytes : Math.Min(limit, bytes);
            }

            if (!group.Contains('/', StringComparison.Ordinal))
            {
                return limit;
            }
        }
    }

    private static long MachineBytes(string meminfo)
    {
        foreach (var line in meminfo.AsSpan().EnumerateLines())
        {
            if (line.StartsWith("MemTotal:", StringComparison.Ordinal)
                && line.ToString().Split(' ', StringSplitOptions.RemoveEmptyEntries) is [_, var kilobytes, "kB"]
                && long.TryParse(kilobytes, NumberStyles.None, CultureInfo.InvariantCulture, out var number))
            {
                return number * 1024;
            }
        }

        return 0;
    }
}
