using FlyMQ.Base.Clocks;
using FlyMQ.Records;

namespace FlyMQ.Storage.Compaction;

/// <summary>Decides what stays of each batch of a log, in the order of their offsets. It has no file and no clock.</summary>
/// <param name="keys">The last offsets of the keys below <see cref="CleaningRules.UpTo"/>.</param>
/// <param name="epochBefore">That of the batch before the first; null at the log's start.</param>
public sealed class BatchCleaner(
    CleaningRules rules,
    KeyMap keys,
    TransactionOutcomes transactions,
    KnownProducers producers,
    LeaderEpoch? epochBefore = null
) : IDisposable
{
    private readonly BatchThinner _thinner = new();
    private readonly List<Range> _kept = [];
    private LeaderEpoch? _epoch = epochBefore;

    /// <summary>What the tombstones and markers that have stayed so far wait for.</summary>
    public PendingRemovals Removals { get; private set; } = PendingRemovals.None;

    /// <summary>The offset after the last marker that was removed.</summary>
    public Offset MarkersRemovedBelow { get; private set; }

    /// <param name="isLast">The batch stays even without records, so that readers reach the end of the cleaned part.</param>
    /// <returns>The same memory, nothing, or a new batch that is valid until the next call.</returns>
    /// <exception cref="CorruptRecordException"/>
    public ReadOnlyMemory<byte> Clean(ReadOnlyMemory<byte> batch, in RecordBatchHeader header, bool isLast)
    {
        // A follower learns from the batches where each leader epoch begins, and cuts its log by that.
        var stays = isLast || header.LeaderEpoch != _epoch;
        _epoch = header.LeaderEpoch;
        if (header.BaseOffset >= rules.UpTo)
        {
            return batch;
        }

        if (header.IsControl)
        {
            return CleanMarker(batch, header, stays);
        }

        if (header.RecordCount > 0 && !transactions.IsAborted(header) && CleanRecords(batch, header) is { } rest)
        {
            return rest;
        }

        return !stays && !producers.Remembers(header) ? default
            : header is { RecordCount: 0, IsTransactional: false } ? batch
            : _thinner.Empty(header);
    }

    public void Dispose() => _thinner.Dispose();

    private ReadOnlyMemory<byte>? CleanRecords(ReadOnlyMemory<byte> batch, in RecordBatchHeader header)
    {
        using var opened = OpenedBatch.Open(batch, header, rules.MaxOpenedBytes);
        var (dropsTombstones, hasTombstone, maxTimestampMs) = (HasExpired(header), false, -1L);
        var records = opened.Records;
        _kept.Clear();
        for (var start = 0; records.MoveNext(); start = records.Position)
        {
            var record = records.Current;
            // The log's last record stays. Without it no group's lag would reach 0, and some clients would fail at the end.
            var isGone = record.IsValueNull && dropsTombstones && record.Offset + 1 < rules.ReadableUpTo;
            // A record without a key was written before the topic was compacted. Nothing can replace it.
            if (record.IsKeyNull || !(isGone || keys.HasLater(record.Key, record.Offset)))
            {
                _kept.Add(start..records.Position);
                hasTombstone |= record.IsValueNull && !record.IsKeyNull;
                maxTimestampMs = Math.Max(maxTimestampMs, record.TimestampMs);
            }
        }

        if (_kept.Count == 0)
        {
            return null;
        }

        var horizonMs = hasTombstone && header.NextOffset <= rules.UpTo ? AwaitRemoval(header) : null;
        // Replicas remove a committed record at different times. As a plain batch it needs no marker wherever it stays.
        var next = BatchThinner.AsPlain(header);
        return _kept.Count < header.RecordCount || horizonMs is not null
                ? _thinner.Thin(next with { MaxTimestamp = maxTimestampMs }, opened.RecordBytes.Span, _kept, horizonMs)
            : next.Attributes != header.Attributes ? _thinner.Relabel(next, batch.Span[RecordBatchHeader.Size..])
            : batch;
    }

    private ReadOnlyMemory<byte> CleanMarker(ReadOnlyMemory<byte> batch, in RecordBatchHeader header, bool stays)
    {
        var type = TransactionMarkers.TypeOf(batch.Span, header);
        if (type is null)
        {
            return batch;
        }

        if (!HasExpired(header))
        {
            return AwaitRemoval(header) is { } horizonMs && header.RecordCount == 1
                ? _thinner.Thin(header, batch.Span[RecordBatchHeader.Size..], [Range.All], horizonMs)
                : batch;
        }

        // A start cannot use a snapshot from before a removed marker, and would have to read the whole log.
        if (stays || header.NextOffset > rules.SnapshotAt || producers.NeedsMarker(header))
        {
            return batch;
        }

        MarkersRemovedBelow = header.NextOffset;
        return default;
    }

    private bool HasExpired(in RecordBatchHeader header) =>
        header.HasDeleteHorizon && header.BaseTimestamp <= rules.NowMs && header.NextOffset <= rules.CleanOnAll;

    /// <returns>The delete horizon that the batch has to get (KIP-534); null if it has one, or gets none yet.</returns>
    private long? AwaitRemoval(in RecordBatchHeader header)
    {
        // Readers of every replica get the whole retention, counted from when the last one has lost the older records.
        if (!header.HasDeleteHorizon && header.NextOffset > rules.CleanOnOthers)
        {
            Removals = Removals.And(PendingRemovals.None with { OnceClean = header.NextOffset });
            return null;
        }

        if (!header.HasDeleteHorizon && rules.IsTimeInDoubt)
        {
            Removals = Removals.And(PendingRemovals.None with { AtMs = rules.NowMs + SteadyClock.ProbationMs });
            return null;
        }

        var horizonMs = header.HasDeleteHorizon
            ? header.BaseTimestamp
            : long.CreateSaturating((Int128)rules.NowMs + rules.DeleteRetentionMs);
        // What is left of an expired batch at the end waits for the next record.
        var onceClean = HasExpired(header) ? header.NextOffset + 1 : header.NextOffset;
        Removals = Removals.And(
            horizonMs > rules.NowMs
                ? PendingRemovals.None with
                {
                    AtMs = horizonMs,
                }
                : PendingRemovals.None with
                {
                    OnceClean = onceClean,
                }
        );
        return header.HasDeleteHorizon ? null : horizonMs;
    }
}
