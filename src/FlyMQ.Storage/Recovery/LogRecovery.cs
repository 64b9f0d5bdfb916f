using System.Globalization;
using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.Storage.Compaction;
using FlyMQ.Storage.Journal;
using FlyMQ.Storage.Logs;
using FlyMQ.Storage.Segments;

namespace FlyMQ.Storage.Recovery;

/// <summary>
/// Compares a log's folder with the checkpoint. After a clean shutdown it opens no segment. Otherwise the log ends where the checkpoint says, and the journal has the rest.
/// If anything is missing that the checkpoint promises, the log is fenced and nothing is deleted. A log that the checkpoint has fenced stays fenced.
/// </summary>
internal static class LogRecovery
{
    /// <param name="log">Takes over what is found in its folder.</param>
    /// <param name="checkpoint">The log's line in the checkpoint.</param>
    /// <param name="fence">The reason, from the checkpoint, why the log is out of service for good; null when it is not.</param>
    /// <param name="clean">The store was closed cleanly, and the checkpoint knows the log.</param>
    /// <param name="buffers">Memory to read the <see cref="UncoveredBytes"/> with, if a replay follows that can confirm them. Null cuts them off.</param>
    public static void Open(PartitionLog log, LogCheckpoint checkpoint, string? fence, bool clean, ChunkPool? buffers)
    {
        var paths = log.Files;
        var files = paths.Files;
        var found = new List<(Offset Base, long Length)>();
        var snapshots = new List<Offset>();
        var places = new Dictionary<Offset, long>();
        var hasEpochs = false;
        var entries = files.List(paths.Folder);
        if (SwapFile.Recover(paths, entries, checkpoint) is { } swapped)
        {
            (checkpoint, entries) = (swapped, files.List(paths.Folder));
        }

        foreach (var entry in entries)
        {
            if (LogFileNames.TryParse(entry.Name, LogFileNames.Log, out var baseOffset))
            {
                found.Add((baseOffset, entry.Length));
            }
            else if (LogFileNames.TryParse(entry.Name, LogFileNames.ProducerSnapshot, out var snapshot))
            {
                snapshots.Add(snapshot);
            }
            else if (LogFileNames.TryParse(entry.Name, LogFileNames.Places, out var ofSegment))
            {
                places.Add(ofSegment, entry.Length);
            }
            else if (LogFileNames.TryParse(entry.Name, LogFileNames.AbortIndex, out var marker))
            {
                log.AbortIndexes.Add(marker);
            }
            else if (entry.Name == JournalSalvage.Unfinished)
            {
                // The journal still has these batches: the recovery that copied them wrote no checkpoint afterwards.
                paths.Delete(Path.Combine(paths.Folder, entry.Name));
            }

            hasEpochs |= entry.Name == LogFileNames.LeaderEpochs;
        }

        found.Sort();
        var lengths = found.ToDictionary(f => f.Base, f => f.Length);
        var kept = new KeptCheck(paths, lengths, places);
        checkpoint = kept.Check(checkpoint, clean);
        var damage = fence ?? DamageBelow(found, checkpoint, clean, paths)
            ?? (kept.Faults.TryGetValue(checkpoint.SegmentBase, out var ofLast) ? $"{ofLast}. Nothing was changed." : null);
        // A file that is too short keeps its noted length, so that reads of its end fail and the next checkpoint has that length too.
        var noted = checkpoint.Notes.Where(n => n.Base < checkpoint.SegmentBase).ToDictionary(n => n.Base, n => n.Bytes);
        List<Segment> segments = [.. found.Select(f => f.Base == checkpoint.SegmentBase
            ? new Segment(paths, f.Base, Math.Min(f.Length, checkpoint.SegmentBytes), checkpoint.Entries)
            : new Segment(paths, f.Base, Math.Max(f.Length, noted.GetValueOrDefault(f.Base)), entries: null))];
        var misfits = Misfits(lengths, noted, checkpoint, kept);
        var lost = misfits.FindAll(s => s.Next > checkpoint.StartOffset);
        var unreadable = lost.Select(l => l.Base).Where(b => !lengths.TryGetValue(b, out var length) || length > noted[b] || kept.Faults.ContainsKey(b)).ToHashSet();
        segments.RemoveAll(s => unreadable.Contains(s.BaseOffset));
        segments.AddRange(unreadable.Select(b => Segment.Lost(paths, b, noted.GetValueOrDefault(b, -1))));
        segments.Sort(InOrder);
        if (damage is null)
        {
            segments.Find(s => s.BaseOffset == checkpoint.SegmentBase)?.RestoreIndexSamples(checkpoint.Samples);
            AddUnwritten(segments, checkpoint, paths);
            if (!clean)
            {
                EndAtCheckpoint(segments, checkpoint, found, buffers, places.ContainsKey(checkpoint.SegmentBase));
                foreach (var beyond in snapshots.Where(s => s > checkpoint.RecoveryPoint))
                {
                    paths.Delete(paths.PathOf(beyond, LogFileNames.ProducerSnapshot));
                }

                snapshots.RemoveAll(s => s > checkpoint.RecoveryPoint);
            }
        }

        log.Snapshots.Load(snapshots, checkpoint.NoProducersBelow);
        if (damage is null)
        {
            // Deletions end in any order. Nobody could read producers from what lies before a hole.
            DropBelow(segments, misfits.FindLast(s => s.Next <= checkpoint.StartOffset && noted.GetValueOrDefault(s.Base, -1) != 0).Next);
            DropBelowStart(segments, checkpoint, log.Snapshots, paths);
            // They have outlived their segments, and would keep the room of those batches.
            places.Keys.Except(segments.Select(s => s.BaseOffset)).ToList().ForEach(orphan => paths.DeletePlaces(orphan));
        }

        log.LastingFence = fence;
        log.Snapshots.Inline.Restore(checkpoint.Producers);
        log.State.Restore([.. segments], checkpoint, hasEpochs ? AtomicFile.TryRead(files, Path.Combine(paths.Folder, LogFileNames.LeaderEpochs)) : null);
        paths.HasChanged = true;
        if (damage is not null)
        {
            log.FrozenAt = checkpoint;
            log.Freeze(damage);
        }
        else if (lost is [var (first, next), ..])
        {
            // Not for good: somebody may bring the file back. Meanwhile the end of the log takes what the journal has.
            var fault = !lengths.TryGetValue(first, out var length) ? "is missing"
                : length < noted[first] ? string.Create(CultureInfo.InvariantCulture, $"is damaged: it ends at byte {length}, and {noted[first]} bytes of it were on disk")
                : string.Create(CultureInfo.InvariantCulture, $"seems to be a copy from before its last compaction: it has {length} bytes instead of {noted[first]}");
            log.FenceForLoss(lost[^1].Next, string.Create(
                CultureInfo.InvariantCulture,
                $"{kept.Faults.GetValueOrDefault(first) ?? $"{paths.PathOf(first, LogFileNames.Log)} {fault}"}. It had the offsets {first} to {next - 1}.{(lost.Count > 1 ? $" Of this log, {lost.Count} such files are missing{(lost.Exists(l => lengths.ContainsKey(l.Base)) ? " or of a wrong length" : "")}." : "")} Bring back what is missing and restart, or delete the records before offset {lost[^1].Next}."));
        }

        if (damage is null && kept.LacksKeptFile)
        {
            _ = log.TryFenceForLostKept();
        }

        if (damage is null && log.LatestEpoch == LeaderEpoch.None && log.StartOffset < log.EndOffset)
        {
            RebuildEpochs(log);
        }
    }

    /// <summary>Makes a log stand for a folder that cannot be opened. It has the checkpoint's end, and no records. Touches no file.</summary>
    public static void OpenAbsent(PartitionLog log, LogCheckpoint checkpoint, string reason)
    {
        log.State.Restore([], checkpoint with { Notes = [] }, epochs: null);
        log.FrozenAt = checkpoint;
        log.IsAbsent = true;
        log.Freeze(reason);
    }

    // Without them, replicas could not find the offset at which their logs differ.
    private static void RebuildEpochs(PartitionLog log)
    {
        try
        {
            foreach (var batch in CheckedHeaders.From(log.State, Offset.Max(log.StartOffset, log.LostBelow ?? Offset.Zero)))
            {
                log.State.Epochs.Note(batch.Header.LeaderEpoch, batch.Header.BaseOffset);
            }

            log.Files.FileRebuilt?.Invoke(Path.Combine(log.Folder, LogFileNames.LeaderEpochs));
        }
        catch (DamagedLogException damage)
        {
            log.Fence(damage);
        }
    }

    private static int InOrder(Segment one, Segment other) => one.BaseOffset.Value.CompareTo(other.BaseOffset.Value);

    // Older segments that the checkpoint names and whose file is missing or does not fit. Those that end at the start offset or below it were deleted, and also count if it no longer names them.
    private static List<(Offset Base, Offset Next)> Misfits(Dictionary<Offset, long> lengths, Dictionary<Offset, long> noted, LogCheckpoint checkpoint, KeptCheck kept)
    {
        Offset[] all = [.. lengths.Keys.Union(checkpoint.Notes.Select(n => n.Base)).Append(checkpoint.SegmentBase).Where(b => b <= checkpoint.SegmentBase).Distinct().Order()];
        return [.. all.Zip(all.Skip(1)).Where(s => !Fits(s.First) || (s.Second <= checkpoint.StartOffset && checkpoint.Notes.Count > 0 && !noted.ContainsKey(s.First)))];

        // A longer file in the cleaned part may have aborted records and deleted keys, whose markers and tombstones are gone.
        bool Fits(Offset segment) => !kept.Faults.ContainsKey(segment) && lengths.TryGetValue(segment, out var length) && noted.GetValueOrDefault(segment, -1) is var bytes
            && (bytes < 0 || length == bytes || (length > bytes && !(segment < checkpoint.Cleaner?.CleanUpTo)));
    }

    // Removes segments below the start offset whose files outlived the crash. Segments that no producer snapshot covers stay, because producers are read back from them.
    private static void DropBelowStart(List<Segment> segments, LogCheckpoint checkpoint, ProducerSnapshots snapshots, SegmentFiles paths)
    {
        if (segments.Count > 1 && segments[1].BaseOffset <= checkpoint.SuperfluousBelow(snapshots.Newest) && snapshots.Newest > Offset.Zero)
        {
            // The snapshot's writer may have ended before it flushed it, or before its name was on disk. A power loss must not take both the segments and the snapshot.
            try
            {
                snapshots.Flush();
                paths.Files.SyncFolder(paths.Folder);
            }
            catch (StorageFullException)
            {
                // A start needs no room. Retention deletes the segments later.
                return;
            }
        }

        // The flush may have found the snapshot damaged.
        DropBelow(segments, checkpoint.SuperfluousBelow(snapshots.Newest));
    }

    private static void DropBelow(List<Segment> segments, Offset end)
    {
        while (segments.Count > 1 && segments[1].BaseOffset <= end)
        {
            segments[0].Unlink();
            segments.RemoveAt(0);
        }
    }

    // The last segment was begun and had no file yet. New batches go into it, and not into the one before, whose length the checkpoint does not have.
    private static void AddUnwritten(List<Segment> segments, LogCheckpoint checkpoint, SegmentFiles paths)
    {
        if (segments.Count > 0 && segments.TrueForAll(s => s.BaseOffset != checkpoint.SegmentBase))
        {
            segments.Add(Segment.Create(paths, checkpoint.SegmentBase));
            segments.Sort(InOrder);
        }
    }

    private static string? DamageBelow(List<(Offset Base, long Length)> segments, LogCheckpoint checkpoint, bool clean, SegmentFiles paths)
    {
        long? active = segments.Exists(s => s.Base == checkpoint.SegmentBase) ? segments.Find(s => s.Base == checkpoint.SegmentBase).Length : null;
        var path = paths.PathOf(checkpoint.SegmentBase, LogFileNames.Log);
        if (checkpoint.SegmentBytes > 0 && active is null)
        {
            return $"{path} is missing, which the checkpoint says has {checkpoint.SegmentBytes} bytes on disk. Nothing was changed.";
        }

        if (active < checkpoint.SegmentBytes)
        {
            return string.Create(
                CultureInfo.InvariantCulture, $"{path} is damaged: it ends at byte {active}, and {checkpoint.SegmentBytes} bytes of it were on disk. Nothing was changed.");
        }

        return clean && active > checkpoint.SegmentBytes
            ? string.Create(CultureInfo.InvariantCulture, $"{path} has {active} bytes, but had {checkpoint.SegmentBytes} when the broker was shut down. Nothing was changed.")
            : null;
    }

    private static void EndAtCheckpoint(List<Segment> segments, LogCheckpoint checkpoint, List<(Offset Base, long Length)> files, ChunkPool? buffers, bool hasPlaces)
    {
        foreach (var beyond in segments.Where(s => s.BaseOffset > checkpoint.SegmentBase))
        {
            beyond.Unlink();
        }

        segments.RemoveAll(s => s.BaseOffset > checkpoint.SegmentBase);
        if (files.Exists(f => f.Base == checkpoint.SegmentBase))
        {
            segments[^1].Kept = checkpoint.Notes.Where(n => n.Base == checkpoint.SegmentBase).Select(n => n.Kept).FirstOrDefault();
            segments[^1].Inherit(files.Find(f => f.Base == checkpoint.SegmentBase).Length, buffers, hasPlaces);
        }
    }
}
