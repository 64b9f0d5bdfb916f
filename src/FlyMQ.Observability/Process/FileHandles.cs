using System.IO.Enumeration;
using System.Runtime.InteropServices;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Observability.Process;

/// <summary>
/// The process's limit of open files: a broker holds some for every partition in use, and one for every connection. The runtime
/// raises it by itself under the JIT, and not in a native binary.
/// </summary>
internal static partial class FileHandles
{
    /// <summary>Below this a broker with some thousand partitions in use meets the limit.</summary>
    private const ulong Comfortable = 16_384;

    private const int NumberOfFiles = 7, SizeOnly = 0x200;
    private const string OwnHandles = "/proc/self/fd";

    /// <summary>Raises the soft limit to the hard one; the limit that then holds, null where it is not known.</summary>
    /// <param name="raised">Told the new limit and the former one.</param>
    /// <param name="few">Told instead when the new limit is low.</param>
    public static ulong? Raise(Action<ulong, ulong> raised, Action<ulong, ulong> few)
    {
        if (!OperatingSystem.IsLinux() || GetLimit(NumberOfFiles, out var limit) != 0)
        {
            return null;
        }

        var before = limit.Soft;
        if (limit.Soft < limit.Hard)
        {
            var wanted = limit with { Soft = limit.Hard };
            if (SetLimit(NumberOfFiles, in wanted) == 0)
            {
                limit = wanted;
            }
        }

        if (limit.Soft < Comfortable)
        {
            few(limit.Soft, before);
        }
        else
        {
            raised(limit.Soft, before);
        }

        return limit.Soft;
    }

    /// <summary>How many are open; null where it is not known.</summary>
    public static int? CountOpen()
    {
        if (!OperatingSystem.IsLinux())
        {
            return null;
        }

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

    /// <summary>The most there may be; null where it is not known.</summary>
    public static ulong? Limit() => OperatingSystem.IsLinux() && GetLimit(NumberOfFiles, out var limit) == 0 ? limit.Soft : null;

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
