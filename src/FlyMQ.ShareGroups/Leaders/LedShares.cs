using System.Collections.Concurrent;
using FlyMQ.Broker.Coordinators;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.ShareGroups.Reports;
using FlyMQ.ShareGroups.Sessions;

namespace FlyMQ.ShareGroups.Leaders;

/// <summary>The share groups that use this node's partitions now. Safe to use from any thread.</summary>
public sealed class LedShares(ShareParts parts, ShareJobs jobs, ShareOutcomes outcomes)
{
    /// <summary>About the memory of an empty window with its timer and jobs.</summary>
    private const int OwnBytes = 4096;

    private readonly ConcurrentDictionary<ShareKey, LedShare> _shares = new();
    private readonly ShareTurns _turns = new(TimeSpan.FromMilliseconds(parts.Options.LockDurationMs.Value), parts.Time);
    private readonly FullMemoryWarning _warning = new(
        "offsets.memory_bytes",
        parts.Memory.Limit,
        (key, _) => parts.Events.TakingTurns(key),
        parts.Time
    );
    private volatile bool _isStopping;

    public IEnumerable<LedShare> All => _shares.Select(static entry => entry.Value);

    public bool IsStopping => _isStopping;

    public LedShare? Find(ShareKey key) => _shares.GetValueOrDefault(key);

    /// <summary>Finds a group's share of a partition, or begins to load it.</summary>
    /// <param name="share">Null after an error, and while the node has no memory for another one.</param>
    public ErrorCode Open(string group, Partition partition, out LedShare? share)
    {
        var (key, view) = (new ShareKey(group, partition.Id), partition.View);
        share = null;
        if (!view.IsLeader || _isStopping)
        {
            return ErrorCode.NotLeaderOrFollower;
        }

        if (_shares.TryGetValue(key, out share) || !TryMakeRoom())
        {
            return ErrorCode.None;
        }

        var made = new LedShare(group, partition, view.LeaderEpoch, parts, jobs, Remove);
        parts.Memory.Change(OwnBytes, payer: group);
        _turns.Add(made);
        share = _shares.GetOrAdd(key, made);
        if (share != made || _isStopping)
        {
            made.End(ErrorCode.None);
        }

        made.Start();
        return ErrorCode.None;
    }

    /// <summary>Ends all shares for good. Fetches that wait are answered.</summary>
    public void Stop()
    {
        _isStopping = true;
        foreach (var share in _shares.Values)
        {
            share.End(ErrorCode.NotLeaderOrFollower);
        }
    }

    // Windows that read ahead stop at the limit, so they leave room for new ones.
    private bool TryMakeRoom()
    {
        if (parts.Memory.Used <= 2 * parts.Memory.Limit)
        {
            return true;
        }

        _warning.Refused();
        return _turns.TakeOverdue()?.TryGiveWay() == true;
    }

    private void Remove(LedShare share)
    {
        _turns.Remove(share);
        _shares.TryRemove(KeyValuePair.Create(share.Key, share));
        parts.Memory.Change(-OwnBytes, payer: share.Key.Group);
        outcomes.CollectLast(share);
    }
}
