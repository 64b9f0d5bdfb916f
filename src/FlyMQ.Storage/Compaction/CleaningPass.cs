using FlyMQ.Base.Clocks;
using FlyMQ.Records;
using FlyMQ.Storage.Segments;

namespace FlyMQ.Storage.Compaction;

/// <summary>
/// One pass over a log. It maps the keys of the dirty records, and then writes the segments again without the records
/// that have a successor, oldest first. Each new segment is swapped in as soon as it is whole, so a pass may end anywhere.
/// </summary>
/// <param name="truncations">The log's <see cref="CleanerState.Truncations"/> before it was planned.</param>
/// <param name="commit">Runs a change on the settler's thread, and waits for it.</param>
internal sealed class CleaningPass(
    LogStore store,
    PartitionLog log,
    CleaningPlan plan,
    CleaningLimits limits,
    int truncations,
    IoThrottle throttle,
    Action<Action> commit
)
{
    private readonly CleanerState _state = log.State.Cleaner;
    private readonly LogConfig _config = log.Config;

    /// <summary>The bytes of the old segments, less those of the new ones.</summary>
    public long BytesRemoved { get; private set; }

    /// <param name="removalsAreDue">The pass is worth its work even if it finds no record to map.</param>
    /// <returns>False if the first dirty batch has no committed marker yet, or the producers are not known.</returns>
    /// <exception cref="RecordsGoneException">The log was cut, or has lost a segment.</exception>
    /// <exception cref="IOException"/>
    /// <exception cref="CorruptRecordException"/>
    public bool Run(CleanerOptions options, CompactionConfig config, SipHash hash, TimeOfDay now, bool removalsAreDue)
    {
        // First, so that the newest batches of busy producers are committed once the keys are mapped.
        if (log.Listener?.CurrentProducers() is not { } producers)
        {
            return false;
        }

        using var keys = new KeyMap(options.KeyMapBytes, DirtyRecords(), plan.DirtyFrom, plan.DirtyUpTo, hash);
        var transactions = new TransactionOutcomes(
            from => TransactionMarkers.Scan(log.State, from, limits.HighWatermark),
            options.MaxTransactions,
            HasLostMarker
        )
        {
            Withdrawn = limits.Withdrawn is { } withdrawn ? TransactionOutcomes.Of(withdrawn) : null,
        };
        Offset upTo;
        using (transactions)
        {
            upTo = MapKeys(keys, transactions, options.MaxOpenedBytes);
        }

        _state.Goal = upTo > plan.DirtyFrom ? plan.DirtyUpTo : Offset.Zero;
        if (upTo == plan.DirtyFrom && !removalsAreDue)
        {
            return false;
        }

        var cleanOnAll = Offset.Min(_state.Progress.CleanUpTo, limits.CleanOnOthers);
        var rules = new CleaningRules(
            upTo,
            limits.LastStableOffset,
            cleanOnAll,
            limits.CleanOnOthers,
            _state.SnapshotAt,
            now.EarliestMs,
            config.DeleteRetentionMs,
            options.MaxOpenedBytes
        )
        {
            IsTimeInDoubt = !now.IsSure,
        };
        var known = new KnownProducers(producers, Offset.Max(limits.HighWatermark, log.HighWatermark));
        using var cleaner = new BatchCleaner(rules, keys, transactions, known);
        for (var next = 0; next < plan.Segments.Length && plan.Segments[next].BaseOffset < upTo; )
        {
            next = plan.Segments[next].Size == 0 ? next + 1 : CleanFrom(next, cleaner, upTo);
        }

        commit(() =>
        {
            RequireUncut();
            lock (log.State.Gate)
            {
                _state.Progress = _state.Progress with
                {
                    CleanUpTo = upTo,
                    Removals = cleaner.Removals,
                    IsPlain = _state.Progress.IsPlain || plan.End >= upTo,
                };
            }

            store.QueueToSettle(log);
        });
        return true;
    }

    // The partition has ended such a transaction by itself. After a start it is also stable beyond transactions whose
    // markers lie above the high watermark, and those may be aborts.
    private bool HasLostMarker(RecordBatchHeader batch) =>
        batch.NextOffset <= limits.LastStableOffset
        && log.HasGapAfter(batch.NextOffset)
        && !TransactionMarkers
            .Scan(log.State, limits.HighWatermark, log.EndOffset)
            .Any(later => later.Marker is not null && later.Header.ProducerId == batch.ProducerId);

    private long DirtyRecords()
    {
        lock (log.State.Gate)
        {
            return plan.Dirty.Sum(i => plan.Segments[i].Records.Value);
        }
    }

    /// <returns>The offset of the first record that is not mapped.</returns>
    private Offset MapKeys(KeyMap keys, TransactionOutcomes transactions, int maxOpenedBytes)
    {
        foreach (var i in plan.Dirty)
        {
            using var reader = new SegmentReader(plan.Segments[i], plan.EndOf(i), throttle);
            while (reader.MoveNext())
            {
                var header = reader.Header;
                if (header.NextOffset <= plan.DirtyFrom || header.IsControl || header.RecordCount == 0)
                {
                    continue;
                }

                if (
                    header.IsTransactional
                    && (header.ProducerId >= limits.UndecidedFromProducer || !transactions.TryDecide(header))
                )
                {
                    return Offset.Max(header.BaseOffset, plan.DirtyFrom);
                }

                if (!transactions.IsAborted(header) && MapKeys(keys, reader, maxOpenedBytes) is { } unmapped)
                {
                    return unmapped;
                }
            }
        }

        return plan.DirtyUpTo;
    }

    private Offset? MapKeys(KeyMap keys, SegmentReader reader, int maxOpenedBytes)
    {
        using var opened = OpenedBatch.Open(reader.Batch, reader.Header, maxOpenedBytes);
        foreach (var record in opened.Records)
        {
            if (!record.IsKeyNull && record.Offset >= plan.DirtyFrom && !keys.TryPut(record.Key, record.Offset))
            {
                return record.Offset;
            }
        }

        return null;
    }

    /// <summary>Cleans a segment, and as many of the following as fit into one with it.</summary>
    /// <returns>The index of the next segment to clean.</returns>
    private int CleanFrom(int first, BatchCleaner cleaner, Offset upTo)
    {
        var number = _state.Progress.Swaps + 1;
        using var cleaned = new CleanedSegment(store, log, plan.Segments[first], number, throttle);
        var (next, firstWithRecords) = (first, first);
        for (var goesOn = true; goesOn; next++)
        {
            firstWithRecords = cleaned.HasRecords ? firstWithRecords : next;
            var isFollowed = IsCovered(next + 1, upTo);
            var mayJoin = isFollowed && plan.EndOf(next + 1) - plan.Segments[first].BaseOffset <= int.MaxValue;
            using var reader = new SegmentReader(plan.Segments[next], plan.EndOf(next), throttle);
            while (reader.MoveNext())
            {
                var isLast = reader.IsAtLast && (!isFollowed || (!mayJoin && cleaned.Size == 0));
                var batch = cleaner.Clean(reader.Batch, reader.Header, isLast);
                cleaned.Add(batch.Span, isOriginal: next == first && batch.Equals(reader.Batch));
            }

            goesOn = mayJoin && Fits(cleaned, plan.Segments[firstWithRecords], plan.Segments[next + 1]);
        }

        if (cleaned.IsChanged)
        {
            Swap(cleaned, plan.Segments[first..next], plan.EndOf(next - 1), cleaner, upTo);
        }

        return next;
    }

    private bool IsCovered(int index, Offset upTo) =>
        index < plan.Segments.Length && plan.Segments[index] is { Size: > 0 } segment && segment.BaseOffset < upTo;

    // Without records a segment has no age, and may go beyond its size. Otherwise it would stay beside each full one.
    private bool Fits(CleanedSegment cleaned, Segment firstWithRecords, Segment next) =>
        cleaned.HasRecords
            ? cleaned.Size + next.Size <= _config.SegmentBytes
                && (_config is not { Delete: true, RetentionMs: >= 0 } || PeriodOf(firstWithRecords) == PeriodOf(next))
            : cleaned.Size == 0 || (cleaned.Size < _config.SegmentBytes && cleaned.Size + next.Size <= int.MaxValue);

    // Retention goes by a segment's newest record. If young segments could always join, the oldest would never expire.
    private long PeriodOf(Segment segment) =>
        Math.Max(segment.FindMaxTimestampMs(), segment.UntimedAppendMs)
        / Math.Max(1, Math.Min(_config.SegmentMs, _config.RetentionMs));

    private void Swap(CleanedSegment cleaned, Segment[] old, Offset end, BatchCleaner cleaner, Offset upTo)
    {
        var segment = cleaned.Finish(old);
        commit(() =>
        {
            RequireUncut();
            var before = _state.Progress;
            var progress = new CleanerProgress(
                before.Swaps + 1,
                Offset.Max(before.CleanUpTo, Offset.Min(end, upTo)),
                Offset.Max(before.GapsBelow, end),
                Offset.Max(before.MarkersRemovedBelow, cleaner.MarkersRemovedBelow),
                before.Removals.And(cleaner.Removals)
            )
            {
                IsPlain = before.IsPlain,
            };
            new SegmentSwap(store, log).Run(old, segment, progress, cleaned.Swap);
        });
        BytesRemoved += old.Sum(source => source.Size) - segment.Size;
    }

    private void RequireUncut()
    {
        if (_state.Truncations != truncations || log.FenceReason is not null)
        {
            throw new RecordsGoneException($"{log.Folder} was cut, or is out of service.");
        }
    }
}
