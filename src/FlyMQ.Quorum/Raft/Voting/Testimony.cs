using FlyMQ.Metadata;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Quorum.Nodes;

namespace FlyMQ.Quorum.Raft.Voting;

/// <summary>What a voter knows of the past of another, which has started and asks.</summary>
/// <param name="HeldIndex">A committed entry that the asker has had on its disk. No log ever loses that.</param>
/// <param name="Registered">The last generation of the asker's folder that this voter has heard of.</param>
internal sealed record Testimony(long HeldIndex, FolderGeneration Registered)
{
    /// <summary>The <see cref="NodeApi.Standing"/> request that asks for one.</summary>
    public static readonly Question Request = new(1);

    /// <summary>Nodes that stop together differ by fewer generations, even if one of them has just begun a new one.</summary>
    private const int OutdatedAfter = 3;

    public static Testimony Read(ref MetadataReader reader) => new(reader.Int(), new(reader.Uuid(), reader.Int32()));

    public void Write(MetadataWriter writer)
    {
        writer.Int(HeldIndex);
        writer.Uuid(Registered.DirectoryId);
        writer.Int(Registered.Count);
    }

    /// <summary>True if this voter had been away for minutes when the asker's log ended, and so knows nothing later.</summary>
    /// <param name="logged">The asker's last generation in its own log. Its file may count on without a quorum.</param>
    public bool IsOutdated(FolderGeneration logged) =>
        logged.Count - (logged.DirectoryId == Registered.DirectoryId ? Registered.Count : 0) >= OutdatedAfter;

    /// <returns>What shows that the asker's folder is an old copy; null if nothing does.</returns>
    public string? Against(FolderGeneration folder, long lastIndex) =>
        folder.IsOlderThan(Registered) ? $"knows of its generation {Registered.Count}, and it has {folder.Count}"
        : lastIndex < HeldIndex ? $"has seen entry {HeldIndex} in its metadata log, which ends at {lastIndex}"
        : null;
}
