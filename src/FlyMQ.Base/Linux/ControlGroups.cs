#pragma warning disable RS0030 // The seam is the one place that touches the system.
using System.Globalization;
using System.Text;

namespace FlyMQ.Base.Linux;

/// <summary>The smallest limit on memory of this process's control groups, or all of the machine's memory.</summary>
internal static class ControlGroups
{
    private const string Groups = "/proc/self/cgroup",
        Machine = "/proc/meminfo";
    private const string VersionTwo = "/sys/fs/cgroup",
        VersionOne = "/sys/fs/cgroup/memory";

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
            if (
                long.TryParse(
                    read($"{root}{group}/{file}"),
                    NumberStyles.AllowTrailingWhite,
                    CultureInfo.InvariantCulture,
                    out var bytes
                )
                && bytes > 0
            )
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
            if (
                line.StartsWith("MemTotal:", StringComparison.Ordinal)
                && line.ToString().Split(' ', StringSplitOptions.RemoveEmptyEntries) is [_, var kilobytes, "kB"]
                && long.TryParse(kilobytes, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            )
            {
                return number * 1024;
            }
        }

        return 0;
    }
}
