using System.Globalization;
using System.Text;
using FlyMQ.Base.Files;
using FlyMQ.Metadata;

namespace FlyMQ.Replication.Local;

/// <summary>Keeps the <see cref="FolderGeneration"/> of a node of a cluster. One thread at a time.</summary>
public sealed class GenerationFile
{
    public const string Name = "generation";

    private readonly IFiles _files;
    private readonly string _path;
    private FolderGeneration _stored;

    public GenerationFile(IFiles files, string folder, Guid directoryId)
    {
        (_files, _path) = (files, Path.Combine(folder, Name));
        var text = files.FileExists(_path) ? Encoding.ASCII.GetString(AtomicFile.Read(files, _path)) : "";
        Found = _stored = new(directoryId, int.TryParse(text, CultureInfo.InvariantCulture, out var count) ? count : 0);
    }

    /// <summary>As the start has found it.</summary>
    public FolderGeneration Found { get; }

    /// <summary>Begins a generation for this start. The folder no longer looks old after that.</summary>
    /// <returns>The incarnation to register.</returns>
    public Guid CountStart(FolderGeneration registered)
    {
        try
        {
            return Store(Found.Next(registered)).ToIncarnation(Guid.NewGuid());
        }
        catch (StorageFullException)
        {
            // A node starts on a full disk too. It then registers the generation that the folder has.
            return Found.ToIncarnation(Guid.NewGuid(), isCounted: false);
        }
    }

    /// <summary>Begins a generation while the node runs.</summary>
    /// <exception cref="IOException"/>
    public FolderGeneration Advance() => Store(_stored.Next(default));

    private FolderGeneration Store(FolderGeneration next)
    {
        var text = string.Create(CultureInfo.InvariantCulture, $"{next.Count}\n");
        AtomicFile.Write(_files, _path, Encoding.ASCII.GetBytes(text));
        return _stored = next;
    }
}
