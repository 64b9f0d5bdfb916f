using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace FlyMQ.Base.Linux;

/// <summary>Gives what root creates to the owner of its folder, so that a service can start after <c>sudo flymq</c>.</summary>
internal static partial class FolderOwner
{
    private const int PathOnly = 0x200000,
        DescriptorItself = 0x1000;

    /// <summary>Asks statx for the type, the number of names, the user and the group.</summary>
    private const uint Wanted = 0x1 | 0x4 | 0x8 | 0x10;

    private const uint Root = 0,
        TypeBits = 0xF000,
        Directory = 0x4000;

    private static readonly int NoFollow = RuntimeInformation.ProcessArchitecture
        is Architecture.Arm64
            or Architecture.Arm
        ? 0x8000
        : 0x20000;

    /// <summary>Does nothing unless this process is root, the entry is root's, and its folder is another user's.</summary>
    /// <remarks>That user can put links there. So this works on descriptors, and follows no link to a file elsewhere.</remarks>
    /// <exception cref="IOException">The file system has failed.</exception>
    public static void Give(string path)
    {
        if (!Environment.IsPrivilegedProcess)
        {
            return;
        }

        var full = Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));
        using var folder = Handle(LibC.Open(Path.GetDirectoryName(full)!, PathOnly | LibC.CloseOnExec, 0), path);
        if (StatusOf(folder, path) is not { User: not Root } owner)
        {
            return;
        }

        using var entry = Handle(OpenAt(folder, Path.GetFileName(full), PathOnly | NoFollow | LibC.CloseOnExec), path);
        var status = StatusOf(entry, path);
        if (
            status.User == Root
            && (status.Names == 1 || (status.Mode & TypeBits) == Directory)
            && ChownAt(entry, "", owner.User, owner.Group, DescriptorItself) != 0
            // Root of a container, or of a network mount, may be able to write files that it cannot give away.
            && LibC.LastError
                is not (
                    LibC.NotPermitted
                    or LibC.AccessDenied
                    or LibC.InvalidArgument
                    or LibC.NotImplemented
                    or LibC.NotSupported
                )
        )
        {
            throw LibC.Failure("chown", path);
        }
    }

    private static SafeFileHandle Handle(int descriptor, string path) =>
        descriptor >= 0 ? new SafeFileHandle(descriptor, ownsHandle: true) : throw LibC.Failure("open", path);

    private static Status StatusOf(SafeHandle handle, string path) =>
        Statx(handle, "", DescriptorItself, Wanted, out var status) == 0 ? status : throw LibC.Failure("statx", path);

    [LibraryImport("libc", EntryPoint = "openat", StringMarshalling = StringMarshalling.Utf8, SetLastError = true)]
    private static partial int OpenAt(SafeHandle folder, string name, int flags);

    [LibraryImport("libc", EntryPoint = "fchownat", StringMarshalling = StringMarshalling.Utf8, SetLastError = true)]
    private static partial int ChownAt(SafeHandle folder, string name, uint user, uint group, int flags);

    [LibraryImport("libc", EntryPoint = "statx", StringMarshalling = StringMarshalling.Utf8, SetLastError = true)]
    private static partial int Statx(SafeHandle folder, string name, int flags, uint mask, out Status status);

    /// <summary>A part of Linux's <c>struct statx</c>.</summary>
    [StructLayout(LayoutKind.Explicit, Size = 256)]
    private readonly record struct Status(
        [field: FieldOffset(16)] uint Names,
        [field: FieldOffset(20)] uint User,
        [field: FieldOffset(24)] uint Group,
        [field: FieldOffset(28)] ushort Mode
    );
}
