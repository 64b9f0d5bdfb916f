using FlyMQ.Base.Files;

namespace FlyMQ.Security.Audit.Reading;

/// <summary>The files of a trail at one moment. The broker may archive <c>audit.log</c> while they are read, so it is held open from the beginning.</summary>
internal sealed class TrailSnapshot : IDisposable
{
    private readonly IFiles _files;
    private readonly string _currentPath;
    private IFile? _current;

    private TrailSnapshot(IFiles files, IReadOnlyList<string> paths, string currentPath, IFile? current)
    {
        _files = files;
        Paths = paths;
        _currentPath = currentPath;
        _current = current;
        HasCurrent = current is not null;
    }

    /// <summary>Whether <c>audit.log</c> exists, even if it is empty.</summary>
    public bool HasCurrent { get; }

    /// <summary>The files in the order of their lines.</summary>
    public IReadOnlyList<string> Paths { get; }

    public static TrailSnapshot Take(IFiles files, string folder)
    {
        var path = Path.Combine(folder, TrailNames.Current);
        while (true)
        {
            var current = OpenOrNull(files, path);
            try
            {
                var paths = TrailFiles.InOrder(files, folder);
                if (current is null ? !paths.Contains(path) : current.PlaceOf(path) == FilePlace.Here)
                {
                    var snapshot = new TrailSnapshot(files, paths, path, current);
                    current = null;
                    return snapshot;
                }
            }
            catch (FileNotFoundException) when (files.FolderExists(folder))
            {
                // An archive was compressed or deleted after the folder was listed.
            }
            finally
            {
                current?.Dispose();
            }
        }
    }

    /// <summary>Opens each file at most once.</summary>
    /// <returns>Null for an archive that retention has deleted since.</returns>
    public TrailLines? Open(string path)
    {
        if (path == _currentPath && _current is { } current)
        {
            _current = null;
            return TrailLines.Of(current);
        }

        try
        {
            return TrailLines.Open(_files, path);
        }
        catch (FileNotFoundException)
        {
            return null;
        }
    }

    public void Dispose() => _current?.Dispose();

    private static IFile? OpenOrNull(IFiles files, string path)
    {
        try
        {
            return files.Open(path, FileOpenMode.Read);
        }
        catch (FileNotFoundException)
        {
            return null;
        }
    }
}
