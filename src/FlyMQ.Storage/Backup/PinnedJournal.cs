using FlyMQ.Base.Files;
using FlyMQ.Storage.Journal;
using FlyMQ.Storage.Kept;
using FlyMQ.Storage.Recovery;

namespace FlyMQ.Storage.Backup;

/// <summary>
/// The journal from a checkpoint to its last whole record. No handle stops the broker from reusing these files after its next
/// checkpoint, so the copy is replayed to check it.
/// </summary>
internal sealed class PinnedJournal(IFiles files, StoreCheckpoint checkpoint) : IDisposable
{
    private const int ReadAhead = 1 << 20;

    private readonly List<IFile> _open = [];
    private readonly SortedList<long, (string Name, IFile File, long Length)> _byGeneration = [];
    private long _lastSequence;

    public long FirstGeneration => checkpoint.Generation;

    /// <summary>Finds the journal's present end, which becomes the moment of the backup.</summary>
    public void Pin(string folder)
    {
        var page = new byte[ChunkPool.PageSize];
        var kept = new KeptFolder(files, folder).PathsFrom(checkpoint.Generation);
        var reused = files.List(folder).Select(entry => entry.Name).Where(JournalReader.IsJournalFile);
        foreach (var name in reused.Concat(kept.Select(path => Path.GetRelativePath(folder, path))))
        {
            var file = files.Open(Path.Combine(folder, name), FileOpenMode.Read);
            _open.Add(file);
            var read = page.AsSpan(0, file.Read(page, 0));
            if (
                JournalRecord.TryRead(read, out var first)
                && first.HasIntactHeader(read)
                && first.Generation >= checkpoint.Generation
            )
            {
                _byGeneration[first.Generation] = (name, file, long.MaxValue);
            }
        }

        // The newest file may have no whole record yet.
        foreach (var (generation, last) in _byGeneration.Reverse().TakeWhile(_ => _lastSequence == 0))
        {
            _byGeneration[generation] = last with { Length = FindEnd(last.File, generation) };
        }
    }

    /// <exception cref="OvertakenException">The copy lacks records.</exception>
    public void CopyTo(string target)
    {
        files.CreateFolderUnsynced(target);
        foreach (var (name, file, length) in _byGeneration.Values)
        {
            files.CreateFolderUnsynced(Path.GetDirectoryName(Path.Combine(target, name))!);
            FileCopy.Write(files, file, length, Path.Combine(target, name));
        }

        var replayed = checkpoint.CoveredSequence;
        const string Lacking = "the journal was overwritten before it was copied, or is damaged";
        try
        {
            var reader = new JournalReader(files, target, isCovered: false);
            reader.RequireContinuation(checkpoint);
            reader.Replay(
                checkpoint.Generation,
                checkpoint.CoveredSequence,
                (record, _) => replayed = record.Sequence,
                (_, _) => { }
            );
        }
        catch (JournalDamagedException error)
        {
            throw new OvertakenException(Lacking, error);
        }

        if (replayed != Math.Max(_lastSequence, checkpoint.CoveredSequence))
        {
            throw new OvertakenException(Lacking);
        }
    }

    public void Dispose() => _open.ForEach(file => file.Dispose());

    // A copy of more could have a later flush behind one that was still being written, which a start takes for damage.
    private long FindEnd(IFile file, long generation)
    {
        var (position, length) = (0L, file.Length);
        using var window = new JournalWindow(file, length, ReadAhead);
        while (position < length)
        {
            var isRecord = JournalRecord.TryRead(Read(JournalRecord.HeaderSize), out var record);
            if (!isRecord && position % ChunkPool.PageSize != 0)
            {
                position += ChunkPool.PageSize - (position % ChunkPool.PageSize);
                continue;
            }

            if (
                !isRecord
                || record.Generation != generation
                || (position > 0 && record.Sequence != _lastSequence + 1)
                || record.PayloadLength > length - position - JournalRecord.HeaderSize
                || !record.IsWhole(Read(JournalRecord.HeaderSize + record.PayloadLength))
            )
            {
                break;
            }

            _lastSequence = record.Sequence;
            position += JournalRecord.SizeOf(record.PayloadLength);
        }

        return position;

        ReadOnlySpan<byte> Read(int count) =>
            window.TryRead(position, count, out var bytes)
                ? bytes
                : throw new IOException("The disk cannot read the journal's newest file.");
    }
}
