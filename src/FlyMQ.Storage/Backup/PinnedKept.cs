using FlyMQ.Files;
using FlyMQ.Storage.Kept;

namespace FlyMQ.Storage.Backup;

/// <summary>The kept files of a data folder. The broker frees nothing of a file that another process has open.</summary>
internal sealed class PinnedKept(IFiles files, string journalFolder) : IKeptBytes, IDisposable
{
    private readonly KeptFolder _folder = new(files, journalFolder);
    private readonly Dictionary<long, IFile> _open = [];
    private long _newest;

    /// <summary>Called after the checkpoint is read, and before any log is pinned. A further call opens only the new files.</summary>
    /// <param name="replayedFrom">The checkpoint's generation. No earlier file can still come.</param>
    public void Pin(long replayedFrom)
    {
        _newest = Math.Max(_newest, replayedFrom - 1);
        foreach (var generation in _folder.List().Where(generation => !_open.ContainsKey(generation)))
        {
            _newest = Math.Max(_newest, generation);
            try
            {
                _open[generation] = files.Open(_folder.PathOf(generation), FileOpenMode.Read);
            }
            catch (FileNotFoundException)
            {
                // No log refers to it any more.
            }
        }
    }

    // The checkpoint covers nothing of a later file. The copy of the journal has those batches.
    public bool TryRead(Span<byte> destination, KeptPlace place) =>
        place.Generation <= _newest
        && (
            _open.GetValueOrDefault(place.Generation)?.Read(destination, place.Position) == destination.Length
                ? true
                : throw new EndOfStreamException($"{_folder.PathOf(place.Generation)} is missing or too short.")
        );

    public void Dispose()
    {
        foreach (var file in _open.Values)
        {
            file.Dispose();
        }
    }
}
