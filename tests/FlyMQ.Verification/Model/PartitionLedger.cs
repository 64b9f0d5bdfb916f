using FlyMQ.Records;

namespace FlyMQ.Verification.Model;

/// <summary>
/// Everything that is known of one partition: what its producers sent and were told, what was read, and how far its start and end have come. Producers and the
/// partition's one reader meet here; its lock guards it all, lanes and batches included.
/// </summary>
internal sealed partial class PartitionLedger(TopicModel topic, int index, LoadContext context)
{
    // Less than the smallest retention.bytes: then retention by size may never delete what was not read.
    private const long MaxUnreadBytes = 1 << 20;
    private const long MaxBytes = 6 << 20;
    private const int MaxUnsettledBatches = 64;
    private const int FindingsUntilSetAside = 3;
    private const int BatchesReadAgainAfterStart = 4;

    private readonly Lock _gate = new();
    private readonly Dictionary<int, Lane> _lanes = [];
    private readonly ReadHistory _history = new();
    private long _cursor;
    private long _next;
    private long _start;
    private long _end;
    private long _deletedTo;
    private int _readLife;
    private int _findings;

    public TopicModel Topic { get; } = topic;
    public int Index { get; } = index;

    public bool HasFindings => Volatile.Read(ref _findings) > 0;

    /// <summary>True when the ledger no longer checks: the topic is being deleted, or there are so many findings that more would say nothing new.</summary>
    public bool IsOver => Topic.IsGone || Volatile.Read(ref _findings) >= FindingsUntilSetAside;

    /// <summary>Every record is verified that was sent before the broker's present life.</summary>
    public bool IsSettled
    {
        get
        {
            lock (_gate)
            {
                return IsOver || _lanes.Count == 0;
            }
        }
    }

    public Lane OpenLane(int producer, Promise promise)
    {
        lock (_gate)
        {
            return _lanes[producer] = new Lane(this, producer, promise);
        }
    }

    public void CloseLane(Lane lane)
    {
        lock (_gate)
        {
            lane.IsClosed = true;
            DropWhenSettled(lane);
        }
    }

    /// <summary>A new batch; null while readers are too far behind, or the log is as large as it may become, or another node leads.</summary>
    public SentBatch? Send(Lane lane, int count, long sentMs, int life, int node = Route.NoNode)
    {
        lock (_gate)
        {
            var hasRoom = !IsOver && _history.Bytes < MaxBytes && lane.UnsettledBatches < MaxUnsettledBatches && _lanes.Values.Sum(l => l.UnreadBytes) < MaxUnreadBytes;
            var batch = hasRoom && _route.Node == node ? lane.Send(count, sentMs, life) : null;
            batch?.LeaderEpoch = _route.Epoch;
            return batch;
        }
    }

    /// <returns>False if another node leads.</returns>
    public bool TrySendAgain(SentBatch batch, int life, int node)
    {
        lock (_gate)
        {
            if (_route.Node != node)
            {
                return false;
            }

            (batch.Life, batch.LeaderEpoch) = (life, _route.Epoch);
            return true;
        }
    }

    public void Acknowledge(SentBatch batch, long offset)
    {
        lock (_gate)
        {
            if (IsOver)
            {
                return;
            }

            Interlocked.Add(ref context.Tally.Acknowledged, batch.Count);
            batch.Lane.Acknowledge(batch, offset, _start, _next);
            // In a cluster acks=1 is answered before the records are committed.
            if (offset >= 0 && !(context.IsCluster && batch.Lane.Promise == Promise.KeptByLeader))
            {
                _end = Math.Max(_end, offset + batch.Count);
                SeeInEpoch(batch.LeaderEpoch, start: 0, offset + batch.Count);
            }

            DropWhenSettled(batch.Lane);
        }
    }

    public void Doubt(SentBatch batch)
    {
        lock (_gate)
        {
            batch.Lane.Doubt(batch);
            DropWhenSettled(batch.Lane);
        }
    }

    /// <summary>The next fetch. After a start of the broker it begins a little before the last record read, and now and then anywhere, because old records must still be there.</summary>
    public FetchPlan NextFetch(int life, Random random)
    {
        lock (_gate)
        {
            if (_readLife != life)
            {
                _readLife = life;
                _cursor = context.IsCluster ? _start : _history.Count == 0 ? _next : _history[Math.Max(0, _history.Count - BatchesReadAgainAfterStart)].Base;
            }
            else if (_cursor == _next && _next > _start && random.Next(200) == 0)
            {
                _cursor = random.NextInt64(_start, _next);
            }

            _cursor = Math.Max(_cursor, _start);
            return context.IsCluster ? Plan(life) with { KnownEnd = _endInEpoch, MayLag = true } : Plan(life);
        }
    }

    /// <summary>Something may have come since the reader was last here.</summary>
    public bool IsWorthReading(int life)
    {
        lock (_gate)
        {
            return _readLife != life || _cursor < _next || _lanes.Count > 0;
        }
    }

    /// <summary>A batch has been read whose content is right.</summary>
    /// <param name="wanted">The offset that the batch had to contain.</param>
    /// <param name="batch">The batch.</param>
    /// <param name="first">The address of its first record.</param>
    public void Find(long wanted, in ReadBatch batch, in RecordAddress first)
    {
        lock (_gate)
        {
            if (IsOver || batch.End <= _start)
            {
                return;
            }

            if (batch.Base > wanted || batch.End <= wanted)
            {
                Report(Wrong.Hole, wanted, "the batch with this offset", $"one from {batch.Base} to {batch.End - 1}");
            }

            _cursor = batch.End;
            if (batch.Base < _next)
            {
                FindAgain(batch);
                return;
            }

            _history.Add(batch);
            _next = batch.End;
            _end = Math.Max(_end, _next);
            if (!_lanes.TryGetValue(first.Producer, out var lane))
            {
                Report(Wrong.Twice, batch.Base, "a record that is expected", $"number {first.Sequence} of producer {first.Producer}, all of whose records had been read");
            }
            else if (lane.Find(first.Sequence, batch.Count, batch.Base))
            {
                Interlocked.Add(ref context.Tally.Verified, batch.Count);
                DropWhenSettled(lane);
            }
        }
    }

    /// <summary>The first records of a batch that the broker has erased. 0 if it lacks more than were to be deleted.</summary>
    public int ErasedOf(in RecordBatchHeader batch)
    {
        var lacking = batch.LastOffsetDelta + 1 - batch.RecordCount;
        lock (_gate)
        {
            return batch.BaseOffset.Value + lacking <= _deletedTo ? lacking : 0;
        }
    }

    /// <summary>The rest of a batch has been read again, whose first records are erased.</summary>
    public void FindRest(long end)
    {
        lock (_gate)
        {
            _cursor = end;
        }
    }

    /// <summary>A batch has been read whose content is wrong, and has been reported. What follows it is read on.</summary>
    public void FindWrong(in ReadBatch batch)
    {
        lock (_gate)
        {
            _cursor = batch.End;
            if (batch.Base >= _next)
            {
                _history.Add(batch);
                _next = batch.End;
            }
        }
    }

    /// <summary>The offsets that clients know by now.</summary>
    public FetchPlan Observe(int life)
    {
        lock (_gate)
        {
            return Plan(life);
        }
    }

    /// <summary>An answer told where the log begins and ends.</summary>
    public void SeeBounds(FetchPlan plan, long start, long end)
    {
        lock (_gate)
        {
            if (IsOver)
            {
                return;
            }

            if (start >= 0)
            {
                SeeStart(plan.KnownStart, start);
            }

            if (end < plan.KnownEnd)
            {
                Report(Wrong.EndWentBack, end, $"an end of {plan.KnownEnd} or more, as it had been told", $"{end}");
            }

            _end = Math.Max(_end, end);
            SeeInEpoch(plan.Route.Epoch, start, end);
            if (context.IsCluster)
            {
                SettleRead();
            }

            if (_cursor == end && _next == end && !plan.MayLag)
            {
                SettleLivesBefore(plan.Life);
            }
        }
    }

    /// <summary>Chooses up to where records are to be deleted; null when there is nothing to gain.</summary>
    public long? ChooseDeletion(Random random)
    {
        lock (_gate)
        {
            if (IsOver || HasFindings || _next == _start || (_history.Bytes < MaxBytes / 2 && random.Next(20) != 0))
            {
                return null;
            }

            _deletedTo = Math.Max(_deletedTo, random.NextInt64(_start, _next) + 1);
            return _deletedTo;
        }
    }

    /// <summary>Lets all records go that were read. The ledger would miss the others.</summary>
    public long ChoosePurge()
    {
        lock (_gate)
        {
            return _deletedTo = Math.Max(_deletedTo, _next);
        }
    }

    public void Deleted(long offset, long lowWatermark)
    {
        lock (_gate)
        {
            if (IsOver)
            {
                return;
            }

            if (lowWatermark < offset)
            {
                Report(Wrong.StartWentBack, lowWatermark, $"a start of {offset}, after its deletion", $"{lowWatermark}");
            }

            Interlocked.Add(ref context.Tally.RecordsDeleted, Math.Max(0, lowWatermark - _start));
            _startOfAllReplicas = Math.Max(_startOfAllReplicas, lowWatermark);
            SeeStart(_start, Math.Max(_start, lowWatermark));
        }
    }

    /// <summary>A time to look for, and the offset that must be found; null while nothing was read.</summary>
    public (long TimestampMs, long Offset, long Start)? ChooseTime(Random random)
    {
        lock (_gate)
        {
            if (IsOver || _history.Count == 0)
            {
                return null;
            }

            // Half of them among the newest, which the broker is about to move from memory to a segment.
            var youngest = random.Next(2) == 0 ? Math.Min(3, _history.Count) : _history.Count;
            if (_history[_history.Count - 1 - random.Next(youngest)] is not { TimestampMs: > 0 and var wanted })
            {
                return null;
            }

            for (var i = 0; ; i++)
            {
                if (_history[i].TimestampMs >= wanted)
                {
                    return (wanted, Math.Max(_history[i].Base, _start), _start);
                }
            }
        }
    }

    /// <summary>Something is wrong here. Called under the lock by lanes, and by readers without it.</summary>
    public void Report(Wrong kind, long offset, string expected, string found)
    {
        if (!IsOver)
        {
            Interlocked.Increment(ref _findings);
            context.Findings.Add(new Finding(kind, Topic.Name, Index, offset, expected, found));
        }
    }

    private FetchPlan Plan(int life)
        => new(this, _cursor, context.IsCluster ? Math.Max(_startInEpoch, _startOfAllReplicas) : _start, _end, life) { Route = _route };

    private void FindAgain(in ReadBatch batch)
    {
        if (_history.Find(batch.Base) is { } known && known.Base == batch.Base && known.Count == batch.Count && known.Crc == batch.Crc)
        {
            Interlocked.Add(ref context.Tally.ReadAgain, batch.Count);
            return;
        }

        Report(Wrong.Changed, batch.Base, $"{_history.Find(batch.Base)}, as it was read before", $"{batch}");
    }

    private void SeeStart(long known, long start)
    {
        if (start < known)
        {
            Report(Wrong.StartWentBack, start, $"a start of {known} or more, as it had been told", $"{start}");
        }

        if (start <= _start)
        {
            return;
        }

        if (start > _deletedTo)
        {
            JudgeRetention(start);
        }

        _start = start;
        _history.DropBefore(start);
        _next = Math.Max(_next, start);
        _cursor = Math.Max(_cursor, start);
    }

    private void JudgeRetention(long start)
    {
        var profile = Topic.Profile;
        var youngestMs = profile.RetentionMs < 0 ? long.MinValue : Math.Max(_expiredUntilMs, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() - profile.RetentionMs);
        var last = _history.Count == 0 ? -1 : _history.IndexOf(start - 1);
        var left = _lanes.Values.Sum(l => l.UnreadBytes);
        for (var i = last + 1; i < _history.Count; i++)
        {
            left += _history[i].Bytes;
        }

        if (profile.RetentionBytes >= 0 && left >= profile.RetentionBytes && start <= _next)
        {
            return;
        }

        for (var i = _history.IndexOf(Math.Max(_start, _deletedTo)); i < _history.Count && _history[i].Base < start; i++)
        {
            if (_history[i].SentMs > youngestMs)
            {
                Report(Wrong.DeletedEarly, _history[i].Base, $"{_history[i]}, for {profile} keeps it", $"a start of {start} with at most {left} bytes after it");
                return;
            }
        }

        foreach (var lane in _lanes.Values)
        {
            if (lane.DeleteBefore(start, youngestMs) is { } early)
            {
                Report(Wrong.DeletedEarly, early.Offset, $"a record of {early.SentMs} that nobody had read, for {profile} keeps it", $"a start of {start}");
                return;
            }
        }
    }

    private void SettleLivesBefore(int life)
    {
        _settledLife = life;
        foreach (var lane in _lanes.Values.ToList())
        {
            lane.SettleLivesBefore(life, _next);
            DropWhenSettled(lane);
        }
    }

    private void DropWhenSettled(Lane lane)
    {
        if (lane.IsClosed && lane.UnsettledBatches == 0)
        {
            _lanes.Remove(lane.Producer);
        }
    }
}
