namespace FlyMQ.Files;

/// <summary>The size of a file system, and the part of it that this user can still fill.</summary>
/// <remarks>
/// Blocks count in <c>f_frsize</c>. .NET's <c>DriveInfo</c> multiplies them by <c>f_bsize</c>, the preferred size of a
/// transfer, which is 256 times as much on virtiofs.
/// </remarks>
public readonly record struct DiskSpace(long TotalBytes, long FreeBytes)
{
    /// <exception cref="IOException">The path does not exist, or its file system does not answer.</exception>
    public static DiskSpace Of(string path) => Of(LibC.FileSystemOf(path));

    internal static DiskSpace Of(in LibC.FileSystem found)
    {
        UInt128 unit = found.FragmentBytes > 0 ? found.FragmentBytes : found.TransferBytes;
        return new(long.CreateSaturating(found.Blocks * unit), long.CreateSaturating(found.AvailableBlocks * unit));
    }
}
