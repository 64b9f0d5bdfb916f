using System.Collections.Immutable;
using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.Storage.Logs;
using FlyMQ.Storage.Segments;

namespace FlyMQ.Storage.Transactions;

/// <summary>
/// The files of one log's aborted transactions. They follow from the log, and count only as far as the partition and its
/// snapshots name them. So a crash or a cut leaves nothing to repair. Any thread.
/// </summary>
public sealed class AbortIndexes(SegmentFiles files, LogState state, SpaceWatch space)
{
    /// <summary>Small segments share a file, because each snapshot names all files.</summary>
    private const int LeastEntries = 4096;

    private ImmutableSortedSet<Offset> _names = [];

    public bool IsEmpty => _names.IsEmpty;

    public string PathOf(Offset name) => files.PathOf(name, LogFileNames.AbortIndex);

    public IFile OpenToRead(Offset name) => files.Files.Open(PathOf(name), FileOpenMode.Read);

    /// <summary>Notes a file of the log's folder.</summary>
    public void Add(Offset name) => ImmutableInterlocked.Update(ref _names, names => names.Add(name));

    /// <summary>Writes transactions behind those of the last index, or into a new one once a segment has begun.</summary>
    /// <returns>The index that has them durably; null while the disk has no room or no file can be opened.</returns>
    /// <exception cref="IOException"/>
    public AbortIndex? TryAppend(AbortIndex? last, ReadOnlySpan<AbortedTransaction> transactions)
    {
        var marker = transactions[0].LastOffset;
        var index =
            last is not null
            && (
                last.Count < LeastEntries
                || !Array.Exists(state.Segments, s => s.BaseOffset > last.First && s.BaseOffset <= marker)
            )
                ? last
                : new AbortIndex(this, marker, marker, Count: 0);
        if (!space.HasRoomForIndexes())
        {
            return null;
        }

        try
        {
            Add(index.First);
            using (var file = files.OpenOrCreate(PathOf(index.First)))
            {
                file.Write(AbortIndex.Encode(transactions), index.Count * AbortIndex.EntrySize);
                file.Flush();
            }

            return index with
            {
                Last = transactions[^1].LastOffset,
                Count = index.Count + transactions.Length,
            };
        }
        catch (StorageShortageException)
        {
            // They stay in memory, and the next attempt writes them again.
            return null;
        }
    }

    /// <summary>Deletes the files that begin below an offset.</summary>
    /// <exception cref="IOException"/>
    public void DeleteBelow(Offset offset)
    {
        foreach (var name in _names.TakeWhile(name => name < offset))
        {
            Delete(name);
        }
    }

    /// <exception cref="IOException"/>
    public void Delete(Offset name)
    {
        files.Delete(name, LogFileNames.AbortIndex);
        _ = ImmutableInterlocked.Update(ref _names, names => names.Remove(name));
    }
}
