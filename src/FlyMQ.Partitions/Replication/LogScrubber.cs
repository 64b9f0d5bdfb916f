using System.Buffers;
using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.Storage;

namespace FlyMQ.Partitions.Replication;

/// <summary>
/// Reads the replicated logs that a start has found, once and smallest first, and fences those with a damaged batch.
/// The node then copies them again while other replicas still have them. Used by one thread at a time.
/// </summary>
public sealed class LogScrubber(IEnumerable<Partition> partitions)
{
    private const int PieceBytes = 1 << 20;

    private readonly RecordsCopier _copier = new();
    private readonly Queue<(Partition Partition, Offset End)> _left = new(
        partitions.Where(p => p.IsReplicated).OrderBy(p => p.Log.SizeInBytes).Select(p => (p, p.Log.EndOffset))
    );
    private Offset _next;

    /// <summary>Reads about so many bytes from files.</summary>
    /// <returns>False when every log has been read.</returns>
    public bool Scrub(long bytes)
    {
        try
        {
            while (bytes > 0 && _left.TryPeek(out var log))
            {
                bytes -= _next == Offset.Zero ? ScrubDeleted(log.Partition) : 0;
                var read = ScrubPiece(log.Partition, log.End);
                bytes -= read;
                if (read == 0)
                {
                    _left.Dequeue();
                    _next = Offset.Zero;
                }
            }
        }
        catch (StorageShortageException)
        {
            // No file handle is left. The next call reads the same piece.
        }

        return _left.Count > 0;
    }

    // Producers are read from deleted records until a snapshot covers those.
    private static long ScrubDeleted(Partition partition)
    {
        var (log, cuts, start) = (partition.Log, partition.Cuts, partition.Log.StartOffset);
        try
        {
            return start == Offset.Zero || log.FenceReason is not null
                ? 0
                : log.RecoverProducers(known =>
                    known.Offset >= start
                        ? 0
                        : known.Batches.TakeWhile(batch => batch.BaseOffset < start).Sum(b => (long)b.SizeInBytes)
                );
        }
        catch (IOException e) when (e is not StorageShortageException)
        {
            // A log that was cut or cleaned meanwhile only looks damaged.
            if (e is not RecordsGoneException && cuts % 2 == 0 && cuts == partition.Cuts)
            {
                log.Fence(e.Message);
            }

            return 0;
        }
    }

    private int ScrubPiece(Partition partition, Offset end)
    {
        var (log, cuts) = (partition.Log, partition.Cuts);
        var from = Offset.Max(_next, log.StartOffset);
        var read = log.FenceReason is null ? log.Read(from, end, PieceBytes, atLeastOneBatch: true) : default;
        using var records = read.Records;
        if (records is null)
        {
            // After a cut the end may lie inside a batch. Before, only segments without their records read as nothing.
            var isUncut = partition.Cuts == 0 && read.Fault == LogFault.None && log.FenceReason is null;
            if (isUncut && BatchChecks.FindGap(default, from, end, partition) is { } gap)
            {
                log.Fence($"A segment is damaged: {gap}.");
            }

            return 0;
        }

        var buffer = ArrayPool<byte>.Shared.Rent(records.Length);
        try
        {
            var fault = _copier.CopyAndCheck(partition, read, from, buffer.AsMemory(0, records.Length));
            // A log that was cut meanwhile only looks damaged.
            if (fault is not null && cuts % 2 == 0 && cuts == partition.Cuts)
            {
                log.Fence($"A segment is damaged: {fault}.");
            }
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }

        _next = read.NextOffset;
        return records.Length;
    }
}
