using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Storage;

namespace FlyMQ.Partitions.Producers;

/// <summary>
/// The idempotent producers of a partition. Touched by the partition's writer only. They also form a list, silent longest first: expiry
/// looks at its beginning and never at all of them.
/// </summary>
internal sealed class ProducerStates(ProducerOptions options, ProducerFigures ofNode)
{
    private const int BatchesWithoutProducers = 16, BatchesOfSnapshot = 1024, BytesOfSnapshot = 16 << 20;

    private readonly Dictionary<long, ProducerState> _states = new(SeededComparer<long>.Instance);
    private ProducerState? _oldest;
    private ProducerState? _newest;
    private long _snapshotEntries;

    // They include what a start has read from the log, so that crashes do not put the next snapshot off.
    private long _batchesSinceSnapshot;
    private long _bytesSinceSnapshot;

    public int Count => _states.Count;

    /// <summary>The size of <see cref="Snapshot"/> in its file.</summary>
    public long SnapshotBytes => _snapshotEntries * ProducerSnapshotEntry.Size;

    private long ExpirationMs => options.ChangedExpirationMs?.Invoke() is > 0 and var changed ? changed : (long)options.Expiration.TotalMilliseconds;

    /// <summary>From a snapshot and every batch after it.</summary>
    public static ProducerStates Recover(ProducerOptions options, ProducerFigures ofNode, RecoveredProducers recovered, long nowMs)
    {
        var table = new ProducerStates(options, ofNode);
        try
        {
            table.Recover(recovered, nowMs);
            return table;
        }
        catch
        {
            table.ForgetAll();
            throw;
        }
    }

    private void Recover(RecoveredProducers recovered, long nowMs)
    {
        // The order of a producer's own entries stays.
        foreach (var entry in recovered.Snapshot.OrderBy(entry => entry.TimestampMs))
        {
            if (_states.TryGetValue(entry.ProducerId, out var known))
            {
                _snapshotEntries -= known.SnapshotEntries;
                known.Restore(entry);
                _snapshotEntries += known.SnapshotEntries;
            }
            else
            {
                Append(ProducerState.From(entry));
            }
        }

        Expire(nowMs);
        foreach (var batch in recovered.Batches)
        {
            // The log has the client's timestamps and not the time of arrival. Taking the present time remembers a producer for too long, which does no harm.
            Apply(batch, batch.BaseOffset, nowMs);
        }
    }

    public ProducerVerdict Judge(in RecordBatchHeader batch, AppendOrigin origin, long nowMs)
    {
        Expire(nowMs);
        // Unknown producers may begin anywhere: their records may have been deleted by retention (KIP-360).
        if (!batch.HasProducerId || !_states.TryGetValue(batch.ProducerId, out var state))
        {
            return ProducerVerdict.Accept;
        }

        if (origin != AppendOrigin.Client)
        {
            return state.JudgeOwn(batch);
        }

        var verdict = state.Judge(batch);
        if (verdict.Error == ErrorCode.OutOfOrderSequenceNumber && state.HasGivenUp(batch))
        {
            Forget(state);
            return ProducerVerdict.Accept;
        }

        return verdict;
    }

    public void Apply(in RecordBatchHeader batch, Offset baseOffset, long nowMs)
    {
        (_batchesSinceSnapshot, _bytesSinceSnapshot) = (_batchesSinceSnapshot + 1, _bytesSinceSnapshot + batch.SizeInBytes);
        if (!batch.HasProducerId)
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
            Append(state);
        }

        _snapshotEntries -= state.SnapshotEntries;
        state.Apply(batch, baseOffset, nowMs);
        _snapshotEntries += state.SnapshotEntries;
    }

    /// <summary>
    /// Notes that a client's batch was refused. If the client sends it again, and nothing else is known of the producer, its later batches are out of order until then. An unknown producer
    /// may begin anywhere, so one of them could be appended first, and the client would take the refused batch for a duplicate.
    /// </summary>
    public void Refuse(in RecordBatchHeader batch, bool comesAgain, long nowMs)
    {
        Expire(nowMs);
        if (_states.TryGetValue(batch.ProducerId, out var state))
        {
            if (!state.IsAwaited || state.Judge(batch).Error != ErrorCode.None)
            {
                return;
            }

            Forget(state);
        }

        if (comesAgain)
        {
            Append(ProducerState.Awaited(batch, nowMs));
        }
    }

    /// <summary>Moves the producers here that another table awaits, unless they are known.</summary>
    public void Await(ProducerStates others)
    {
        while (others._oldest is { } state)
        {
            others.Forget(state);
            if (!_states.ContainsKey(state.ProducerId))
            {
                Append(state);
            }
        }
    }

    public void Expire(long nowMs)
    {
        while (_oldest is { } state && nowMs - state.LastAppendMs >= ExpirationMs)
        {
            Forget(state);
        }
    }

    /// <summary>Nobody asks for these producers any more.</summary>
    public void ForgetAll()
    {
        while (_oldest is { } state)
        {
            Forget(state);
        }
    }

    public IReadOnlyList<ProducerSnapshotEntry> Snapshot() => Count == 0 ? [] : [.. _states.Values.SelectMany(state => state.ToSnapshot())];

    /// <summary>
    /// Whether a snapshot should be taken before the next batch. A start after a crash reads the header of each batch after the last snapshot. An empty one needs no file, so it is taken more often. No
    /// snapshot is larger than what was appended since the last, because timestamps that lie far apart begin a segment with each batch.
    /// </summary>
    /// <param name="startsSegment">The next batch begins a segment.</param>
    public bool IsSnapshotDue(bool startsSegment) => _bytesSinceSnapshot >= SnapshotBytes
        && (startsSegment || (Count == 0 ? _batchesSinceSnapshot >= BatchesWithoutProducers : _batchesSinceSnapshot >= BatchesOfSnapshot && _bytesSinceSnapshot >= BytesOfSnapshot));

    public void SnapshotTaken() => (_batchesSinceSnapshot, _bytesSinceSnapshot) = (0, 0);

    public IReadOnlyList<ActiveProducer> Describe() => [.. _states.Values.Select(state => state.Describe())];

    private void Append(ProducerState state)
    {
        if (_states.Count >= MayRemember && _oldest is { } oldest)
        {
            Forget(oldest);
        }

        if (_states.Count == 0)
        {
            ofNode.CountPartition(1);
        }

        _states[state.ProducerId] = state;
        ofNode.Remember(1);
        _snapshotEntries += state.SnapshotEntries;
        Link(state);
    }

    // Above the node's bound each partition has an equal share, also one that is recovered late. Others keep the shares that they took when there were fewer partitions.
    // So above twice the bound a share is a quarter as large. Then shares add up to less than four times the bound, and a few dozen full partitions do not take all room from the others.
    private int MayRemember => Math.Min(options.MaxProducers, ofNode.Remembered switch
    {
        var all when all < options.MaxProducersOfNode => options.MaxProducers,
        var all when all < 2L * options.MaxProducersOfNode => Math.Max(options.SureProducers, options.MaxProducersOfNode / Math.Max(1, ofNode.Partitions)),
        _ => Math.Max(options.SureProducers, options.MaxProducersOfNode / 4 / Math.Max(1, ofNode.Partitions)),
    });

    private void Forget(ProducerState state)
    {
        _states.Remove(state.ProducerId);
        _states.ShrinkIfSparse();
        if (_states.Count == 0)
        {
            ofNode.CountPartition(-1);
        }

        ofNode.Remember(-1);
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
