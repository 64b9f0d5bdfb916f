namespace FlyMQ.Load.Compare;

/// <summary>Finds what the kernel tells about the disk that a folder is on.</summary>
internal static class BlockDevice
{
    /// <summary>The disk's folder in sysfs. For a partition it is the folder of the whole disk.</summary>
    /// <exception cref="IOException">The folder is on no disk.</exception>
    public static string Of(string folder)
    {
        var mount = File.ReadLines("/proc/self/mountinfo").Select(line => line.Split(' '))
            .Where(fields => (folder + '/').StartsWith(fields[4].TrimEnd('/') + '/', StringComparison.Ordinal)).MaxBy(fields => fields[4].Length)!;
        var device = new DirectoryInfo($"/sys/dev/block/{mount[2]}").ResolveLinkTarget(returnFinalTarget: true) ?? throw new IOException($"{mount[4]} is on no disk.");
        return Directory.Exists(Path.Combine(device.FullName, "queue")) ? device.FullName : Path.GetDirectoryName(device.FullName)!;
    }
}
