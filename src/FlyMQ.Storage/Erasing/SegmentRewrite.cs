using FlyMQ.Records;
using FlyMQ.Storage.Compaction;
using FlyMQ.Storage.Kept;
using FlyMQ.Storage.Segments;

namespace FlyMQ.Storage.Erasing;

/// <summary>
/// Replaces closed segments of one log by copies that have all their batches in their own file, and no record below the
/// log's start. Headers and markers stay, because producers may be read from them. Nothing is overwritten in place: a
/// reader, a socket or a backup may still have the old file. One thread at a time, which is the cleaner's while that runs.
/// </summary>
internal sealed class SegmentRewrite(LogStore store, PartitionLog log, IoThrottle throttle)
{
    private const short CompressionAttributes = 0x07;

    private readonly CleanerState _state = log.State.Cleaner;
    private readonly int _truncations = log.State.Cleaner.Truncations;

    /// <summary>True if the log was cut or has gone out of service since this was made.</summary>
    public bool IsOvertaken => _state.Truncations != _truncations || log.FenceReason is not null;

    /// <param name="end">The base of the next segment.</param>
    /// <param name="fillsHoles">The segment is copied even if it has no deleted record.</param>
    /// <exception cref="IOException">Nothing has changed, or the store has failed.</exception>
    /// <exception cref="CorruptRecordException">The same.</exception>
    public void Run(Segment segment, Offset end, bool fillsHoles) =>
        Replace(segment, end, position: 0, fillsHoles, () => IsOvertaken, progress => progress);

    /// <summary>Leaves out the batches up to the last lost one, which lie below the start of the fenced log.</summary>
    /// <exception cref="IOException">Nothing has changed, or the store has failed.</exception>
    public void Run(LostKept lost, Offset end) =>
        Replace(
            lost.Segment,
            end,
            lost.Position,
            isChanged: true,
            () => log.LostBelow is null,
            // A snapshot from before the gap would give producers sequences that are out of date.
            progress =>
                progress with
                {
                    GapsBelow = Offset.Max(progress.GapsBelow, lost.Below),
                    MarkersRemovedBelow = Offset.Max(progress.MarkersRemovedBelow, lost.Below),
                }
        );

    private void Replace(
        Segment segment,
        Offset end,
        long position,
        bool isChanged,
        Func<bool> isOvertaken,
        Func<CleanerProgress, CleanerProgress> advance
    )
    {
        var start = _state.CheckpointedStart;
        using var copy = new CleanedSegment(store, log, segment, _state.Progress.Swaps + 1, throttle);
        using (var thinner = new BatchThinner())
        using (var reader = new SegmentReader(segment, end, throttle) { Position = position })
        {
            while (reader.MoveNext() && (isChanged || reader.Header.BaseOffset < start))
            {
                var batch = WithoutDeleted(reader.Batch, reader.Header, start, thinner);
                isChanged |= !batch.Equals(reader.Batch);
                copy.Add(batch.Span, isOriginal: !isChanged);
            }
        }

        if (!copy.IsChanged)
        {
            return;
        }

        var replacement = copy.Finish([segment]);
        store.OnSettlerAsync(Swap).GetAwaiter().GetResult();

        void Swap()
        {
            if (isOvertaken())
            {
                throw new RecordsGoneException($"{log.Folder} was cut, or is out of service.");
            }

            var progress = advance(_state.Progress) with { Swaps = _state.Progress.Swaps + 1 };
            new SegmentSwap(store, log).Run([segment], replacement, progress, copy.Swap);
        }
    }

    private ReadOnlyMemory<byte> WithoutDeleted(
        ReadOnlyMemory<byte> batch,
        in RecordBatchHeader header,
        Offset start,
        BatchThinner thinner
    )
    {
        if (header.BaseOffset >= start || header.IsControl || header.RecordCount == 0)
        {
            return batch;
        }

        if (header.NextOffset > start)
        {
            using var opened = OpenedBatch.Open(batch, header, store.Cleaner.Options.MaxOpenedBytes);
            List<Range> kept = [];
            var records = opened.Records;
            for (var at = 0; records.MoveNext(); at = records.Position)
            {
                if (records.Current.Offset >= start)
                {
                    kept.Add(at..records.Position);
                }
            }

            if (kept.Count > 0)
            {
                return kept.Count == header.RecordCount
                    ? batch
                    : thinner.Thin(header, opened.RecordBytes.Span, kept, deleteHorizonMs: null);
            }
        }

        // It stays part of its transaction, which may still be open.
        var attributes = (short)(header.Attributes & ~CompressionAttributes);
        return thinner.Relabel(header with { Attributes = attributes, RecordCount = 0 }, []);
    }
}
