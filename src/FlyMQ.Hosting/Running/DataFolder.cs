using System.Globalization;
using FlyMQ.Base.Files;
using FlyMQ.Base.Platforms;

namespace FlyMQ.Hosting.Running;

/// <summary>The broker's folder, held against a second process for as long as this one lives (flock; it ends with the process, however that ends).</summary>
public sealed class DataFolder : IDisposable
{
    public const string LockName = ".lock";

    private readonly FileStream _lock;

    private DataFolder(string path, FileStream @lock)
    {
        Path = path;
        _lock = @lock;
    }

    public string Path { get; }

    /// <exception cref="StartException">It cannot be made, has a newer format, or another process has it.</exception>
    public static DataFolder Open(string path)
    {
        var full = System.IO.Path.GetFullPath(path);
        // Before the lock file and the health probe write to it.
        FolderIdentity.RequireKnownFormat(OsFiles.Instance, full);
        try
        {
            FolderRights.Create(full);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            throw new StartException($"The data folder {full} cannot be created: {error.Message} Choose another one with --data_dir or FLYMQ_DATA_DIR.", error);
        }

        var name = System.IO.Path.Combine(full, LockName);
        try
        {
            FolderRights.RequireUsable(full);
            var file = new FileStream(name, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None, bufferSize: 0);
            RequireLocked(file, full, name);
            Platform.Files.GiveToFolderOwner(name);
            WriteProcessId(file);
            return new DataFolder(full, file);
        }
        catch (UnauthorizedAccessException error)
        {
            throw new StartException($"The data folder {full} cannot be written: {error.Message}", error);
        }
        catch (IOException error) when (SystemErrors.IsHeldByAnother(error))
        {
            throw new StartException(InUse(full, name), error);
        }
        catch (IOException error)
        {
            throw new StartException($"The data folder {full} cannot be written: {error.Message}", error);
        }
    }

    public void Dispose() => _lock.Dispose();

    private static string InUse(string folder, string name) =>
        $"The data folder {folder} belongs to another broker that runs (it holds {name}). Stop it, or choose another folder with --data_dir.";

    private static void RequireLocked(FileStream file, string folder, string name)
    {
        string problem;
        try
        {
            if (Platform.Files.TryConfirmLock(file.SafeFileHandle, name))
            {
                return;
            }

            problem = InUse(folder, name);
        }
        catch (IOException error)
        {
            problem = $"The data folder {folder} cannot be locked against a second broker: {error.Message}. Mount it with locks, or choose another folder with --data_dir.";
        }

        file.Dispose();
        throw new StartException(problem);
    }

    private static void WriteProcessId(FileStream file)
    {
        var id = System.Text.Encoding.ASCII.GetBytes(Environment.ProcessId.ToString(CultureInfo.InvariantCulture));
        try
        {
            file.Write(id);
            file.SetLength(id.Length);
        }
        catch (IOException)
        {
            // The disk may be full. The lock holds without the id, which is for people to read.
        }
    }
}
