using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.Storage.Segments;

namespace FlyMQ.Storage.Recovery;

/// <summary>
/// The producer snapshots of one log: on disk, and taken but not written yet. Taken under the log's gate, written by the settler, and flushed with the next
/// checkpoint. For one that is torn an older one and the log make up.
/// </summary>
/// <remarks>A file replaces segments and older snapshots only after this process has flushed it and then read it back (docs/decisions/0051).</remarks>
internal sealed class ProducerSnapshots(SegmentFiles files, SpaceWatch space, StorageEvents events)
{
    private readonly Lock _lock = new();
    private readonly SortedList<Offset, FileState> _onDisk = [];
    private readonly SortedSet<Offset> _unflushed = [];
    private readonly List<ProducerSnapshot> _pending = [];
    private int _trustVersion;
    private Offset? _lastDamaged;

    private enum FileState
    {
        /// <summary>An earlier process has written it, or its flush has failed. The page cache may show more than the disk has.</summary>
        Unverified,

        /// <summary>This process has written it, or has read it after dropping its clean pages. It may still need a flush.</summary>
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

    /// <summary>Changes when a file is found damaged or its flush fails, and when a damaged one is intact again. A checkpoint that began before that must not rely on the files it has noted.</summary>
    public int TrustVersion => Volatile.Read(ref _trustVersion);

    public InlineSnapshots Inline { get; } = new();

    /// <summary>The intact snapshots that may not be flushed.</summary>
    public Offset[] Unflushed
    {
        get
        {
            lock (_lock)
            {
                return [.. _unflushed];
            }
        }
    }

    /// <summary>Called at start with the snapshots in the log's folder. Reads them from the newest down, until one is intact or superfluous.</summary>
    /// <exception cref="StorageShortageException">No file can be opened now.</exception>
    public void Load(List<Offset> onDisk, Offset noneBelow)
    {
        NoneBelow = noneBelow;
        foreach (var offset in onDisk.Order())
        {
            _onDisk[offset] = FileState.Unverified;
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
            // Only if needed: XFS waits for the disk in a truncation, and a lack of room there fails the store.
            if (file.Length > bytes.Length)
            {
                file.Truncate(bytes.Length);
            }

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

    /// <summary>Called by the settler while no checkpoint is under way. Makes sure that a snapshot between two offsets is on disk, both included.</summary>
    /// <returns>False if there is none that is intact and can be flushed now.</returns>
    public bool TryFlushOneBetween(Offset from, Offset upTo) => NewestFirst(from, upTo).Exists(TryFlush);

    /// <summary>Every snapshot that was intact before is on disk when it returns, or has been found damaged. One thread at a time, beside the settler.</summary>
    public void Flush() => Array.ForEach(Unflushed, Flush);

    /// <summary>Takes the place of <see cref="Flush()"/> after <see cref="IFiles.SyncAll"/> (<see cref="IFile.ConfirmSync"/>). <see cref="NoteFlushed"/> follows when the checkpoint is on disk.</summary>
    /// <param name="snapshots">The snapshots that were unflushed before the sync.</param>
    /// <param name="synced">The folder of the checkpoint.</param>
    public void ConfirmSync(Offset[] snapshots, string synced)
    {
        foreach (var offset in snapshots)
        {
            FlushAndReadBack(offset, file => file.ConfirmSync(synced));
        }
    }

    /// <summary>Called by the settler when a checkpoint has brought these snapshots to disk.</summary>
    public void NoteFlushed(Offset[] snapshots)
    {
        lock (_lock)
        {
            _unflushed.ExceptWith(snapshots);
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
                return new ProducerSnapshot(offset, ProducerSnapshotFile.Decode(read));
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
        FileState.Unverified => TryRead(offset) is not null,
        _ => false,
    };

    /// <summary>Reads a snapshot's file, and notes its state. Warns once if it is damaged or unreadable.</summary>
    /// <returns>Its bytes. Null in those cases, and if the file is gone.</returns>
    private byte[]? TryRead(Offset offset)
    {
        while (true)
        {
            var version = TrustVersion;
            var bytes = AtomicFile.TryRead(files.Files, PathOf(offset), dropsCache: StateOf(offset) != FileState.Intact);
            var isWhole = ProducerSnapshotFile.IsWhole(bytes);
            // The read is out of date if the file was replaced meanwhile, or its flush has failed.
            if (TryNoteRead(offset, isWhole ? FileState.Intact : FileState.Damaged, version))
            {
                return isWhole ? bytes : null;
            }
        }
    }

    private bool TryNoteRead(Offset offset, FileState found, int version)
    {
        var warns = false;
        lock (_lock)
        {
            if (version != _trustVersion)
            {
                return false;
            }

            // A checkpoint may have deleted it meanwhile.
            if (!_onDisk.TryGetValue(offset, out var before) || before == found)
            {
                return true;
            }

            if (found == FileState.Intact)
            {
                NoteIntact(offset);
            }
            else
            {
                Distrust(offset, FileState.Damaged);
                // A volume without blocks loses the same snapshot twice a second.
                (warns, _lastDamaged) = (offset != _lastDamaged, offset);
            }
        }

        if (warns)
        {
            events.SnapshotDamaged(PathOf(offset));
        }

        return true;
    }

    private void Distrust(Offset offset, FileState state)
    {
        lock (_lock)
        {
            _onDisk[offset] = state;
            _unflushed.Remove(offset);
            Interlocked.Increment(ref _trustVersion);
        }
    }

    // Under the lock. A file that was only read needs a flush too, because its writer may have ended before that.
    private void NoteIntact(Offset offset)
    {
        if (StateOf(offset) == FileState.Damaged)
        {
            Interlocked.Increment(ref _trustVersion);
        }

        _unflushed.Add(offset);
        _onDisk[offset] = FileState.Intact;
    }

    // Under the lock. Each single removal would move the rest of the list, and retention may delete thousands of segments at once.
    private void Forget(List<Offset> ascending)
    {
        if (ascending.Count > 0)
        {
            var kept = _onDisk.Where(file => ascending.BinarySearch(file.Key) < 0).ToList();
            _unflushed.ExceptWith(ascending);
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

    private bool IsDurable(Offset offset)
    {
        lock (_lock)
        {
            return StateOf(offset) == FileState.Intact && !_unflushed.Contains(offset);
        }
    }

    private bool TryFlush(Offset offset)
    {
        try
        {
            if (CheckIntact(offset) && !IsDurable(offset))
            {
                Flush(offset);
            }

            return IsDurable(offset);
        }
        catch (StorageShortageException)
        {
            // An older snapshot may still let some segments go. The settler asks again in its next turn.
            return false;
        }
    }

    private void Flush(Offset offset)
    {
        var version = TrustVersion;
        FlushAndReadBack(offset, file => file.Flush());
        lock (_lock)
        {
            // A file that was replaced meanwhile needs another flush.
            if (version == _trustVersion)
            {
                _unflushed.Remove(offset);
            }
        }
    }

    private void FlushAndReadBack(Offset offset, Action<IFile> flush)
    {
        // A damaged snapshot needs no flush, and may not open.
        if (StateOf(offset) != FileState.Intact)
        {
            return;
        }

        try
        {
            using var file = files.Files.Open(PathOf(offset), FileOpenMode.Read);
            flush(file);
        }
        catch (FileNotFoundException)
        {
            // The read below notes it as damaged.
        }
        catch (StorageFullException)
        {
            // The store goes on after this error. A second flush would succeed without writing anything.
            Distrust(offset, FileState.Unverified);
            throw;
        }

        // The file was closed since its write. If Linux has evicted it, a write error is forgotten, and this read goes to the disk.
        _ = TryRead(offset);
    }

    private string PathOf(Offset offset) => files.PathOf(offset, LogFileNames.ProducerSnapshot);
}
