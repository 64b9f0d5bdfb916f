using System.Globalization;

namespace FlyMQ.Storage.Tests;

/// <summary>What Linux has counted for the calling thread.</summary>
internal static class ThreadCounters
{
    private const string Path = "/proc/thread-self/io";

    public static long BytesReadFromDisk => Read("read_bytes:");

    /// <summary>The system calls of the write family.</summary>
    public static long Writes => Read("syscw:");

    /// <summary>The bytes that those calls have taken.</summary>
    public static long BytesWritten => Read("wchar:");

    public static void SkipUnlessCountedIn(string folder) =>
        Assert.SkipUnless(new DriveInfo(folder).DriveType == DriveType.Fixed && File.Exists(Path), "The temporary folder is on no disk, or Linux does not count reads and writes.");

    private static long Read(string name) => long.Parse(File.ReadLines(Path).Single(line => line.StartsWith(name, StringComparison.Ordinal)).Split(' ')[1], CultureInfo.InvariantCulture);
}
