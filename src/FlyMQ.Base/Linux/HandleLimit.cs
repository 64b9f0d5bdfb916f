using System.IO.Enumeration;
using System.Runtime.InteropServices;

namespace FlyMQ.Base.Linux;

/// <summary>The process's open files, and its limit of them.</summary>
internal static partial class HandleLimit
{
    private const int NumberOfFiles = 7,
        SizeOnly = 0x200;
    private const string OwnHandles = "/proc/self/fd";

    public static ulong? Soft => GetLimit(NumberOfFiles, out var limit) == 0 ? limit.Soft : null;

    /// <summary>Raises the soft limit to the hard one.</summary>
    public static (ulong Before, ulong After)? Raise()
    {
        if (GetLimit(NumberOfFiles, out var limit) != 0)
        {
            return null;
        }

        var isRaised = limit.Soft < limit.Hard && SetLimit(NumberOfFiles, limit with { Soft = limit.Hard }) == 0;
        return (limit.Soft, isRaised ? limit.Hard : limit.Soft);
    }

    /// <summary>How many are open; null where it is not known.</summary>
    public static int? CountOpen()
    {
        // Since Linux 6.2 the folder's size is the number. A list of ten thousand handles would take a third of a scrape's time.
        if (Statx(0, OwnHandles, 0, SizeOnly, out var folder) == 0 && folder.Size > 0)
        {
            return (int)folder.Size;
        }

        try
        {
            // The handle that lists the folder is in the list as well.
            return new FileSystemEnumerable<bool>(OwnHandles, static (ref FileSystemEntry _) => true).Count() - 1;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // There is none left to look with.
            return null;
        }
    }

    [LibraryImport("libc", EntryPoint = "getrlimit")]
    private static partial int GetLimit(int resource, out Limits limit);

    [LibraryImport("libc", EntryPoint = "setrlimit")]
    private static partial int SetLimit(int resource, in Limits limit);

    [LibraryImport("libc", EntryPoint = "statx", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Statx(int folder, string path, int flags, int wanted, out FileFacts facts);

    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct Limits(ulong Soft, ulong Hard);

    [StructLayout(LayoutKind.Explicit, Size = 256)]
    private readonly record struct FileFacts([field: FieldOffset(40)] long Size);
}
