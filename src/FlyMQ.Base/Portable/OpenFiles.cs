#pragma warning disable RS0030 // The seam is the one place that touches the system.
using System.Globalization;
using FlyMQ.Base.Platforms;

namespace FlyMQ.Base.Portable;

/// <summary>
/// Lets callers rename, replace and delete open files as on Linux, within the rules of Windows. Windows neither
/// replaces an open file nor renames a folder that holds one, and a deleted file may keep its name until it is closed.
/// So each handle is closed for the change, and opened again at the new path. An open file that is deleted gets a
/// hidden name until its last handle is closed.
/// </summary>
/// <remarks>All paths are full ones.</remarks>
/// <param name="changing">Told each path just before the system is asked to rename, replace or delete it.</param>
internal sealed class OpenFiles(Action<string>? changing)
{
    private const string DeletedPrefix = ".flymq-deleted-";
    private const int Attempts = 10,
        PauseMs = 50;

    private readonly Lock _gate = new();
    private readonly Dictionary<string, List<PortableFile>> _open = [];

    // Files that were closed with bytes that no flush has covered.
    private readonly HashSet<string> _unflushed = [];

    public static bool IsDeleted(string path) =>
        Path.GetFileName(path.AsSpan()).StartsWith(DeletedPrefix, StringComparison.Ordinal);

    public PortableFile Open(string path, FileMode mode, FileAccess access, FileOptions options)
    {
        lock (_gate)
        {
            var file = new PortableFile(this, path, mode, access, options);
            Add(file);
            return file;
        }
    }

    public void Close(PortableFile file)
    {
        lock (_gate)
        {
            file.CloseHandle();
            if (!Remove(file))
            {
                return;
            }

            if (IsDeleted(file.Path))
            {
                Sweep(file.Path);
            }
            else if (file.TakeUnflushed())
            {
                _unflushed.Add(file.Path);
            }
        }
    }

    public void Rename(string from, string to)
    {
        lock (_gate)
        {
            if (_open.ContainsKey(to) && File.Exists(to) && File.Exists(from))
            {
                var hidden = HiddenIn(Path.GetDirectoryName(to)!);
                Move(
                    [from, to],
                    path => path == from ? to : hidden,
                    () => Change(from, to, () => File.Replace(from, to, hidden))
                );
                Sweep(hidden);
            }
            else
            {
                Move([from], _ => to, () => Change(from, to, () => File.Move(from, to, overwrite: true)));
            }

            if (_unflushed.Remove(from))
            {
                _unflushed.Add(to);
            }
        }
    }

    public void RenameFolder(string from, string to)
    {
        lock (_gate)
        {
            Move(Below(from, _open.Keys), Renamed, () => Change(from, to, () => Directory.Move(from, to)));
            foreach (var path in Below(from, _unflushed))
            {
                _unflushed.Remove(path);
                _unflushed.Add(Renamed(path));
            }
        }

        string Renamed(string path) => to + path[from.Length..];
    }

    public void Delete(string path)
    {
        lock (_gate)
        {
            if (_open.ContainsKey(path))
            {
                Hide(path, Path.GetDirectoryName(path)!);
            }
            else
            {
                Change(path, null, () => File.Delete(path));
            }

            _unflushed.Remove(path);
        }
    }

    public void DeleteFolder(string folder)
    {
        lock (_gate)
        {
            Below(folder, _open.Keys).ForEach(path => Hide(path, Path.GetDirectoryName(folder)!));
            Change(folder, null, () => Directory.Delete(folder, recursive: true));
            _unflushed.ExceptWith(Below(folder, _unflushed));
        }
    }

    /// <summary>Removes a file with a hidden name, unless a process still has it open.</summary>
    public void Sweep(string path)
    {
        lock (_gate)
        {
            try
            {
                if (!_open.ContainsKey(path))
                {
                    File.OpenHandle(path, FileMode.Open, FileAccess.Read, FileShare.None).Dispose();
                    changing?.Invoke(path);
                    File.Delete(path);
                }
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // It is in use, gone, or another user's. The next listing of its folder tries again.
            }
        }
    }

    /// <summary>Flushes each file that this process has written to, open or closed.</summary>
    public void FlushAll()
    {
        List<string> paths;
        lock (_gate)
        {
            _unflushed.UnionWith(
                _open.Where(file => file.Value.Exists(handle => handle.TakeUnflushed())).Select(file => file.Key)
            );
            paths = [.. _unflushed];
        }

        // One by one, so that others can open files in between.
        foreach (var path in paths)
        {
            lock (_gate)
            {
                if (_unflushed.Contains(path) && File.Exists(path))
                {
                    PortableFile.Flush(path);
                }

                _unflushed.Remove(path);
            }
        }
    }

    private static List<string> Below(string folder, IEnumerable<string> paths)
    {
        var prefix = folder + Path.DirectorySeparatorChar;
        return [.. paths.Where(path => path.StartsWith(prefix, StringComparison.Ordinal))];
    }

    private static string HiddenIn(string folder) =>
        Path.Combine(folder, DeletedPrefix + Guid.NewGuid().ToString("N", CultureInfo.InvariantCulture));

    private void Hide(string path, string folder)
    {
        var hidden = HiddenIn(folder);
        Move(
            [path],
            _ => hidden,
            () =>
            {
                if (File.Exists(path))
                {
                    Change(path, hidden, () => File.Move(path, hidden));
                }
            }
        );
        Sweep(hidden);
    }

    // Runs a change while the handles of these paths are closed. They follow their files if it succeeds.
    private void Move(List<string> paths, Func<string, string> newPathOf, Action change)
    {
        List<PortableFile> suspended = [];
        var isChanged = false;
        try
        {
            foreach (var file in paths.SelectMany(path => _open.GetValueOrDefault(path) ?? []).ToList())
            {
                if (file.TrySuspend())
                {
                    suspended.Add(file);
                }

                Remove(file);
            }

            change();
            isChanged = true;
        }
        finally
        {
            foreach (var file in suspended)
            {
                file.Resume(isChanged ? newPathOf(file.Path) : file.Path);
                Add(file);
            }
        }
    }

    // Virus scanners and indexers open new files for a moment.
    private void Change(string path, string? target, Action call)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                changing?.Invoke(path);
                if (target is not null)
                {
                    changing?.Invoke(target);
                }

                call();
                return;
            }
            catch (Exception e) when (attempt < Attempts && SystemErrors.MayBeInUse(e))
            {
                Thread.Sleep(TimeSpan.FromMilliseconds(PauseMs));
            }
        }
    }

    private void Add(PortableFile file)
    {
        if (!_open.TryGetValue(file.Path, out var handles))
        {
            _open[file.Path] = handles = [];
        }

        handles.Add(file);
    }

    private bool Remove(PortableFile file)
    {
        if (!_open.TryGetValue(file.Path, out var handles) || !handles.Remove(file))
        {
            return false;
        }

        if (handles.Count == 0)
        {
            _open.Remove(file.Path);
        }

        return true;
    }
}
