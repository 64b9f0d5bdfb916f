using System.Collections.Concurrent;
using FlyMQ.Records;
using FlyMQ.Files;
using FlyMQ.Storage.Segments;

namespace FlyMQ.Storage.Recovery;

/// <summary>
/// The producer snapshots of one log: on disk, and taken but not written yet. Taken under the log's gate, written by the settler, and flushed with the next
/// checkpoint. For one that is torn an older one and the log make up.
/// </summary>
internal sealed class ProducerSnapshots(SegmentFiles files, SpaceWatch space, StorageEvents events)
{
    private readonly Lock _lock = new();
    private readonly List<Offset> _onDisk = [];
    private readonly ConcurrentQueue<Offset> _unflushed = new();
    private readonly List<ProducerSnapshot> _pending = [];

    /// <summary>No producer was known when the log ended here; 0 when nothing is said.</summary>
    public Offset NoneBelow { get; private set; } = Offset.Zero;

    /// <summary>The newest snapshot that was written; 0 when there is none.</summary>
    public Offset Newest
    {
        get
        {
            lock (_lock)
            {
                return _onDisk.Count > 0 ? _onDisk[^1] : Offset.Zero;
            }
        }
    }

    /// <summary>The producers below this offset are known from a file, or there were none.</summary>
    public Offset KnownWithoutInlineBelow => Offset.Max(Newest, NoneBelow);

    /// <summary>The producers below this offset are known without reading batches, unless a snapshot is damaged.</summary>
    public Offset KnownBelow => Offset.Max(KnownWithoutInlineBelow, Inline.Settled?.Offset ?? Offset.Zero);

    public InlineSnapshots Inline { get; } = new();

    /// <summary>The snapshots that were written and may not be on disk, in the order of their writing.</summary>
    public Offset[] Unflushed => _unflushed.ToArray();

    public void Found(IEnumerable<Offset> onDisk, Offset noneBelow)
    {
        _onDisk.AddRange(onDisk.Order());
        if (_onDisk.Count > 0)
        {
            // The process that wrote it may have ended before it was flushed.
            _unflushed.Enqueue(_onDisk[^1]);
        }

        NoneBelow = noneBelow;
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
            if (_onDisk.Contains(newest.Offset))
            {
                // It tells the same, because records below an offset do not change. A process that ended while it wrote the file again would leave half of it.
                _pending.RemoveAll(p => p.Offset <= newest.Offset);
                return;
            }
        }

        var size = (long)newest.Producers.Count * ProducerSnapshotEntry.Size;
        if (!space.TryTakeForSnapshot(size, freesMore: freedBytes >= size))
        {
            return;
        }

        var bytes = ProducerSnapshotFile.Encode(newest.Producers);
        try
        {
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
            _pending.RemoveAll(p => p.Offset <= newest.Offset);
            _onDisk.Add(newest.Offset);
            _onDisk.Sort();
        }

        _unflushed.Enqueue(newest.Offset);
    }

    /// <summary>True when no record below an offset is needed to know the producers, or none will be once the pending snapshots are written.</summary>
    public bool Covers(Offset offset)
    {
        lock (_lock)
        {
            return NoneBelow >= offset || (_onDisk.Count > 0 && _onDisk[^1] >= offset) || _pending.Exists(p => p.Offset >= offset);
        }
    }

    /// <summary>True when a snapshot was written whose offset is between two others, both included.</summary>
    public bool HasBetween(Offset from, Offset upTo)
    {
        lock (_lock)
        {
            return _onDisk.Exists(offset => offset >= from && offset <= upTo);
        }
    }

    /// <summary>Every snapshot written before is on disk when it returns. One thread at a time, beside the settler.</summary>
    public void Flush()
    {
        while (_unflushed.TryPeek(out var offset))
        {
            using var file = OpenIfThere(offset);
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
            using var file = OpenIfThere(offset);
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

    /// <summary>Reads a snapshot's file, and warns if it is damaged or unreadable.</summary>
    /// <returns>Null in those cases, and if the file is gone.</returns>
    public IReadOnlyList<ProducerSnapshotEntry>? TryRead(Offset offset)
    {
        var producers = ProducerSnapshotFile.TryDecode(AtomicFile.TryRead(files.Files, PathOf(offset)));
        // A checkpoint may have deleted it meanwhile.
        if (producers is null && files.Files.FileExists(PathOf(offset)))
        {
            events.SnapshotDamaged(PathOf(offset));
        }

        return producers;
    }

    /// <summary>Settler. The log was cut: forgets the snapshots that lie behind its end, and all inline ones.</summary>
    /// <returns>Their offsets. <see cref="Delete"/> follows when a checkpoint says that the log is shorter.</returns>
    public List<Offset> ForgetBehind(Offset end)
    {
        List<Offset> gone;
        lock (_lock)
        {
            _pending.RemoveAll(p => p.Offset > end);
            gone = _onDisk.FindAll(o => o > end);
            _onDisk.RemoveAll(o => o > end);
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
            foreach (var offset in _onDisk)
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

            _onDisk.RemoveAll(offset => gone.BinarySearch(offset) >= 0);
        }

        Delete(gone);
    }

    private ProducerSnapshot? ReadNewestWithoutInline(Offset from, Offset upTo)
    {
        List<Offset> onDisk;
        lock (_lock)
        {
            if (_pending.FindLastIndex(p => IsInRange(p.Offset) && p.Offset > NoneBelow) is >= 0 and var index)
            {
                return _pending[index];
            }

            onDisk = _onDisk.FindAll(IsInRange);
        }

        for (var i = onDisk.Count - 1; i >= 0 && onDisk[i] > NoneBelow; i--)
        {
            if (TryRead(onDisk[i]) is { } read)
            {
                return new ProducerSnapshot(onDisk[i], read);
            }
        }

        return NoneBelow is var none && IsInRange(none) ? new ProducerSnapshot(none, []) : null;

        bool IsInRange(Offset offset) => offset >= from && offset <= upTo;
    }

    // A snapshot that was truncated away is gone.
    private IFile? OpenIfThere(Offset offset) => files.Files.FileExists(PathOf(offset)) ? files.Files.Open(PathOf(offset), FileOpenMode.Existing) : null;

    private string PathOf(Offset offset) => files.PathOf(offset, LogFileNames.ProducerSnapshot);
}
