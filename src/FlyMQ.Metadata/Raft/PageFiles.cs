using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace FlyMQ.Metadata.Raft;

/// <summary>System calls for the files of the metadata. .NET cannot open a folder, ignores the error of a flush, and locks a file that it opens, which the library may have locked itself.</summary>
internal static partial class PageFiles
{
    // Linux has the same values on all processors.
    private const int ReadOnly = 0, ReadWrite = 2, CloseOnExec = 0x80000;
    private const int CurrentFolder = -100, SizeAndBlocks = 0x600;

    // Places in struct statx.
    private const int SizeAt = 40, BlocksAt = 48, FactsBytes = 256;

    /// <summary>Gives a file all blocks up to a length. What was written to it stays, also what the library writes meanwhile.</summary>
    /// <returns>False when the disk is full, or fails.</returns>
    public static bool TryFill(string path, int bytes)
    {
        // XFS would want room for the whole length again. Nor does a start flush twenty such files: if a power loss cuts one short, the next start fills it.
        if (HasBlocks(path, bytes))
        {
            return true;
        }

        using var file = Open(path, ReadWrite);
        return !file.IsInvalid && Allocate(file, 0, bytes) == 0 && Flush(file) == 0;
    }

    /// <summary>Whether a file has all blocks up to a length.</summary>
    public static bool HasBlocks(string path, int bytes)
    {
        Span<byte> facts = stackalloc byte[FactsBytes];
        return Look(CurrentFolder, path, 0, SizeAndBlocks, facts) == 0
            && BitConverter.ToInt64(facts[SizeAt..]) >= bytes && BitConverter.ToInt64(facts[BlocksAt..]) * 512 >= bytes;
    }

    /// <summary>Brings a file, or the names of a folder's files, to stable storage.</summary>
    /// <returns>False when the disk fails, or the process has no file handle left.</returns>
    public static bool TrySync(string path)
    {
        using var file = Open(path, ReadOnly);
        return !file.IsInvalid && Flush(file) == 0;
    }

    /// <summary>Brings an open file to stable storage.</summary>
    /// <exception cref="IOException">The disk fails.</exception>
    public static void Sync(SafeFileHandle file)
    {
        if (Flush(file) != 0)
        {
            throw new IOException($"fsync failed: {Marshal.GetLastPInvokeErrorMessage()}");
        }
    }

    private static SafeFileHandle Open(string path, int access) => new(Open(path, access | CloseOnExec, 0), ownsHandle: true);

    [LibraryImport("libc", EntryPoint = "open", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Open(string path, int flags, int mode);

    [LibraryImport("libc", EntryPoint = "statx", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Look(int folder, string path, int flags, uint wanted, Span<byte> facts);

    [LibraryImport("libc", EntryPoint = "posix_fallocate")]
    private static partial int Allocate(SafeHandle descriptor, long offset, long length);

    [LibraryImport("libc", EntryPoint = "fsync", SetLastError = true)]
    private static partial int Flush(SafeHandle descriptor);
}
