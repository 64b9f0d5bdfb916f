using FlyMQ.Base.Platforms;

namespace FlyMQ.Base.Files;

/// <summary>The size of a file system, and the part of it that this user can still fill.</summary>
public readonly record struct DiskSpace(long TotalBytes, long FreeBytes)
{
    /// <exception cref="IOException">The path does not exist, or its file system does not answer.</exception>
    public static DiskSpace Of(string path) => Platform.Files.SpaceOf(path);
}
