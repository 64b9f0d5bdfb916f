using System.Runtime.InteropServices;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.ShareGroups.Leaders;
using FlyMQ.ShareGroups.Windows;

namespace FlyMQ.ShareGroups.Sessions;

/// <summary>One partition of a share fetch: reads it, and keeps the records that the fetch acquires there.</summary>
internal sealed class PartitionFetch(SessionPartition asked)
{
    /// <summary>The most that one step reads for keys and times.</summary>
    private const int InspectedBytes = 256 << 10;

    /// <summary>With fewer records before the next delayed one, all are listed. Each pass reads the log again.</summary>
    private const int LeastUndelayed = 256;

    public SessionPartition Asked => asked;

    /// <summary>Null after an error, and while the node has no memory for it.</summary>
    public LedShare? Share { get; set; }

    public ErrorCode Error { get; set; }

    /// <summary>Null until a record is acquired.</summary>
    public List<AcquiredRun>? Acquired { get; private set; }

    /// <summary>The batches that hold the acquired records.</summary>
    public PooledBuffer? Batches { get; private set; }

    public int Bytes => Batches?.Length ?? 0;

    /// <summary>The offset after those batches.</summary>
    public long NextOffset { get; private set; }

    /// <summary>True if the last read has found nothing, although the window expects records.</summary>
    public bool IsStalled { get; set; }

    /// <summary>True if the last step has met a batch that needs a claim of memory to be opened.</summary>
    public bool NeedsClaim { get; private set; }

    /// <summary>Does one step. May read files and decompress, if the step's offset or rules call for it.</summary>
    /// <param name="roomBytes">The bytes that the answer may still hold. Its first batch may be larger (KIP-74).</param>
    /// <param name="hasClaim">True if the caller has claimed memory for the largest batch.</param>
    /// <returns>False if this fetch can get no more here.</returns>
    public bool TryRead(ShareStep step, ShareDemand demand, int roomBytes, bool hasClaim, ShareParts parts)
    {
        NeedsClaim = false;
        var share = Share!;
        var wantedBytes = (long)Math.Min(demand.Left, step.Rules.MaxLocks) * share.BytesPerRecord;
        var maxBytes = step.IsInspection ? InspectedBytes : (int)Math.Min(roomBytes, wantedBytes);
        try
        {
            using var read = ShareRead.Of(
                share.Partition,
                share.Epoch,
                step.Offset,
                maxBytes,
                step.Rules.ReadsCommitted
            );
            if (read.Batches.IsEmpty)
            {
                // After retention or a change of leader, the next pass finds the window changed.
                Error = read.Error == ErrorCode.KafkaStorageError && Acquired is null ? read.Error : Error;
                IsStalled = true;
                return false;
            }

            share.BytesPerRecord = (int)(read.Bytes / (read.NextOffset - read.Batches[0].First)) + 1;
            return step.IsInspection
                ? Inspect(step, read, hasClaim ? parts.Work.OpenedBytes : ShareRead.UnclaimedBytes)
                : (demand.Taken == 0 || read.Bytes <= roomBytes) && Acquire(step, read, demand);
        }
        catch (Exception e) when (e is IOException or CorruptRecordException)
        {
            GiveBack(demand.Holder);
            Error = e is IOException ? ErrorCode.KafkaStorageError : ErrorCode.CorruptMessage;
            if (!share.HasToldOfFailure)
            {
                share.HasToldOfFailure = true;
                parts.Events.CannotRead(share.Key.Group, share.Partition.Topic, asked.Id.Partition, e.Message);
            }

            return false;
        }
    }

    /// <summary>Makes the acquired records available again, because the client will not get them.</summary>
    public void GiveBack(int holder)
    {
        if (Acquired is { } acquired)
        {
            Share!.Change(window => window.Unacquire(holder, acquired));
        }

        Batches?.Dispose();
        (Acquired, Batches, NextOffset) = (null, null, 0);
    }

    private bool Inspect(ShareStep step, ShareRead read, int maxOpenedBytes)
    {
        var share = Share!;
        if (step.MaySkim)
        {
            var delayed = read.FindDelay(step.Offset, share.Now().UnixMs, maxOpenedBytes);
            if (delayed >= Math.Min(step.Offset + LeastUndelayed, read.NextOffset))
            {
                share.Change(window => window.NoteUndelayed(step.Offset, delayed));
                return true;
            }
        }

        List<RecordFacts> facts = [];
        var until = read.Inspect(step.Offset, maxOpenedBytes, facts);
        NeedsClaim = until == step.Offset;
        share.Change(window =>
            window.Inspect(step.Offset, until, read.Batches, CollectionsMarshal.AsSpan(facts), share.Now())
        );
        return true;
    }

    private bool Acquire(ShareStep step, ShareRead read, ShareDemand demand)
    {
        List<AcquiredRun> runs = [];
        var goesOn = Share!.Acquire(step.Offset, read, demand, runs);
        if (runs.Count > 0)
        {
            (Acquired ??= []).AddRange(runs);
            Batches ??= new PooledBuffer(sizeHint: runs.Count == 1 && runs[0].First == runs[0].Last ? 1 : read.Bytes);
            NextOffset = read.CopyAcquired(CollectionsMarshal.AsSpan(runs), step.Rules.InspectsAll, Batches);
        }

        return goesOn;
    }
}
