using System.Collections.Concurrent;
using FlyMQ.Records;
using FlyMQ.Files;
using FlyMQ.Storage.Segments;

namespace FlyMQ.Storage.Recovery;

/// <summary>
/// The producer snapshots of one log: on disk, and taken but not written yet. Taken under the log's gate, written by the settler, and flushed with the next
/// checkpoint. For one that is torn an older one and the log make up.
/// </summary>
/// <remarks>A file replaces segments and older snapshots only if it is intact: this process has written it or read it back, and no read has failed since.</remarks>
internal sealed class ProducerSnapshots(SegmentFiles files, SpaceWatch space, StorageEvents events)
{
    private readonly Lock _lock = new();
    private readonly SortedList<Offset, FileState> _onDisk = [];
    private readonly ConcurrentQueue<Offset> _unflushed = new();
    private readonly List<ProducerSnapshot> _pending = [];
    private int _damageVersion;

    private enum FileState
    {
        /// <summary>An earlier process has written it.</summary>
        Unread,
        Intact,

        /// <summary>The last read has failed, or found wrong bytes.</summary>
        Damaged,
    }

    /// <summary>No producer was known when the log ended here; 0 when nothing is said.</summary>
    public Offset NoneBelow { get; private set; } = Offset.Zero;

    /// <summary>The newest snapshot whose file is known to be intact; 0 when there is none.</summary>
    public Offset Newest
    {
        get
        {
            lock (_lock)
            {
                for (var i = _onDisk.Count - 1; i >= 0; i--)
                {
                    if (_onDisk.GetValueAtIndex(i) == FileState.Intact)
                    {
                        return _onDisk.GetKeyAtIndex(i);
                    }
                }

                return Offset.Zero;
            }
        }
    }

    /// <summary>The producers below this offset are known from a file, or there were none.</summary>
    public Offset KnownWithoutInlineBelow => Offset.Max(Newest, NoneBelow);

    /// <summary>The producers below this offset are known without reading batches, unless a snapshot is damaged.</summary>
    public Offset KnownBelow => Offset.Max(KnownWithoutInlineBelow, Inline.Settled?.Offset ?? Offset.Zero);

    /// <summary>Changes when a file is found damaged, and when it is intact again. A checkpoint that began before that must not rely on the files it has noted.</summary>
    public int DamageVersion => Volatile.Read(ref _damageVersion);

    public InlineSnapshots Inline { get; } = new();

    /// <summary>The snapshots that may not be flushed, in the order in which they became intact.</summary>
    public Offset[] Unflushed => _unflushed.ToArray();

    /// <summary>Called at start with the snapshots in the log's folder. Reads them from the newest down, until one is intact or superfluous.</summary>
    /// <exception cref="StorageShortageException">No file can be opened now.</exception>
    public void Load(List<Offset> onDisk, Offset noneBelow)
    {
        NoneBelow = noneBelow;
        foreach (var offset in onDisk.Order())
        {
            _onDisk[offset] = FileState.Unread;
        }

        foreach (var offset in onDisk.OrderDescending())
        {
            if (offset <= noneBelow || CheckIntact(offset))
            {
                break;
            }
        }
    }

    public void Add(Offset offset, IReadOnlyList<ProducerSnapshotEntry> producers)
    {
        lock (_lock)
        {
            // Most logs have no idempotent producers, and a line in the checkpoint says so without a file.
            if (producers.Count == 0)
            {
                NoneBelow = offset;
                return;
            }

            _pending.Add(new ProducerSnapshot(offset, producers));
        }
    }

    /// <summary>Settler. Writes the newest snapshot of what is settled. Older ones that were not written yet are superfluous.</summary>
    /// <param name="settled">The end of what is settled.</param>
    /// <param name="freedBytes">The size of the segments that wait to be deleted. A larger snapshot waits while the disk is nearly full.</param>
    public void WriteUpTo(Offset settled, long freedBytes)
    {
        ProducerSnapshot newest;
        lock (_lock)
        {
            var index = _pending.FindLastIndex(p => p.Offset <= settled);
            if (index < 0)
            {
                return;
            }

            newest = _pending[index];
        }

        // A damaged file is read once more. After a failed read, the new snapshot may lack producers that the file has.
        if (StateOf(newest.Offset) is { } state && (state == FileState.Intact || TryRead(newest.Offset) is not null))
        {
            // It tells the same, because records below an offset do not change. A process that ended while it wrote the file again would leave half of it.
            RemovePendingUpTo(newest.Offset);
            return;
        }

        var size = (long)newest.Producers.Count * ProducerSnapshotEntry.Size;
        if (!space.TryTakeForSnapshot(size, freesMore: freedBytes >= size))
        {
            return;
        }

        var bytes = ProducerSnapshotFile.Encode(newest.Producers);
        try
        {
            if (StateOf(newest.Offset) == FileState.Damaged)
            {
                // A file that cannot be read may refuse writes too.
                files.Delete(PathOf(newest.Offset));
            }

            using var file = files.OpenOrCreate(PathOf(newest.Offset));
            file.Write(bytes, 0);
            file.Truncate(bytes.Length);
            // A checkpoint of many logs does not flush this file. Some errors reach only the caller that starts the write (docs/decisions/0016).
            file.StartWriteBack(0, 0);
        }
        catch (StorageFullException)
        {
            // The log has the same facts, and the next attempt writes it. Its room is the checkpoint's, which lets retention make more.
            files.Delete(PathOf(newest.Offset));
            space.GiveBack(size);
            return;
        }

        lock (_lock)
        {
            NoteIntact(newest.Offset);
        }

        RemovePendingUpTo(newest.Offset);
    }

    /// <summary>True when no record below an offset is needed to know the producers, or none will be once the pending snapshots are written.</summary>
    public bool Covers(Offset offset)
    {
        lock (_lock)
        {
            return KnownWithoutInlineBelow >= offset || _pending.Exists(p => p.Offset >= offset);
        }
    }

    /// <summary>True when there is an intact snapshot between two offsets, both included. May read files.</summary>
    public bool HasIntactBetween(Offset from, Offset upTo)
    {
        try
        {
            return NewestFirst(from, upTo).Exists(CheckIntact);
        }
        catch (StorageShortageException)
        {
            // No file can be opened now. The segments stay, and the settler asks again in its next turn.
            return false;
        }
    }

    /// <summary>Every snapshot that was intact before is on disk when it returns. One thread at a time, beside the settler.</summary>
    public void Flush()
    {
        while (_unflushed.TryPeek(out var offset))
        {
            using var file = OpenToFlush(offset);
            file?.Flush();
            _unflushed.TryDequeue(out _);
        }
    }

    /// <summary>Takes the place of <see cref="Flush"/> after <see cref="IFiles.SyncAll"/> (<see cref="IFile.ConfirmSync"/>). <see cref="NoteFlushed"/> follows when the checkpoint is on disk.</summary>
    /// <param name="snapshots">The snapshots that were unflushed before the sync.</param>
    /// <param name="synced">The folder of the checkpoint.</param>
    public void ConfirmSync(Offset[] snapshots, string synced)
    {
        foreach (var offset in snapshots)
        {
            using var file = OpenToFlush(offset);
            file?.ConfirmSync(synced);
        }
    }

    /// <summary>Called by the settler when a checkpoint has brought these snapshots to disk.</summary>
    public void NoteFlushed(Offset[] snapshots)
    {
        foreach (var offset in snapshots)
        {
            if (_unflushed.TryPeek(out var first) && first == offset)
            {
                _unflushed.TryDequeue(out _);
            }
        }
    }

    /// <summary>The newest readable snapshot between two offsets, both included. Without one, it is an empty snapshot at the first offset.</summary>
    /// <param name="first">The first offset that the log still has a batch for.</param>
    /// <param name="end">The end of the log. No inline snapshot lies after it.</param>
    public (ProducerSnapshot Snapshot, bool IsInline) ReadNewest(Offset first, Offset end)
    {
        ProducerSnapshot? inline = Inline.Settled is { } settled && settled.Offset >= first && settled.TryDecode() is { } producers ? new(settled.Offset, producers) : null;
        // A snapshot below the first offset may be out of date, because batches after it are gone. A producer that is not known may go on with any sequence (KIP-360).
        var fallback = inline ?? new ProducerSnapshot(first, []);
        return ReadNewestWithoutInline(fallback.Offset, end) is { } found ? (found, false) : (fallback, inline is not null);
    }

    /// <summary>Settler. The log was cut: forgets the snapshots that lie behind its end, and all inline ones.</summary>
    /// <returns>Their offsets. <see cref="Delete"/> follows when a checkpoint says that the log is shorter.</returns>
    public List<Offset> ForgetBehind(Offset end)
    {
        List<Offset> gone;
        lock (_lock)
        {
            _pending.RemoveAll(p => p.Offset > end);
            gone = [.. _onDisk.Keys.Where(o => o > end)];
            Forget(gone);
            NoneBelow = Offset.Min(NoneBelow, end);
        }

        Inline.Clear();
        return gone;
    }

    public void Delete(List<Offset> snapshots)
    {
        foreach (var offset in snapshots)
        {
            files.Delete(PathOf(offset));
        }
    }

    /// <summary>
    /// Called by the thread that flushes a checkpoint. A segment keeps the snapshot at its base, as in Kafka. Those in between are not needed once a checkpoint has made a newer one durable.
    /// </summary>
    /// <param name="segments">The log's.</param>
    /// <param name="newest">The newest snapshot that is on disk for sure.</param>
    public void DeleteSuperseded(ReadOnlySpan<Segment> segments, Offset newest)
    {
        List<Offset> gone = [];
        lock (_lock)
        {
            // Both are in order.
            var next = 0;
            foreach (var offset in _onDisk.Keys)
            {
                while (next < segments.Length && segments[next].BaseOffset < offset)
                {
                    next++;
                }

                var isBase = next < segments.Length && segments[next].BaseOffset == offset;
                if (!isBase && offset < newest)
                {
                    gone.Add(offset);
                }
            }

            Forget(gone);
        }

        Delete(gone);
    }

    private ProducerSnapshot? ReadNewestWithoutInline(Offset from, Offset upTo)
    {
        lock (_lock)
        {
            if (_pending.FindLastIndex(p => IsInRange(p.Offset) && p.Offset > NoneBelow) is >= 0 and var index)
            {
                return _pending[index];
            }
        }

        // Damaged files are tried too, because a read may have failed only once.
        foreach (var offset in NewestFirst(from, upTo).TakeWhile(offset => offset > NoneBelow))
        {
            if (TryRead(offset) is { } read)
            {
                return new ProducerSnapshot(offset, read);
            }
        }

        return NoneBelow is var none && IsInRange(none) ? new ProducerSnapshot(none, []) : null;

        bool IsInRange(Offset offset) => offset >= from && offset <= upTo;
    }

    private List<Offset> NewestFirst(Offset from, Offset upTo)
    {
        lock (_lock)
        {
            return [.. _onDisk.Keys.Where(offset => offset >= from && offset <= upTo).Reverse()];
        }
    }

    private FileState? StateOf(Offset offset)
    {
        lock (_lock)
        {
            return _onDisk.TryGetValue(offset, out var state) ? state : null;
        }
    }

    private bool CheckIntact(Offset offset) => StateOf(offset) switch
    {
        FileState.Intact => true,
        FileState.Unread => TryRead(offset) is not null,
        _ => false,
    };

    /// <summary>Reads a snapshot's file, and notes its state. Warns once if it is damaged or unreadable.</summary>
    /// <returns>Null in those cases, and if the file is gone.</returns>
    private IReadOnlyList<ProducerSnapshotEntry>? TryRead(Offset offset)
    {
        var producers = ProducerSnapshotFile.TryDecode(AtomicFile.TryRead(files.Files, PathOf(offset)));
        var state = producers is null ? FileState.Damaged : FileState.Intact;
        lock (_lock)
        {
            // A checkpoint may have deleted it meanwhile.
            if (!_onDisk.TryGetValue(offset, out var before) || before == state)
            {
                return producers;
            }

            if (state == FileState.Intact)
            {
                NoteIntact(offset);
                return producers;
            }

            _onDisk[offset] = FileState.Damaged;
            Interlocked.Increment(ref _damageVersion);
        }

        events.SnapshotDamaged(PathOf(offset));
        return null;
    }

    // Under the lock. A file that was only read needs a flush too, because its writer may have ended before that.
    private void NoteIntact(Offset offset)
    {
        if (StateOf(offset) == FileState.Damaged)
        {
            Interlocked.Increment(ref _damageVersion);
        }

        _unflushed.Enqueue(offset);
        _onDisk[offset] = FileState.Intact;
    }

    // Under the lock. Each single removal would move the rest of the list, and retention may delete thousands of segments at once.
    private void Forget(List<Offset> ascending)
    {
        if (ascending.Count > 0)
        {
            var kept = _onDisk.Where(file => ascending.BinarySearch(file.Key) < 0).ToList();
            _onDisk.Clear();
            kept.ForEach(file => _onDisk.Add(file.Key, file.Value));
        }
    }

    private void RemovePendingUpTo(Offset offset)
    {
        lock (_lock)
        {
            _pending.RemoveAll(p => p.Offset <= offset);
        }
    }

    // A snapshot that was truncated away is gone. A damaged one needs no flush, and may not open.
    private IFile? OpenToFlush(Offset offset) =>
        StateOf(offset) != FileState.Damaged && files.Files.FileExists(PathOf(offset)) ? files.Files.Open(PathOf(offset), FileOpenMode.Read) : null;

    private string PathOf(Offset offset) => files.PathOf(offset, LogFileNames.ProducerSnapshot);
}
