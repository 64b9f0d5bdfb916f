namespace FlyMQ.Verification.Model;

// What a ledger knows of a partition whose leader changes. A new leader may begin with a lower start offset and high
// watermark than its predecessor had, so these two only have to grow within a leader epoch.
internal sealed partial class PartitionLedger
{
    private Route _route = Route.None;

    // A bit for each node that has named itself as the leader. It has this incarnation open under the topic's name.
    private int _openedBy;
    private long _startInEpoch;
    private long _endInEpoch;

    // The start that DeleteRecords has acknowledged. It holds for every later leader.
    private long _startOfAllReplicas;
    private int _settledLife;
    private long _expiredUntilMs;

    public Route Route
    {
        get
        {
            lock (_gate)
            {
                return _route;
            }
        }
    }

    /// <summary>The node to send a request to; <see cref="Route.NoNode"/> while there is none.</summary>
    /// <param name="byName">The request names the topic, so the node must not mistake it for an earlier one.</param>
    public int Leader(bool byName)
    {
        lock (_gate)
        {
            var mayMistake = byName && _route.Node != Route.NoNode && (_openedBy & (1 << _route.Node)) == 0;
            return mayMistake ? Route.NoNode : _route.Node;
        }
    }

    /// <summary>A node's metadata names a leader. The reader reads all records again from each new one.</summary>
    public void SeeLeader(Route route, int toldBy)
    {
        lock (_gate)
        {
            _openedBy |= route.Node == toldBy ? 1 << toldBy : 0;
            if (route.Epoch == _route.Epoch && route != _route)
            {
                Report(Wrong.Leader, -1, $"{_route}", $"{route} in the metadata of node {toldBy}");
            }
            else if (route.Epoch > _route.Epoch)
            {
                Interlocked.Add(ref context.Tally.LeaderChanges, _route == Route.None ? 0 : 1);
                (_route, _startInEpoch, _endInEpoch, _readLife) = (route, 0, 0, 0);
            }
        }
    }

    /// <summary>Whether the reader has come to the true end of the log in a life.</summary>
    public bool IsReadIn(int life)
    {
        lock (_gate)
        {
            return IsOver || _settledLife >= life;
        }
    }

    /// <summary>The batches that were read and are not known to be deleted, and the offset after them.</summary>
    public (List<ReadBatch> Batches, long End) Kept()
    {
        lock (_gate)
        {
            return ([.. Enumerable.Range(0, _history.Count).Select(i => _history[i])], _next);
        }
    }

    /// <summary>A node's clock is weeks ahead. If it is the leader, all records have expired for it.</summary>
    public void SeeClockAhead(int node)
    {
        lock (_gate)
        {
            // Also those of the next second, for this is called only now and then.
            var untilMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() + 1000;
            _expiredUntilMs = _route.Node == node ? untilMs : _expiredUntilMs;
        }
    }

    /// <summary>Only acks=1 allows a loss, and only with a change of leader. Called under the lock by lanes.</summary>
    public bool MayHaveLost(SentBatch batch) =>
        batch.Lane.Promise == Promise.KeptByLeader && _route.Epoch > batch.LeaderEpoch;

    /// <summary>Counts a lost batch if <see cref="MayHaveLost"/> allows it.</summary>
    public bool TryExcuseLoss(SentBatch batch)
    {
        var isExcused = MayHaveLost(batch);
        Interlocked.Add(ref context.Tally.LostWithLeader, isExcused ? batch.Count : 0);
        return isExcused;
    }

    private void SeeInEpoch(int epoch, long start, long end)
    {
        if (epoch == _route.Epoch)
        {
            (_startInEpoch, _endInEpoch) = (Math.Max(_startInEpoch, start), Math.Max(_endInEpoch, end));
        }
    }

    // A cluster's lives are long, and a topic may be deleted before the next one begins.
    private void SettleRead()
    {
        foreach (var lane in _lanes.Values.ToList())
        {
            lane.SettleRead(_start, _next);
            DropWhenSettled(lane);
        }
    }
}
