using System.Buffers;
using FlyMQ.Records;
using FlyMQ.Storage.Compaction;
using FlyMQ.Storage.Kept;
using FlyMQ.Storage.Recovery;
using FlyMQ.Storage.Retention;
using FlyMQ.Storage.Segments;
using FlyMQ.Storage.Settling;

namespace FlyMQ.Storage.Logs;

/// <summary>
/// The settler's side of a log: moves batches from the tail into segments, notes for checkpoints where the log ends, and gives up segments that retention no longer keeps. Called by the settler, and by
/// the thread that opens the store.
/// </summary>
/// <param name="log">The log.</param>
/// <param name="state">What the settler shares with the log's writer and readers.</param>
/// <param name="snapshots">The snapshots of the log's producers.</param>
/// <param name="metrics">Counts settled bytes.</param>
internal sealed class SettledLog(PartitionLog log, LogState state, ProducerSnapshots snapshots, LogStoreMetrics metrics)
{
    // One piece of a settler's work: large enough to be written efficiently, small enough to give memory back early.
    private const int SettlePieceBytes = 1 << 20;
    private const int SettlePieceBatches = 1024;

    // Larger, because each piece leaves a part of a page at its end that needs a write of its own.
    private const int DirectPieceBytes = 8 << 20;
    private const long Never = long.MinValue;

    private static readonly LogConfig OnlyBelowStart = new() { Delete = false };

    private int _queued;
    private long _segmentsReadAt = Never;

    /// <summary>When somebody last read records from a segment; null if nobody has. Any thread.</summary>
    public long? SegmentsReadAt
    {
        get => Volatile.Read(ref _segmentsReadAt) is not Never and var at ? at : null;
        set => Volatile.Write(ref _segmentsReadAt, value ?? Never);
    }

    /// <summary>True for the one caller that may put this log into the settler's queue. Any thread.</summary>
    public bool TryQueue() => Interlocked.Exchange(ref _queued, 1) == 0;

    public void Dequeued()
    {
        // A full barrier. Settle reads FlushedOffset after this. So a later flush is either seen by Settle, or puts the log into the queue again.
        Interlocked.Exchange(ref _queued, 0);
    }

    /// <summary>Moves flushed batches from the tail into segments.</summary>
    /// <param name="bypassesCache">True if the page cache need not keep them.</param>
    /// <param name="pace">Slows the writes of small pieces down. Null for full speed.</param>
    public void Settle(bool bypassesCache = false, SettlePace? pace = null)
    {
        var batches = ArrayPool<TailBatch>.Shared.Rent(SettlePieceBatches);
        // Stop at what is flushed now. Otherwise a fast producer could keep the settler at this log while other logs wait.
        var flushed = state.FlushedOffset;
        var used = 0;
        try
        {
            while (TakePiece(batches, flushed, PieceBytes(bypassesCache, pace)) is > 0 and var count)
            {
                used = Math.Max(used, count);
                var bytes = SettlePiece(batches.AsSpan(0, count), bypassesCache);
                // A pace for larger pieces cost throughput and gained no latency.
                if (bytes < LogFile.MinDirectBytes && !batches[0].Kept.IsKept)
                {
                    pace?.Spend(bytes);
                }
            }
        }
        finally
        {
            // With a thousand logs most pieces have one batch.
            batches.AsSpan(0, used).Clear();
            ArrayPool<TailBatch>.Shared.Return(batches);
        }

        log.Listener?.UpdateAbortIndexes(log.AbortIndexes);
        var freedBytes = BytesBelowStart();
        // A later snapshot does not replace the one at the segment's base. On a full disk that one lets older segments go without a checkpoint.
        snapshots.WriteUpTo(state.Segments is [.., var last] ? Offset.Min(last.BaseOffset, state.TailStartOffset) : Offset.Zero, freedBytes);
        snapshots.WriteUpTo(state.TailStartOffset, freedBytes);
    }

    /// <summary>
    /// Called at start when the log ends below its start offset. That happens if a power loss takes deleted records that were never flushed (<c>storage.sync</c> other than <c>commit</c>). Moves the end to
    /// the start offset. Old segments are deleted after the next checkpoint.
    /// </summary>
    public void SkipToStart()
    {
        lock (state.Gate)
        {
            state.ReplaceSegments(state.Segments.Length, 0, Segment.Create(log.Files, state.StartOffset));
            state.EndOffset = state.FlushedOffset = state.TailStartOffset = state.StartOffset;
            if (state.Segments.Length > 1)
            {
                // Producers may be read from the old segments, and their early end is no damage.
                state.Cleaner.Progress = state.Cleaner.Progress with { GapsBelow = Offset.Max(state.Cleaner.Progress.GapsBelow, state.StartOffset) };
            }

            state.NextSegment.Begin(state.StartOffset);
            state.Records.CountBelowStart();
        }
    }

    /// <summary>
    /// Called before a checkpoint begins. If records are about to be deleted and no snapshot covers their producers, the partition takes one now. The records may be in segments or still in the tail.
    /// </summary>
    public void KeepProducersOfDropped()
    {
        var start = state.NextStart;
        // An emptied log needs no new snapshot. A partition that could not read the old one would replace it with an empty one.
        var hasRecordsBelowStart = (state.Segments is [var first, ..] ? first.BaseOffset : state.TailStartOffset) < start;
        if (hasRecordsBelowStart && (state.SegmentsBelow(start) > 0 || start >= state.TailStartOffset) && !snapshots.Covers(start))
        {
            // A partition that has yet to read its producers from these segments takes none. That takes longer when no file handle is left.
            log.Listener?.OnSnapshotNeeded();
        }
    }

    /// <summary>Called before a checkpoint begins. Asks the partition for a snapshot of its producers that needs no file.</summary>
    public void TakeInlineSnapshot(int maxEntries)
    {
        snapshots.Inline.Advance(state.TailStartOffset, snapshots.KnownWithoutInlineBelow);
        // If each new snapshot replaced the pending one, a busy log might never have one that is settled.
        if (!snapshots.Inline.HasPending && log.Listener?.TakeInlineSnapshot(maxEntries) is { } snapshot)
        {
            snapshots.Inline.SetPending(InlineSnapshot.Encode(snapshot));
        }
    }

    /// <summary>Notes where the log ends now, and what has to be on disk for a checkpoint to say so.</summary>
    /// <param name="withIndexes">Writes the indexes whatever they hold, so that the next start has nothing to build.</param>
    /// <exception cref="IOException">An index had to be loaded and could not be. Nothing is noted.</exception>
    public LogFlush BeginFlush(bool withIndexes)
    {
        var segments = state.Segments;
        var flushes = new List<SegmentFlush>(1);
        try
        {
            for (var i = 0; i < segments.Length; i++)
            {
                if (BeginFlush(segments[i], isLast: i == segments.Length - 1, withIndexes) is { } flush)
                {
                    flushes.Add(flush);
                }

                if (segments[i].Damage is { } damage)
                {
                    log.Fence(damage);
                }
            }
        }
        catch (IOException)
        {
            flushes.ForEach(flush => flush.GiveUp());
            throw;
        }

        snapshots.Inline.Advance(state.TailStartOffset, snapshots.KnownWithoutInlineBelow);
        return new LogFlush(log, CheckpointAt(state.TailStartOffset), flushes, snapshots.TrustVersion, snapshots.Newest, snapshots.Unflushed);
    }

    // A file that cannot be opened has nothing unflushed, so the checkpoint of the other logs need not fail with it.
    private SegmentFlush? BeginFlush(Segment segment, bool isLast, bool withIndexes)
    {
        try
        {
            return segment.BeginFlush(isLast, withIndexes);
        }
        catch (IOException e) when (e is FileNotFoundException or DamagedLogException && !segment.IsDirty)
        {
            FenceFor(e);
            return null;
        }
    }

    private void FenceFor(IOException cause)
    {
        if (cause is DamagedLogException damage)
        {
            log.Fence(damage);
        }
        else
        {
            log.Fence(cause.Message);
        }
    }

    private LogCheckpoint CheckpointAt(Offset recoveryPoint)
    {
        var segments = state.Segments;
        var last = segments.Length > 0 ? segments[^1] : null;
        long firstTimestampMs;
        Offset start;
        lock (state.Gate)
        {
            start = state.NextStart;
            firstTimestampMs = state.NextSegment.FirstTimestampOf(last);
        }

        return new LogCheckpoint(
            StartOffset: start,
            HighWatermark: Offset.Min(state.HighWatermark, recoveryPoint),
            RecoveryPoint: recoveryPoint,
            SegmentBase: last?.BaseOffset ?? recoveryPoint,
            SegmentBytes: last?.Size ?? 0,
            Entries: last?.SavedEntries ?? default,
            SegmentFirstTimestampMs: firstTimestampMs,
            NoProducersBelow: Offset.Min(snapshots.NoneBelow, recoveryPoint),
            Notes: [.. segments.Select(NoteOf)],
            Samples: last?.TakeIndexSamples() ?? [],
            Producers: snapshots.Inline.Settled,
            Cleaner: state.Cleaner.Progress == CleanerProgress.None ? null : state.Cleaner.Progress);
    }

    public static SegmentNote NoteOf(Segment s) => new(s.BaseOffset, s.Records.IsExact ? s.Records.Value : -1, s.UntimedAppendMs, s.NotedMaxTimestampMs, s.NotedBytes, s.Kept);

    /// <summary>True if the segment that takes new batches has had one since a time, ms since 1970. Any thread.</summary>
    public bool HasOpenSegmentSince(long timeMs)
    {
        lock (state.Gate)
        {
            return state.NextSegment.HasBatchSince(timeMs);
        }
    }

    /// <summary>Ends the last segment, so that it can be cleaned. A quiet log begins an empty one.</summary>
    public void CloseSegment()
    {
        lock (state.Gate)
        {
            if (log.FenceReason is not null || state.Tail.Count > 0 || state.Segments is not [.., { Size: > 0 }])
            {
                state.NextSegment.End();
                return;
            }

            state.ReplaceSegments(state.Segments.Length, 0, Segment.Create(log.Files, state.EndOffset));
            state.NextSegment.Begin(state.EndOffset);
        }

        log.Listener?.OnSnapshotNeeded();
    }

    /// <summary>Ends the last segment of a fenced log if it has lost batches, so that it can be dropped or replaced.</summary>
    public void CloseSegmentOfLoss(Offset lostBelow)
    {
        lock (state.Gate)
        {
            if (state.Tail.Count == 0 && state.Segments[^1].BaseOffset < lostBelow)
            {
                state.ReplaceSegments(state.Segments.Length, 0, Segment.Create(log.Files, state.EndOffset));
                state.NextSegment.Begin(state.EndOffset);
            }
        }
    }

    /// <summary>The entries of a segment's indexes that are on disk for sure.</summary>
    public IndexEntries SavedEntriesAt(Offset segmentBase) => Array.FindLast(state.Segments, s => s.BaseOffset == segmentBase)?.SavedEntries ?? default;

    /// <summary>Called when the checkpoint is on disk. Raises the start offset to the one in the checkpoint, and removes the segments below it from the log unless they are pinned.</summary>
    /// <param name="flush">This log's part of the checkpoint.</param>
    /// <param name="mayDrop">False while the store recovers: partitions have yet to read from deleted records how far their producers had come.</param>
    /// <returns>Segments that are out of sight; their files may go.</returns>
    public Segment[] Checkpointed(LogFlush flush, bool mayDrop)
    {
        var start = flush.Checkpoint.StartOffset;
        log.RaiseStart(start);
        state.Cleaner.Checkpointed(start, flush.Checkpoint.SegmentBase, Offset.Max(flush.TrustedSnapshot, flush.Checkpoint.NoProducersBelow));
        if (flush.TrustsSnapshots)
        {
            snapshots.NoteFlushed(flush.UnflushedSnapshots);
        }

        foreach (var (segment, size, indexes) in flush.Segments)
        {
            segment.Checkpointed(size);
            if (indexes is not null)
            {
                segment.EndSaveOfIndexes(isLast: segment == state.Segments[^1]);
            }
        }

        // The checkpoint names the segment that was the last when it began. The next start needs its file, even if the settler has begun another segment since.
        return Drop(start, mayDrop ? Offset.Min(flush.Superfluous, flush.Checkpoint.SegmentBase) : Offset.Zero);
    }

    /// <summary>The start that the log can have without a new checkpoint. A segment stays if the next start would need it to know the producers. Flushes the snapshot that it relies on.</summary>
    /// <param name="recoveryPoint">The end of the log in the checkpoint on disk.</param>
    public RaisedStart StartWithoutCheckpoint(Offset recoveryPoint)
    {
        var start = state.NextStart;
        for (var below = state.SegmentsBelow(start); below > 0; below--)
        {
            var first = state.Segments[below].BaseOffset;
            if (snapshots.NoneBelow >= first)
            {
                return new RaisedStart(start, first, NoProducersBelow: first);
            }

            // The next start deletes the snapshots after the end that it knows. That end is the checkpoint's, or the first segment's base if this is greater.
            if (snapshots.TryFlushOneBetween(first, Offset.Max(first, recoveryPoint)))
            {
                return new RaisedStart(start, first, NoProducersBelow: Offset.Zero);
            }
        }

        return new RaisedStart(start, Offset.Zero, Offset.Zero);
    }

    /// <summary>Called when the result of <see cref="StartWithoutCheckpoint"/> is on disk.</summary>
    /// <returns>Segments that are out of sight; their files may go.</returns>
    public Segment[] StartAt(RaisedStart start)
    {
        log.RaiseStart(start.StartOffset);
        return Drop(start.StartOffset, start.FirstSegment);
    }

    private int Expired(LogConfig config, Offset upTo, long nowMs, Offset unusedBelow = default) =>
        RetentionRules.Expired(state.Segments, config, Offset.Max(state.StartOffset, unusedBelow), upTo, state.EndOffset, state.SizeInBytes, nowMs, tailIsEmpty: state.Tail.Count == 0);

    private long BytesBelowStart()
    {
        var bytes = 0L;
        foreach (var segment in state.Segments.AsSpan(0, state.SegmentsBelow(state.NextStart)))
        {
            bytes += segment.Size;
        }

        return bytes;
    }

    private Segment[] Drop(Offset start, Offset superfluous)
    {
        lock (state.Gate)
        {
            state.Epochs.TrimTo(start);
            var below = state.SegmentsBelow(superfluous);
            if (below == 0 || state.AreSegmentsPinned)
            {
                return [];
            }

            var dropped = state.ReplaceSegments(0, below);
            state.Records.CountBelowStart();
            return dropped;
        }
    }

    /// <summary>The last <see cref="Expire"/> has kept segments only because the bucket had not confirmed their records.</summary>
    public bool AwaitsBucket { get; private set; }

    /// <summary>
    /// Gives up segments that retention no longer keeps. Clients are told of the new start, and the segments are dropped, once a checkpoint says so
    /// (<see cref="Checkpointed"/>): a start that somebody has seen never goes back.
    /// </summary>
    /// <returns>How many segments.</returns>
    public int Expire(long nowMs)
    {
        // Outside of the gate: times may have to be read from files. Nobody but the settler changes the list.
        var config = log.AppliesRetention ? log.Config : OnlyBelowStart;
        var (upTo, unusedBelow) = (state.HighWatermark, Offset.Zero);
        AwaitsBucket = false;
        if (log.Listener is { LocalRetention: { } local } tiered)
        {
            if (Expired(config, upTo, nowMs) is > 0 and var expired)
            {
                tiered.OnExpired(config, expired < state.Segments.Length ? state.Segments[expired].BaseOffset : state.TailStartOffset);
            }

            config = config with { Delete = true, RetentionMs = local.Ms, RetentionBytes = local.Bytes };
            upTo = Offset.Min(upTo, Offset.Max(local.SavedBelow, state.StartOffset));
            unusedBelow = local.CleanedBelow;
            var old = Expired(config, upTo, nowMs, unusedBelow);
            var wanted = old < state.Segments.Length ? state.Segments[old].BaseOffset : state.TailStartOffset;
            var confirmed = tiered.TakeConfirmedBelow(wanted > state.StartOffset ? wanted : Offset.Zero);
            AwaitsBucket = confirmed == Offset.Zero && wanted > state.StartOffset;
            upTo = Offset.Min(upTo, Offset.Max(confirmed, state.StartOffset));
        }

        var doomed = Expired(config, upTo, nowMs, unusedBelow);
        if (doomed == 0)
        {
            return 0;
        }

        lock (state.Gate)
        {
            // Even the last segment may go when all of it is too old; new batches go into a new one. An append may have come first.
            if (doomed == state.Segments.Length && state.Tail.Count == 0)
            {
                state.ReplaceSegments(doomed, 0, Segment.Create(log.Files, state.EndOffset));
                state.NextSegment.Begin(state.EndOffset);
            }

            doomed = Math.Min(doomed, state.Segments.Length - 1);
            state.GiveUpBelow(state.Segments[doomed].BaseOffset);
            return doomed;
        }
    }

    /// <summary>The indexes of all logs take too much memory: those of this one go to their files.</summary>
    /// <exception cref="IOException"/>
    public void MoveIndexesToFiles()
    {
        foreach (var segment in state.Segments)
        {
            segment.MoveIndexesToFiles();
        }
    }

    /// <summary>Segments that nobody read or wrote for a while keep no handle.</summary>
    public void CloseIdleFiles()
    {
        foreach (var segment in state.Segments)
        {
            segment.CloseIfIdle();
        }
    }

    /// <summary>The log is gone: memory and handles are given back, the folder is renamed by the store.</summary>
    public void Forget(string renamedTo)
    {
        Segment[] segments;
        lock (state.Gate)
        {
            state.ReleaseTail();
            state.TailBytes = 0;
            segments = state.ReplaceSegments(0, state.Segments.Length);
            state.Records.CountBelowStart();
        }

        log.Files.MoveTo(renamedTo);
        foreach (var segment in segments)
        {
            segment.KeepForReaders();
            segment.Release();
        }
    }

    /// <summary>The store closes.</summary>
    public void CloseFiles()
    {
        lock (state.Gate)
        {
            state.ReleaseTail();
        }

        foreach (var segment in state.Segments)
        {
            segment.CloseFiles();
        }
    }

    private int TakePiece(TailBatch[] batches, Offset upTo, int pieceBytes)
    {
        lock (state.Gate)
        {
            int count = 0, bytes = 0;
            while (count < Math.Min(state.Tail.Count, SettlePieceBatches) && bytes < pieceBytes)
            {
                ref readonly var batch = ref state.Tail[count];
                if (batch.NextOffset > upTo || (count > 0 && (batch.StartsSegment || batch.Kept.IsKept != batches[0].Kept.IsKept)))
                {
                    break;
                }

                batches[count++] = batch;
                bytes += batch.Kept.IsKept ? PlaceEntry.Size : batch.Length;
            }

            return count;
        }
    }

    private static int PieceBytes(bool bypassesCache, SettlePace? pace) => bypassesCache ? DirectPieceBytes : pace?.IsLoadLight() == true ? SettlePace.LightPieceBytes : SettlePieceBytes;

    private long SettlePiece(ReadOnlySpan<TailBatch> batches, bool bypassesCache)
    {
        var segment = batches[0].StartsSegment ? StartSegment(batches[0].BaseOffset) : state.Segments[^1];
        var (records, bytes) = (0L, 0L);
        var pieces = new ReadOnlyMemory<byte>[batches.Length];
        var settled = new SettledBatch[batches.Length];
        for (var i = 0; i < batches.Length; i++)
        {
            pieces[i] = batches[i].Bytes;
            settled[i] = new SettledBatch(batches[i].NextOffset, batches[i].MaxTimestampMs, batches[i].AppendedMs, batches[i].Length, batches[i].Kept);
            records += batches[i].Records;
            bytes += batches[i].Length;
        }

        var isDirect = false;
        try
        {
            isDirect = segment.Append(settled, pieces, log.Config.IndexIntervalBytes, bypassesCache);
        }
        catch (IOException e) when (e is DamagedLogException || (e is FileNotFoundException && segment.Size > 0))
        {
            // These batches are acknowledged. They go into a segment of their own.
            FenceFor(e);
            segment = StartSegment(batches[0].BaseOffset);
            segment.Append(settled, pieces, log.Config.IndexIntervalBytes);
        }

        metrics.Settled(bytes, isDirect, batches[0].Kept.IsKept);
        lock (state.Gate)
        {
            state.Tail.RemoveFirst(batches.Length);
            state.TailBytes -= bytes;
            segment.Records.Add(records);
            state.TailStartOffset = batches[^1].NextOffset;
        }

        foreach (ref readonly var batch in batches)
        {
            batch.Chunk.Release();
        }

        return bytes;
    }

    private Segment StartSegment(Offset firstBatch)
    {
        // A piece that could not be written is tried again, and so is its segment.
        var baseOffset = NextSegment.BaseAfter(state.TailStartOffset, firstBatch);
        var begun = state.Segments is [.., { Size: 0 } empty] ? empty : null;
        if (begun?.BaseOffset >= baseOffset || (begun is not null && baseOffset == state.TailStartOffset))
        {
            return begun;
        }

        // An empty segment gives way if the batch follows a gap that is too wide for its indexes.
        var segment = Segment.Create(log.Files, baseOffset);
        var replaced = begun is null ? 0 : 1;
        lock (state.Gate)
        {
            state.ReplaceSegments(state.Segments.Length - replaced, replaced, segment);
        }

        begun?.Unlink();
        return segment;
    }
}
