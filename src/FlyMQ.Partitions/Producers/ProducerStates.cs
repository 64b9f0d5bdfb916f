using System.Net;
using FlyMQ.Base.Clocks;
using FlyMQ.Partitions.Mirroring;
using FlyMQ.Partitions.Transactions;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Storage;

namespace FlyMQ.Partitions.Producers;

/// <summary>
/// The idempotent producers of a partition. Touched by the partition's writer only. They also form a list, silent longest first: expiry
/// looks at its beginning and never at all of them.
/// </summary>
internal sealed partial class ProducerStates(ProducerOptions options, ProducerRoom room, SteadyClock? clock = null)
{
    private const int BatchesWithoutProducers = 16, BatchesOfSnapshot = 1024, BytesOfSnapshot = 16 << 20;

    /// <summary>The batches that all partitions together should have after their snapshots. A start after a crash reads the disk once for each (docs/decisions/0016).</summary>
    private const int BatchesOfNode = 32 << 10;

    /// <summary>A snapshot costs a file. So an early one needs these batches and bytes since the last one, and this multiple of its own size.</summary>
    private const int MinBatchesOfSnapshot = 32, MinBytesOfSnapshot = 1 << 20, MinBytesFactor = 64;

    /// <summary>
    /// A start after a crash brings back every producer since the last checkpoint, which is usually less than a minute old. Producers are kept for longer than that. So these were all in memory
    /// together before, and they fit again.
    /// </summary>
    private const long MinExpirationMs = 120_000;

    /// <summary>
    /// A running node remembers up to twice <see cref="ProducerOptions.MaxProducersOfNode"/>, and a start allows twice that. The logs have more only after a very old checkpoint, or if they come
    /// from a larger machine.
    /// </summary>
    private const long RecoveredFactor = 4;

    private readonly Dictionary<long, ProducerState> _states = new(SeededComparer<long>.Instance);
    private ProducerState? _oldest;
    private ProducerState? _newest;
    private long _snapshotEntries;

    // Whether the room counts this partition. Idle ones are left out, or a busy one beside them would take needless snapshots.
    private bool _isCounted;

    // They include what a start has read from the log, so that crashes do not put the next snapshot off. They lack what a start found in an inline snapshot.
    private long _batchesSinceSnapshot;
    private long _bytesSinceSnapshot;
    private int _forgottenSinceSnapshot;

    // The part of those batches and bytes that an inline snapshot covers.
    private (long Batches, long Bytes) _coveredByInline;

    public int Count => _states.Count;

    /// <summary>The producers that the start had no room for.</summary>
    public int LeftOut { get; private set; }

    /// <summary>A start after a crash takes every producer in the log after the last snapshot for an active one. So without a new snapshot it would remember many more than there is room for.</summary>
    public bool HasForgottenMany => _forgottenSinceSnapshot > options.SureProducers + (Count / 8);

    private bool IsCrowded => Count >= options.MaxProducers || (Count >= options.SureProducers && room.Used >= options.MaxProducersOfNode);

    /// <summary>The size of <see cref="Snapshot"/> in its file. Awaited producers are not in it, and count too, because it takes time to pass them.</summary>
    private long SnapshotBytes => (Math.Max(_snapshotEntries, Count) + (Transactions?.SnapshotEntries ?? 0)) * ProducerSnapshotEntry.Size;

    private long ExpirationMs => Math.Max(MinExpirationMs, options.ChangedExpirationMs?.Invoke() is > 0 and var changed ? changed : (long)options.Expiration.TotalMilliseconds);

    /// <summary>From a snapshot and every batch after it.</summary>
    /// <param name="log">Has the markers among the batches.</param>
    public static ProducerStates Recover(ProducerOptions options, ProducerRoom room, RecoveredProducers recovered, long nowMs, IPartitionLog? log = null, SteadyClock? clock = null)
    {
        var table = new ProducerStates(options, room, clock);
        try
        {
            table.Recover(recovered, log, nowMs);
            return table;
        }
        catch
        {
            table.ForgetAll();
            throw;
        }
    }

    private void Recover(RecoveredProducers recovered, IPartitionLog? log, long nowMs)
    {
        // The order of a producer's own entries stays.
        foreach (var entry in recovered.Snapshot.Where(entry => !TransactionIndex.IsOwn(entry)).OrderBy(entry => entry.TimestampMs))
        {
            if (_states.TryGetValue(entry.ProducerId, out var known))
            {
                _snapshotEntries -= known.SnapshotEntries;
                known.Restore(entry);
                _snapshotEntries += known.SnapshotEntries;
            }
            else
            {
                Append(ProducerState.From(entry), network: null);
                LeaveOutOldest();
            }
        }

        RestoreTransactions(recovered, nowMs);
        var (indexes, settled) = (recovered.AbortIndexes, log?.TailStartOffset ?? Offset.Zero);
        if (log is not null && LacksAbortIndex(log))
        {
            Transactions!.RebuildAborted(recovered.Earlier, indexes!, settled);
        }

        Expire(nowMs);
        if (recovered.IsInline)
        {
            // More than this was appended since the last file. So a segment that begins now gets one.
            _bytesSinceSnapshot = SnapshotBytes;
            InlineSnapshotTaken();
        }

        foreach (var (batch, marker) in StoredMarker.Among(recovered, log))
        {
            // The log has the client's timestamps and not the time of arrival. Taking the present time remembers a producer for too long, but never too briefly.
            Apply(batch, batch.BaseOffset, network: null, nowMs, marker);
            Transactions?.LastStableOffset(log?.HighWatermark ?? batch.NextOffset);
            if (indexes is not null && marker is { Aborts: true })
            {
                Transactions!.WriteAbortedIfMany(indexes, settled);
            }

            LeaveOutOldest();
        }

        if (indexes is not null)
        {
            Transactions?.WriteAborted(indexes, settled);
        }
    }

    // A forgotten producer's retry is appended twice. But a broker that runs out of memory here never starts again.
    private void LeaveOutOldest()
    {
        for (; room.Used > RecoveredFactor * options.MaxProducersOfNode && Count > options.SureProducers && OutsideTransaction(_oldest) is { } oldest; LeftOut++)
        {
            Forget(oldest);
        }
    }

    /// <param name="mayHaveOvertaken">Another node may have refused the batch before this one. Then a gap counts only when the batch comes for the second time.</param>
    public ProducerVerdict Judge(in RecordBatchHeader batch, AppendOrigin origin, long connection, long nowMs, bool mayHaveOvertaken)
    {
        Expire(nowMs);
        // Unknown producers may begin anywhere: their records may have been deleted by retention (KIP-360).
        if (!batch.HasProducerId || !_states.TryGetValue(batch.ProducerId, out var state))
        {
            // Refuse notes the producer, and then lets it begin with this batch or an earlier one.
            return batch.HasProducerId && mayHaveOvertaken ? ProducerVerdict.MayHaveOvertaken : ProducerVerdict.Accept;
        }

        if (origin != AppendOrigin.Client)
        {
            return state.JudgeOwn(batch);
        }

        var verdict = state.Judge(batch);
        if (verdict.Error == ErrorCode.OutOfOrderSequenceNumber && mayHaveOvertaken)
        {
            state.AwaitOvertaken(batch.ProducerEpoch, connection);
        }

        if (verdict.Error != ErrorCode.OutOfOrderSequenceNumber || state.AwaitedIn(batch.ProducerEpoch) is not { } awaited || awaited.IsAbandoned(connection))
        {
            return verdict;
        }

        var shared = awaited.ShareError();
        if (!awaited.IsGivenUpFor(batch.BaseSequence, connection))
        {
            return shared ?? verdict;
        }

        if (!state.IsAwaited)
        {
            return verdict;
        }

        Forget(state);
        return ProducerVerdict.Accept;
    }

    /// <summary>The verdict on a client's batch that repeats a stored one; null for any other.</summary>
    public ProducerVerdict? FindDuplicate(in RecordBatchHeader batch) =>
        batch.HasProducerId && _states.GetValueOrDefault(batch.ProducerId)?.Judge(batch) is { IsDuplicate: true } verdict ? verdict : null;

    /// <summary>Whether the batch's producer can be remembered. No other producer is forgotten for it.</summary>
    /// <param name="network">Null for the broker's own batches, which always have room.</param>
    public bool HasRoomFor(in RecordBatchHeader batch, IPAddress? network) =>
        !batch.HasProducerId || network is null || !IsCrowded || _states.ContainsKey(batch.ProducerId) || room.HasRoomFor(network, Count, options);

    public void Apply(in RecordBatchHeader batch, Offset baseOffset, IPAddress? network, long nowMs, StoredMarker? marker = null, TransactionGuard? guard = null)
    {
        (_batchesSinceSnapshot, _bytesSinceSnapshot) = (_batchesSinceSnapshot + 1, _bytesSinceSnapshot + batch.SizeInBytes);
        if (batch.HasProducerId && _batchesSinceSnapshot >= MinBatchesOfSnapshot / 2)
        {
            SetCounted(true);
        }

        // A source's producer never sends a batch here, so it is remembered only while its transaction is open.
        var isMirrored = MirroredProducers.Contains(batch.ProducerId);
        if (!batch.HasProducerId || (isMirrored && !batch.IsTransactional))
        {
            return;
        }

        if (_states.TryGetValue(batch.ProducerId, out var state))
        {
            Unlink(state);
            Link(state);
        }
        else
        {
            state = new ProducerState(batch.ProducerId);
            Append(state, network);
        }

        _snapshotEntries -= state.SnapshotEntries;
        state.Apply(batch, baseOffset, nowMs, marker);
        _snapshotEntries += state.SnapshotEntries;
        if (batch.IsTransactional)
        {
            ApplyToTransactions(batch, baseOffset, nowMs, marker, guard);
        }

        if (isMirrored && !state.IsInTransaction)
        {
            Forget(state);
        }
    }

    /// <summary>
    /// Notes that a client's batch was refused. If the client will send it again, the producer's later batches are refused until then. That also holds for an unknown producer, which
    /// may otherwise begin anywhere. Its second batch could be appended first, and the client would take the refused one for a duplicate.
    /// </summary>
    /// <returns>False when the note is needed and there is no room for it.</returns>
    public bool Refuse(in RecordBatchHeader batch, ErrorCode error, IPAddress? network, long connection, long nowMs)
    {
        Expire(nowMs);
        var awaited = error.IsRetriable() ? new AwaitedBatch(batch.ProducerEpoch, batch.BaseSequence, error, connection) : null;
        if (_states.TryGetValue(batch.ProducerId, out var state))
        {
            if (state.Judge(batch) != ProducerVerdict.Accept || state.AwaitedIn(batch.ProducerEpoch)?.IsAbandoned(connection) == true)
            {
                return true;
            }

            if (!state.IsAwaited)
            {
                state.Await(awaited, nowMs);
                Unlink(state);
                Link(state);
                return true;
            }

            Forget(state);
        }

        if (awaited is null)
        {
            return true;
        }

        if (!HasRoomFor(batch, network))
        {
            return false;
        }

        Append(ProducerState.Awaited(batch.ProducerId, awaited, nowMs), network);
        return true;
    }

    /// <summary>Moves the producers here that another table awaits, unless they are known.</summary>
    public void Await(ProducerStates others)
    {
        while (others._oldest is { } state)
        {
            others.Forget(state);
            if (!_states.ContainsKey(state.ProducerId))
            {
                Append(state, state.Payer);
            }
        }
    }

    /// <summary>Forgets all that the log can tell again after a cut. Awaited producers stay, and those whose batches are cut become awaited.</summary>
    public void KeepOnlyAwaited(Offset end, long nowMs)
    {
        SetCounted(false);
        Transactions = null;
        foreach (var state in _states.Values.Where(state => !state.IsAwaited).ToList())
        {
            Forget(state);
            if (state.FirstCutAt(end) is { } first)
            {
                Append(ProducerState.Awaited(state.ProducerId, first, nowMs), state.Payer);
            }
        }
    }

    public void Expire(long nowMs)
    {
        var next = _oldest;
        while (next is { } state)
        {
            next = state.Newer;
            if (state.LastAppendMs - nowMs > MinExpirationMs)
            {
                // The clock was ahead then. This producer would keep all later ones from expiring for as long.
                state.SilentSince(nowMs);
                Unlink(state);
                Link(state);
            }
            else if (!HasExpired(state, nowMs))
            {
                return;
            }
            else if (!state.IsInTransaction)
            {
                Forget(state);
            }
        }
    }

    // A clock that has just jumped may be wrong, and so may the one that a node starts with.
    private bool HasExpired(ProducerState state, long nowMs)
    {
        var silentMs = nowMs - state.LastAppendMs;
        var limitMs = IsCrowded ? Math.Min(ExpirationMs, (long)options.RetryTime.TotalMilliseconds) : ExpirationMs;
        return silentMs >= limitMs
            && (clock is null || (clock.Read().EarliestMs - state.LastAppendMs >= limitMs && (IsCrowded || clock.UptimeMs >= Math.Min(limitMs, SteadyClock.ProbationMs))));
    }

    /// <summary>Nobody asks for these producers any more.</summary>
    public void ForgetAll()
    {
        SetCounted(false);
        while (_oldest is { } state)
        {
            Forget(state);
        }
    }

    public IReadOnlyList<ProducerSnapshotEntry> Snapshot()
    {
        if (IsEmpty)
        {
            return [];
        }

        var entries = new List<ProducerSnapshotEntry>((int)_snapshotEntries);
        foreach (var state in _states.Values)
        {
            state.AddTo(entries);
        }

        Transactions?.AddTo(entries);
        return entries;
    }

    /// <summary>
    /// Whether a snapshot should be taken before the next batch. A start after a crash reads the header of each batch after the last snapshot. An empty one needs no file, so it is taken more often. Unless
    /// many producers were forgotten, no snapshot is larger than what was appended since the last, because timestamps that lie far apart begin a segment with each batch.
    /// </summary>
    /// <param name="startsSegment">The next batch begins a segment.</param>
    public bool IsSnapshotDue(bool startsSegment) => HasForgottenMany || (_bytesSinceSnapshot >= SnapshotBytes
        && (startsSegment || (IsEmpty ? _batchesSinceSnapshot >= BatchesWithoutProducers : IsLongToRecover())));

    public void SnapshotTaken() => (_batchesSinceSnapshot, _bytesSinceSnapshot, _forgottenSinceSnapshot, _coveredByInline) = (0, 0, 0, default);

    /// <summary>Whether a checkpoint that begins now should get a snapshot. That has to fit, and to be much smaller than what was appended since the last one of either kind.</summary>
    /// <remarks>An inline snapshot has no version that would keep an earlier release from overlooking indexes of aborted transactions.</remarks>
    public bool IsInlineSnapshotDue(int maxEntries) => Transactions is not { Aborted.Indexes.IsEmpty: false } && SnapshotBytes <= (long)maxEntries * ProducerSnapshotEntry.Size && HasGrownSinceInline(batches: 1, MinBytesFactor * SnapshotBytes);

    public void InlineSnapshotTaken() => _coveredByInline = (_batchesSinceSnapshot, _bytesSinceSnapshot);

    private void SetCounted(bool isCounted)
    {
        if (_isCounted != isCounted)
        {
            _isCounted = isCounted;
            room.AddPartitions(isCounted ? 1 : -1);
        }
    }

    private bool IsLongToRecover()
    {
        var batches = Math.Clamp(BatchesOfNode / Math.Max(1, room.Partitions), MinBatchesOfSnapshot, BatchesOfSnapshot);
        var bytes = Math.Max(MinBytesOfSnapshot, batches * (BytesOfSnapshot / BatchesOfSnapshot));
        // An inline snapshot delays only the early files, because a checkpoint may leave it out.
        return HasGrownBy(BatchesOfSnapshot, BytesOfSnapshot) || HasGrownSinceInline(batches, Math.Max(bytes, MinBytesFactor * SnapshotBytes));
    }

    private bool HasGrownSinceInline(int batches, long bytes) => HasGrownBy(_coveredByInline.Batches + batches, _coveredByInline.Bytes + bytes);

    private bool HasGrownBy(long batches, long bytes) => _batchesSinceSnapshot >= batches && _bytesSinceSnapshot >= bytes;

    public IReadOnlyList<ActiveProducer> Describe() => [.. _states.Values.Select(state => state.Describe())];

    private void Append(ProducerState state, IPAddress? network)
    {
        state.Payer = IsCrowded ? network : null;
        _states[state.ProducerId] = state;
        Charge(state, 1, isSure: Count <= options.SureProducers);
        _snapshotEntries += state.SnapshotEntries;
        Link(state);
    }

    private void Charge(ProducerState state, int more, bool isSure)
    {
        if (!isSure)
        {
            room.Use(more);
        }

        if (state.Payer is { } payer)
        {
            room.Charge(payer, more);
        }
    }

    private void Forget(ProducerState state)
    {
        Charge(state, -1, isSure: Count <= options.SureProducers);
        _states.Remove(state.ProducerId);
        _states.ShrinkIfSparse();
        _forgottenSinceSnapshot += state.IsAwaited || MirroredProducers.Contains(state.ProducerId) ? 0 : 1;
        _snapshotEntries -= state.SnapshotEntries;
        Unlink(state);
    }

    private void Link(ProducerState state)
    {
        state.Older = _newest;
        if (_newest is null)
        {
            _oldest = state;
        }
        else
        {
            _newest.Newer = state;
        }

        _newest = state;
    }

    private void Unlink(ProducerState state)
    {
        if (state.Older is { } older)
        {
            older.Newer = state.Newer;
        }
        else
        {
            _oldest = state.Newer;
        }

        if (state.Newer is { } newer)
        {
            newer.Older = state.Older;
        }
        else
        {
            _newest = state.Older;
        }

        state.Older = state.Newer = null;
    }
}
