using System.ComponentModel;
using System.Globalization;
using System.Runtime.InteropServices;
using FlyMQ.Base.Files;
using Microsoft.Win32.SafeHandles;

namespace FlyMQ.Base.Linux;

/// <summary>System calls that .NET has no methods for. The constants are Linux's.</summary>
internal static partial class LibC
{
    public const int ReadOnly = 0, ReadWrite = 2, Create = 0x40, Exclusive = 0x80, DataSync = 0x1000, CloseOnExec = 0x80000;
    private const int GetFlags = 3, SetFlags = 4, SetSignal = 10, SetLease = 1024, WriteLease = 1, NoLease = 2, UrgentSignal = 23;
    public const int NotFound = 2;
    private const int MayWrite = 2, CurrentFolder = -100, DescriptorItself = 0x1000;

    // Of ext4 and XFS. Others may keep the pages, and so their errors, elsewhere: the files of overlayfs do.
    private const uint Ext4 = 0xEF53, Xfs = 0x58465342;

    /// <summary>Asks statx for the number of names and for the inode.</summary>
    private const uint Identity = 0x4 | 0x100;

    public const int LockExclusive = 2, LockNonBlocking = 4, KeepSize = 1, PunchHole = 2, SeekData = 3, WillNeed = 3, NotNeeded = 4, WantsHugePages = 14;
    public const int ReadAndWritePages = 0x1 | 0x2, PrivateMemory = 0x2 | 0x20;
    public const uint AwaitWriting = 1, StartWriting = 2;
    public const int NotPermitted = 1, WouldBlock = 11, AccessDenied = 13, InvalidArgument = 22, SystemFileLimit = 23, ProcessFileLimit = 24, NoSpace = 28, NotSeekable = 29, NotImplemented = 38, NotSupported = 95, QuotaExceeded = 122;

    // These two differ between processor architectures.
    public static readonly int Direct = RuntimeInformation.ProcessArchitecture is Architecture.Arm64 or Architecture.Arm ? 0x10000 : 0x4000;
    public static readonly int Folder = RuntimeInformation.ProcessArchitecture is Architecture.Arm64 or Architecture.Arm ? 0x4000 : 0x10000;

    public static int LastError => Marshal.GetLastPInvokeError();

    [LibraryImport("libc", EntryPoint = "open", StringMarshalling = StringMarshalling.Utf8, SetLastError = true)]
    public static partial int Open(string path, int flags, int mode);

    [LibraryImport("libc", EntryPoint = "fsync", SetLastError = true)]
    public static partial int Fsync(int descriptor);

    [LibraryImport("libc", EntryPoint = "fdatasync", SetLastError = true)]
    public static partial int Fdatasync(SafeHandle descriptor);

    [LibraryImport("libc", EntryPoint = "syncfs", SetLastError = true)]
    public static partial int Syncfs(int descriptor);

    [LibraryImport("libc", EntryPoint = "flock", SetLastError = true)]
    public static partial int Flock(SafeHandle descriptor, int operation);

    [LibraryImport("libc", EntryPoint = "sync_file_range", SetLastError = true)]
    public static partial int SyncFileRange(SafeHandle descriptor, long offset, long length, uint flags);

    [LibraryImport("libc", EntryPoint = "posix_fadvise")]
    public static partial int Advise(SafeHandle descriptor, long offset, long length, int advice);

    [LibraryImport("libc", EntryPoint = "mmap", SetLastError = true)]
    public static partial nint Map(nint address, nuint length, int protection, int flags, int descriptor, long offset);

    [LibraryImport("libc", EntryPoint = "munmap")]
    public static partial int Unmap(nint address, nuint length);

    [LibraryImport("libc", EntryPoint = "mincore", SetLastError = true)]
    public static partial int PagesInCache(nint address, nuint length, Span<byte> states);

    [LibraryImport("libc", EntryPoint = "madvise")]
    public static partial int AdviseMemory(nint address, nuint length, int advice);

    [LibraryImport("libc", EntryPoint = "lseek")]
    public static partial long Seek(SafeHandle descriptor, long offset, int whence);

    [LibraryImport("libc", EntryPoint = "fallocate", SetLastError = true)]
    public static partial int Fallocate(SafeHandle descriptor, int mode, long offset, long length);

    [LibraryImport("libc", EntryPoint = "statx", StringMarshalling = StringMarshalling.Utf8, SetLastError = true)]
    private static partial int Statx(SafeHandle descriptor, string path, int flags, uint mask, out FileIdentity identity);

    [LibraryImport("libc", EntryPoint = "statx", StringMarshalling = StringMarshalling.Utf8, SetLastError = true)]
    private static partial int Statx(int folder, string path, int flags, uint mask, out FileIdentity identity);

    /// <summary>Opens a file once more, with O_DIRECT. Readers use the first handle meanwhile, and the path may name another file by now.</summary>
    /// <returns>Null if the file system has no O_DIRECT, or the process has no handle left.</returns>
    public static SafeFileHandle? TryOpenDirect(SafeFileHandle file) =>
        Open(string.Create(CultureInfo.InvariantCulture, $"/proc/self/fd/{file.DangerousGetHandle()}"), ReadWrite | Direct | CloseOnExec, 0) is >= 0 and var descriptor
            ? new SafeFileHandle(descriptor, ownsHandle: true)
            : null;

    /// <summary>The identity of an open file.</summary>
    public static FileIdentity IdentityOf(SafeHandle file, string path) => Statx(file, "", DescriptorItself, Identity, out var found) == 0 ? found : throw Failure("statx", path);

    /// <summary>The identity of the file that a path names; null when it names none.</summary>
    public static FileIdentity? IdentityOf(string path) =>
        Statx(CurrentFolder, path, 0, Identity, out var found) == 0 ? found : LastError == NotFound ? null : throw Failure("statx", path);

    /// <summary>True when <see cref="SyncFileRange"/> reports each error of a file that any earlier write to the disk met.</summary>
    public static bool KeepsWriteErrors(SafeHandle file) => IsOnExt4OrXfs(file);

    public static bool IsOnExt4OrXfs(string path) => FileSystemOf(path).Type is Ext4 or Xfs;

    public static bool IsOnXfs(SafeHandle file) => Fstatfs(file, out var found) == 0 && found.Type == Xfs;

    /// <inheritdoc cref="IFile.HasOtherHandles"/>
    public static bool HasOtherHandles(SafeHandle file) => IsOnExt4OrXfs(file) && !IsOnlyHandle(file) && LastError == WouldBlock;

    private static bool IsOnExt4OrXfs(SafeHandle file) => Fstatfs(file, out var found) == 0 && found.Type is Ext4 or Xfs;

    /// <summary>
    /// Linux grants a write lease only to the sole handle of a file. The lease is given back at once. An open in between sends the holder a signal: SIGIO would end the process, and SIGURG is ignored.
    /// Only two file systems are believed, because overlayfs grants the lease for a file that another process has mapped.
    /// </summary>
    public static bool IsOnlyHandle(SafeHandle file) =>
        IsOnExt4OrXfs(file) && Fcntl(file, SetSignal, UrgentSignal) == 0 && Fcntl(file, SetLease, WriteLease) == 0 && Fcntl(file, SetLease, NoLease) == 0;

    /// <summary>True if Linux refuses every lease, because the file belongs to another user.</summary>
    public static bool IsLeaseForbidden(SafeHandle file) => Fcntl(file, SetLease, NoLease) != 0 && LastError == AccessDenied;

    [LibraryImport("libc", EntryPoint = "fcntl", SetLastError = true)]
    private static partial int Fcntl(SafeHandle descriptor, int command, nint argument);

    /// <summary>Takes O_DIRECT from an open file, which keeps O_DSYNC. False if it had none.</summary>
    public static bool TryEndDirect(SafeHandle file) => Fcntl(file, GetFlags, 0) is >= 0 and var flags && (flags & Direct) != 0 && Fcntl(file, SetFlags, flags & ~Direct) == 0;

    public static FileSystem FileSystemOf(string path) => Statfs(path, out var found) == 0 ? found : throw Failure("statfs", path);

    /// <inheritdoc cref="IFiles.FreeInodes"/>
    public static long FreeInodes(string path) =>
        Statfs(path, out var found) != 0 ? throw Failure("statfs", path) : found.Inodes == 0 ? long.MaxValue : (long)Math.Min(found.FreeInodes, long.MaxValue);

    [LibraryImport("libc", EntryPoint = "statfs", StringMarshalling = StringMarshalling.Utf8, SetLastError = true)]
    private static partial int Statfs(string path, out FileSystem found);

    [LibraryImport("libc", EntryPoint = "fstatfs", SetLastError = true)]
    private static partial int Fstatfs(SafeHandle descriptor, out FileSystem found);

    [LibraryImport("libc", EntryPoint = "sendfile", SetLastError = true)]
    public static partial nint SendFile(SafeHandle socket, SafeHandle file, ref long offset, nint count);

    /// <summary>Why this user may not write to a path; 0 if it may.</summary>
    public static int WriteErrorOf(string path) => Access(path, MayWrite) == 0 ? 0 : LastError;

    [LibraryImport("libc", EntryPoint = "access", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Access(string path, int mode);

    [LibraryImport("libc", EntryPoint = "_exit")]
    public static partial void Exit(int code);

    /// <summary>The exception for the call that failed last.</summary>
    public static IOException Failure(string call, string path)
    {
        var error = LastError;
        var message = $"{call} {path}: {new Win32Exception(error).Message} (errno {error})";
        return error switch
        {
            NoSpace or QuotaExceeded => new StorageFullException(message),
            ProcessFileLimit or SystemFileLimit => TooManyOpenFiles(error, message),
            NotFound => new FileNotFoundException(message, path),
            _ => new IOException(message, error),
        };
    }

    /// <summary>An exception that says which limit of open files was reached and how to raise it.</summary>
    public static TooManyOpenFilesException TooManyOpenFiles(int error, string message, Exception? inner = null) => new(
        error == SystemFileLimit
            ? $"{message}: all files that the system may open are (fs.file-max)."
            : string.Create(
                CultureInfo.InvariantCulture,
                $"{message}: the process may open {HandleLimit.Soft ?? 0} files and connections, and has. Raise the limit (LimitNOFILE of systemd, ulimit -n)."),
        inner);

    /// <summary>The beginning of Linux's <c>struct statfs</c>, with room for the rest.</summary>
    [StructLayout(LayoutKind.Explicit, Size = 256)]
    public readonly record struct FileSystem(
        [field: FieldOffset(0)] uint Type, [field: FieldOffset(8)] ulong TransferBytes, [field: FieldOffset(16)] ulong Blocks, [field: FieldOffset(32)] ulong AvailableBlocks,
        [field: FieldOffset(40)] ulong Inodes, [field: FieldOffset(48)] ulong FreeInodes, [field: FieldOffset(72)] ulong FragmentBytes);
}
