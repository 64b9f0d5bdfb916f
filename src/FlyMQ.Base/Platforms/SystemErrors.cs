namespace FlyMQ.Base.Platforms;

/// <summary>Reads <see cref="Exception.HResult"/>: an errno on Linux and macOS, and a Win32 error on Windows.</summary>
public static class SystemErrors
{
    private const int Win32 = unchecked((int)0x80070000);
    private const int Win32TooManyOpenFiles = Win32 | 4,
        Win32AccessDenied = Win32 | 5,
        Win32SharingViolation = Win32 | 32,
        Win32HandleDiskFull = Win32 | 39,
        Win32DiskFull = Win32 | 112;
    private const int AccessDenied = 13,
        CrossDevice = 18,
        InvalidArgument = 22,
        SystemFileLimit = 23,
        ProcessFileLimit = 24,
        NoSpace = 28;

    private static int WouldBlock => OperatingSystem.IsLinux() ? 11 : 35;

    private static int QuotaExceeded => OperatingSystem.IsLinux() ? 122 : 69;

    public static bool IsFull(Exception error) =>
        error.HResult is NoSpace or Win32DiskFull or Win32HandleDiskFull || error.HResult == QuotaExceeded;

    public static bool IsOutOfHandles(Exception error) =>
        error.HResult is SystemFileLimit or ProcessFileLimit or Win32TooManyOpenFiles;

    /// <summary>This user lacks a right to the file.</summary>
    public static bool IsDenied(Exception error) =>
        error is UnauthorizedAccessException or IOException { HResult: AccessDenied or Win32AccessDenied };

    /// <summary>Another handle has the file, and one of the two does not share it.</summary>
    public static bool IsHeldByAnother(Exception error) =>
        error.HResult == Win32SharingViolation || error.HResult == WouldBlock;

    /// <summary>What a rename answers between two disks, and for a folder in a lower layer of overlayfs.</summary>
    public static bool IsCrossDevice(Exception error) => error.HResult == CrossDevice;

    /// <summary>What Windows answers to a rename or a deletion while another program has the file open.</summary>
    public static bool MayBeInUse(Exception error) => error.HResult is Win32SharingViolation or Win32AccessDenied;

    /// <summary>This user may not read the folder, or its file system has no flush.</summary>
    public static bool IsRefusedSync(Exception error) => error.HResult is AccessDenied or InvalidArgument;
}
