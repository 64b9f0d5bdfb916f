using FlyMQ.Records;
using FlyMQ.Storage.Journal;
using FlyMQ.Storage.Logs;
using FlyMQ.Storage.Segments;

namespace FlyMQ.Storage.Recovery;

/// <summary>Repeats what the journal tells over the logs that were found at start: what a log lacks is appended to its tail, and settled in pieces.</summary>
/// <param name="chunks">The pool of the tails' memory.</param>
/// <param name="find">A log by its id; null when it was deleted since.</param>
/// <param name="queue">Tells that a log has something to settle.</param>
/// <param name="settle">Moves all of that into segments, as far as the disk has room. Throws when too much is left, which ends the replay.</param>
/// <param name="requireConfirmed">Throws if a segment has bytes that the replay has not confirmed yet.</param>
/// <param name="checkpoint">Says on disk that everything up to a record is in segments. Throws when it cannot.</param>
/// <param name="salvage">Keeps the batches of damaged logs.</param>
internal sealed class JournalReplay(
    ChunkPool chunks, Func<TopicIdPartition, PartitionLog?> find, Action<PartitionLog> queue, Action settle, Action requireConfirmed, Action<JournalRecord> checkpoint,
    JournalSalvage salvage) : IDisposable
{
    private const int PieceBytes = 16 << 20;

    private Chunk? _chunk;
    private int _position;
    private long _pendingBytes;

    /// <summary>The number of replayed records whose log still exists.</summary>
    public long Records { get; private set; }

    /// <summary>The bytes of batches that no checkpoint covered.</summary>
    public long Bytes { get; private set; }

    /// <param name="record">In the journal's order.</param>
    /// <param name="bytes">Its header and payload.</param>
    public void Apply(JournalRecord record, ReadOnlySpan<byte> bytes)
    {
        if (record.Id == default || find(record.Id) is not { } log)
        {
            return;
        }

        Records++;
        if (log.IsAbsent)
        {
            log.NoteWaiting(record, bytes);
            salvage.AddOfAbsent(log, record, bytes);
            return;
        }

        if (log.IsFrozen)
        {
            salvage.Add(log, record.Sequence, bytes[JournalRecord.HeaderSize..]);
            return;
        }

        switch (record.Kind)
        {
            case JournalRecordKind.Truncate:
                Truncate(log, record);
                break;
            case JournalRecordKind.StartOffset:
                log.RaiseStart(record.Offset);
                // A checkpoint that covers the mark has to say the same.
                queue(log);
                break;
            default:
                Append(log, record, bytes.Slice(JournalRecord.HeaderSize, record.PayloadLength));
                break;
        }
    }

    /// <summary>Gives back chunks that no tail uses.</summary>
    public void Dispose() => _chunk?.Release();

    private void Truncate(PartitionLog log, JournalRecord record)
    {
        if (record.Offset < log.EndOffset)
        {
            // Each truncation writes a checkpoint, which has to say where this log ends.
            queue(log);
            settle();
            requireConfirmed();
            try
            {
                new LogTruncation(log).To(record.Offset, () => checkpoint(record));
            }
            catch (DamagedLogException e)
            {
                // The log still has what was cut away. What follows in the journal does not fit behind it. The next start does not repeat the truncation, so the fence lasts even if the disk can read again.
                log.FenceForGood(e);
                log.Freeze(e.Message);
            }
        }
    }

    private void Append(PartitionLog log, in JournalRecord record, ReadOnlySpan<byte> batch)
    {
        RecordBatchHeader.TryRead(batch, out var header);
        if (header.BaseOffset < log.EndOffset)
        {
            return;
        }

        if (header.BaseOffset > log.EndOffset && !record.FollowsGap)
        {
            log.Freeze($"The journal has offset {header.BaseOffset}, but the segments in {log.Folder} end at {log.EndOffset}: the records between are missing. Nothing was deleted.");
            salvage.Add(log, record.Sequence, batch);
            return;
        }

        if (_chunk is null || _chunk.Size - _position < batch.Length)
        {
            _chunk?.Release();
            // Dispose must not release it again if the system refuses the next one.
            _chunk = null;
            _chunk = chunks.Rent(batch.Length);
            _position = 0;
        }

        batch.CopyTo(_chunk.Span(_position, batch.Length));
        _chunk.Retain();
        log.Replay(_chunk, _position, header, record.AppendedMs, record.Kept);
        _position += batch.Length;
        queue(log);
        Bytes += batch.Length;
        _pendingBytes += batch.Length;
        if (_pendingBytes > PieceBytes)
        {
            _pendingBytes = 0;
            settle();
        }
    }
}
