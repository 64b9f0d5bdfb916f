using System.Globalization;

namespace FlyMQ.Compatibility.Brokers;

/// <summary>Figures of a running process from /proc.</summary>
internal static class ProcessFacts
{
    /// <summary>Resident memory in bytes.</summary>
    public static long ResidentBytes(int pid) => StatusKilobytes(pid, "VmRSS:") * 1024;

    /// <summary>Resident memory without the files of programs and without compiled code, in bytes.</summary>
    public static long DataBytes(int pid) => StatusKilobytes(pid, "RssAnon:") * 1024;

    /// <summary>The highest resident memory so far, in bytes.</summary>
    public static long PeakResidentBytes(int pid) => StatusKilobytes(pid, "VmHWM:") * 1024;

    /// <summary>Resets the peak of resident memory.</summary>
    public static void ForgetPeak(int pid) => File.WriteAllText($"/proc/{pid}/clear_refs", "5");

    /// <summary>File descriptors that are open.</summary>
    public static int OpenHandles(int pid) => Directory.GetFileSystemEntries($"/proc/{pid}/fd").Length;

    /// <summary>The soft limit of them.</summary>
    public static double MaxHandles(int pid) => double.Parse(
        File.ReadLines($"/proc/{pid}/limits").First(l => l.StartsWith("Max open files", StringComparison.Ordinal)).Split(' ', StringSplitOptions.RemoveEmptyEntries)[3],
        CultureInfo.InvariantCulture);

    /// <summary>User and system time in seconds, as the system counts it: in hundredths.</summary>
    public static double CpuSeconds(int pid) => CpuSeconds($"/proc/{pid}");

    /// <summary>The same of the threads that have a name.</summary>
    public static double CpuSeconds(int pid, string threads) => Directory.GetDirectories($"/proc/{pid}/task").Where(thread => NameOf(thread) == threads).Sum(CpuSeconds);

    public static IReadOnlyList<string> ThreadNames(int pid) => [.. Directory.GetDirectories($"/proc/{pid}/task").Select(NameOf).OfType<string>()];

    private static string? NameOf(string thread)
    {
        try
        {
            return File.ReadAllText($"{thread}/comm").TrimEnd();
        }
        catch (IOException)
        {
            // The thread has ended.
            return null;
        }
    }

    private static double CpuSeconds(string folder)
    {
        var fields = File.ReadAllText($"{folder}/stat") is var stat ? stat[(stat.LastIndexOf(')') + 2)..].Split(' ') : [];
        return (double.Parse(fields[11], CultureInfo.InvariantCulture) + double.Parse(fields[12], CultureInfo.InvariantCulture)) / 100;
    }

    public static IReadOnlyList<int> Children(int pid)
    {
        var path = $"/proc/{pid}/task/{pid}/children";
        return File.Exists(path)
            ? [.. File.ReadAllText(path).Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(int.Parse)]
            : [];
    }

    /// <summary>The tracer's process id for each thread of a process. 0 means none.</summary>
    public static IReadOnlyList<int> Tracers(int pid)
    {
        var tracers = new List<int>();
        foreach (var thread in Directory.GetDirectories($"/proc/{pid}/task"))
        {
            try
            {
                const string field = "TracerPid:";
                var line = File.ReadLines(Path.Combine(thread, "status")).First(text => text.StartsWith(field, StringComparison.Ordinal));
                tracers.Add(int.Parse(line[field.Length..], CultureInfo.InvariantCulture));
            }
            catch (Exception gone) when (gone is IOException or InvalidOperationException)
            {
                // The thread ended between the two calls.
            }
        }

        return tracers;
    }

    private static long StatusKilobytes(int pid, string field)
    {
        var line = File.ReadLines($"/proc/{pid}/status").First(text => text.StartsWith(field, StringComparison.Ordinal));
        return long.Parse(line[field.Length..].Replace("kB", "", StringComparison.Ordinal).Trim(), CultureInfo.InvariantCulture);
    }
}
