using System.Globalization;
using System.Runtime.InteropServices;

namespace FlyMQ.Load.Cluster;

/// <summary>The CPU time of another process. /proc counts in hundredths of a second, too coarse for an idle one.</summary>
internal static partial class CpuClock
{
    public static double SecondsOf(int processId) =>
        GetClock(processId, out var clock) == 0 && GetTime(clock, out var time) == 0
            ? time.Seconds + (time.Nanoseconds / 1e9)
            : throw new IOException($"Process {processId} has ended.");

    /// <summary>The part of it that Java's compiler threads have taken.</summary>
    public static double CompilerSecondsOf(int processId) =>
        Directory.GetDirectories($"/proc/{processId}/task").Sum(CompilerSecondsOf);

    private static double CompilerSecondsOf(string thread)
    {
        try
        {
            // After the name in brackets, fields 12 and 13 are user and system time in hundredths of a second.
            var stat = File.ReadAllText(Path.Combine(thread, "stat")).Split(" CompilerThre) ");
            return stat is [_, var fields]
                ? fields.Split(' ')[11..13].Sum(ticks => long.Parse(ticks, CultureInfo.InvariantCulture)) / 100.0
                : 0;
        }
        catch (IOException)
        {
            // The thread has ended, which no compiler does.
            return 0;
        }
    }

    [LibraryImport("libc", EntryPoint = "clock_getcpuclockid")]
    private static partial int GetClock(int processId, out int clock);

    [LibraryImport("libc", EntryPoint = "clock_gettime")]
    private static partial int GetTime(int clock, out TimeSpec time);

    private readonly record struct TimeSpec(long Seconds, long Nanoseconds);
}
