using System.Globalization;
using System.Text;
using FlyMQ.Files;
using FlyMQ.Metadata;

namespace FlyMQ.Hosting.Running;

/// <summary>Keeps the <see cref="FolderStarts"/> of a node of a cluster.</summary>
internal sealed class StartCountFile
{
    public const string Name = "start-count";

    private readonly IFiles _files;
    private readonly string _path;

    public StartCountFile(IFiles files, string folder, Guid directoryId)
    {
        (_files, _path) = (files, Path.Combine(folder, Name));
        var text = files.FileExists(_path) ? Encoding.ASCII.GetString(AtomicFile.Read(files, _path)) : "";
        Starts = new(directoryId, int.TryParse(text, CultureInfo.InvariantCulture, out var count) ? count : 0);
    }

    /// <summary>As the start has found them.</summary>
    public FolderStarts Starts { get; }

    /// <summary>Counts this start durably. The folder no longer looks old after that.</summary>
    /// <returns>The incarnation to register.</returns>
    public Guid Count(FolderStarts registered)
    {
        var next = Starts.Next(registered);
        try
        {
            var text = string.Create(CultureInfo.InvariantCulture, $"{next.Count}\n");
            AtomicFile.Write(_files, _path, Encoding.ASCII.GetBytes(text));
            return next.ToIncarnation(Guid.NewGuid());
        }
        catch (StorageFullException)
        {
            // A node starts on a full disk too. It then registers the count that the folder has.
            return Starts.ToIncarnation(Guid.NewGuid());
        }
    }
}
