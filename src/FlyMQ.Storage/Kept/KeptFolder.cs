using System.Globalization;
using FlyMQ.Base.Files;

namespace FlyMQ.Storage.Kept;

/// <summary>
/// The folder <c>journal/kept</c>. Its files are the journal's until a checkpoint covers them, and afterwards hold
/// batches of segments. Each is named by its generation, and is never written again.
/// </summary>
public sealed class KeptFolder(IFiles files, string journalFolder)
{
    private const string Suffix = ".kept";
    private const int Digits = 16;

    private bool _isNameOnDisk;

    public string Folder { get; } = Path.Combine(journalFolder, "kept");

    /// <summary>An empty file. The collector frees nothing while another process has it open.</summary>
    public string PinPath => Path.Combine(Folder, "backup-pin");

    public string PathOf(long generation) =>
        Path.Combine(Folder, string.Create(CultureInfo.InvariantCulture, $"{generation:x16}{Suffix}"));

    /// <summary>The generations of the files, ascending.</summary>
    public List<long> List()
    {
        List<long> generations = [];
        foreach (var (name, _, _) in files.FolderExists(Folder) ? files.List(Folder) : [])
        {
            if (
                name.Length == Digits + Suffix.Length
                && name.EndsWith(Suffix, StringComparison.Ordinal)
                && long.TryParse(name.AsSpan(0, Digits), NumberStyles.AllowHexSpecifier, null, out var generation)
            )
            {
                generations.Add(generation);
            }
        }

        return generations;
    }

    /// <summary>The paths of the files that a replay from a generation reads.</summary>
    public List<string> PathsFrom(long generation) => [.. List().Where(found => found >= generation).Select(PathOf)];

    /// <summary>Lets the system begin to read batches.</summary>
    public void ReadAhead(IEnumerable<PlaceEntry> entries)
    {
        try
        {
            foreach (var ofFile in entries.GroupBy(entry => entry.Place.Generation))
            {
                using var file = files.Open(PathOf(ofFile.Key), FileOpenMode.Read);
                foreach (var entry in ofFile)
                {
                    file.ReadAhead(entry.Place.Position, entry.Length);
                }
            }
        }
        catch (IOException)
        {
            // Whoever reads those batches meets the same error. The reader of earlier ones should not.
        }
    }

    /// <summary>Makes a file for the journal's writer. Its name is on disk when this returns.</summary>
    /// <exception cref="StorageShortageException">A later call takes over what this one has left.</exception>
    public IFile Create(long generation, int bytes)
    {
        files.CreateFolderUnsynced(Folder);
        var file = files.Open(PathOf(generation), FileOpenMode.OpenOrCreate, FileAccessHint.DirectDataSync);
        try
        {
            file.Preallocate(bytes);
            file.Truncate(bytes);
            files.SyncFolder(Folder);
            if (!_isNameOnDisk)
            {
                files.SyncFolder(journalFolder);
                _isNameOnDisk = true;
            }

            return file;
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }
}
