using System.Runtime.InteropServices;

namespace FlyMQ.Storage.Tests;

/// <summary>Tests may run as root, who may do everything. This changes the user for the file system, and for one thread only.</summary>
internal static partial class Nobody
{
    private const int Id = 65534;

    public static void Does(Action action)
    {
        // Version 3 of the header, and two words each of effective, permitted and inheritable capabilities.
        uint[] header = [0x20080522, 0],
            before = new uint[6];
        Assert.Equal(0, GetCapabilities(header, before));
        var user = SetFileSystemUser(Id);
        Assert.Equal(0, SetCapabilities(header, [0, before[1], before[2], 0, before[4], before[5]]));
        try
        {
            action();
        }
        finally
        {
            _ = SetFileSystemUser(user);
            _ = SetCapabilities(header, before);
        }
    }

    [LibraryImport("libc", EntryPoint = "capget")]
    private static partial int GetCapabilities(Span<uint> header, Span<uint> sets);

    [LibraryImport("libc", EntryPoint = "capset")]
    private static partial int SetCapabilities(Span<uint> header, ReadOnlySpan<uint> sets);

    [LibraryImport("libc", EntryPoint = "setfsuid")]
    private static partial int SetFileSystemUser(int user);
}
