using FlyMQ.Base.Files;
using FlyMQ.Storage.Kept;

namespace FlyMQ.Storage.Backup;

/// <summary>
/// The kept files of a data folder. The broker frees nothing while another process has its pin open. Without a pin, as
/// with release 0.2.0, it spares only the files that are open themselves.
/// </summary>
internal sealed class PinnedKept(IFiles files, string journalFolder) : IKeptBytes, IDisposable
{
    private readonly KeptFolder _folder = new(files, journalFolder);
    private readonly Dictionary<long, IFile> _open = [];
    private IFile? _pin;
    private (long Generation, IFile? File) _lastRead;
    private long _newest;

    /// <summary>Called after the checkpoint is read, and before any log is pinned. A further call opens only the new files.</summary>
    /// <param name="replayedFrom">The checkpoint's generation. No earlier file can still come.</param>
    public void Pin(long replayedFrom)
    {
        _pin ??= files.FileExists(_folder.PinPath) ? TryOpen(_folder.PinPath) : null;
        _newest = Math.Max(_newest, replayedFrom - 1);
        foreach (var generation in _folder.List().Where(generation => !_open.ContainsKey(generation)))
        {
            _newest = Math.Max(_newest, generation);
            // No log refers to a file that is gone by now.
            if (_pin is null && TryOpen(_folder.PathOf(generation)) is { } file)
            {
                _open[generation] = file;
            }
        }
    }

    // The checkpoint covers nothing of a later file. The copy of the journal has those batches.
    public bool TryRead(Span<byte> destination, KeptPlace place) =>
        place.Generation <= _newest
        && (
            FileOf(place.Generation)?.Read(destination, place.Position) == destination.Length
                ? true
                : throw new EndOfStreamException($"{_folder.PathOf(place.Generation)} is missing or too short.")
        );

    public void Dispose()
    {
        _pin?.Dispose();
        _lastRead.File?.Dispose();
        foreach (var file in _open.Values)
        {
            file.Dispose();
        }
    }

    private IFile? FileOf(long generation)
    {
        if (_open.TryGetValue(generation, out var file))
        {
            return file;
        }

        if (_lastRead.Generation != generation)
        {
            _lastRead.File?.Dispose();
            _lastRead = (generation, TryOpen(_folder.PathOf(generation)));
        }

        return _lastRead.File;
    }

    private IFile? TryOpen(string path)
    {
        try
        {
            return files.Open(path, FileOpenMode.Read);
        }
        catch (IOException e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            return null;
        }
    }
}
