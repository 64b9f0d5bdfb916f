#pragma warning disable RS0030 // The seam is the one place that touches the system.
namespace FlyMQ.Base.Platforms;

/// <summary>Unix file modes. On Windows a file inherits the rights of its folder, and has no mode to read or set.</summary>
public static class FileRights
{
    public static UnixFileMode Of(string path) =>
        OperatingSystem.IsWindows() ? UnixFileMode.None : File.GetUnixFileMode(path);

    public static void Set(string path, UnixFileMode mode)
    {
        if (!OperatingSystem.IsWindows())
        {
            File.SetUnixFileMode(path, mode);
        }
    }

    public static DirectoryInfo CreateFolder(string path, UnixFileMode mode) =>
        OperatingSystem.IsWindows() ? Directory.CreateDirectory(path) : Directory.CreateDirectory(path, mode);

    /// <summary>Creates a file that only its owner can read. Fails if it exists.</summary>
    public static FileStream CreatePrivate(string path)
    {
        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write };
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        }

        return new FileStream(path, options);
    }
}
