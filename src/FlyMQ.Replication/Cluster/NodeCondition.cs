using System.Collections.Immutable;
using FlyMQ.Metadata.Control;
using FlyMQ.Storage;

namespace FlyMQ.Replication.Cluster;

/// <summary>
/// What a node finds out about itself: its heartbeat, and whether it can trust its image. It has no clock, socket or
/// thread. Any thread may call it.
/// </summary>
/// <param name="probeMs">The age of the health probe's write; 0 if there is none.</param>
public sealed class NodeCondition(ILogStore logs, ControllerOptions options, Func<long> probeMs)
{
    private readonly Lock _gate = new();
    private readonly DiskWatch _disk = new(options);
    private readonly QuorumContact _contact = new(options);
    private ImmutableArray<int> _unreachable = [];
    private bool _hasNews;

    /// <inheritdoc cref="QuorumContact.IsLost"/>
    public bool HasLostContact => _contact.IsLost;

    /// <inheritdoc cref="QuorumContact.IsFarBehind"/>
    public bool IsFarBehind => _contact.IsFarBehind;

    /// <summary>Called several times in each heartbeat interval.</summary>
    /// <returns>True if the voters should get a heartbeat now.</returns>
    public bool Look(long imageVersion, long nowMs)
    {
        // A full disk has rules of its own.
        var isWatched = !logs.LacksRoom && logs.Failure is null;
        var (appended, flushed, settled) = logs.Progress;
        var (progress, isWaiting) = logs.TailsAreFull ? (flushed + settled, true) : (flushed, appended > flushed);
        lock (_gate)
        {
            _disk.Look(progress, isWatched && isWaiting, isWatched ? probeMs() : 0, nowMs);
            _contact.Look(imageVersion, _disk.Delay, nowMs);
            var isUrgent = _hasNews || _disk.Delay.PendingMs >= options.SlowWriteMs;
            _hasNews = false;
            return isUrgent;
        }
    }

    public void OnAnswer(HeartbeatAnswer answer)
    {
        lock (_gate)
        {
            _contact.OnAnswer(answer);
        }
    }

    /// <summary>Notes whether another node answers this one's fetches.</summary>
    public void OnFetch(int node, bool isAnswered)
    {
        lock (_gate)
        {
            if (isAnswered == _unreachable.Contains(node))
            {
                (_unreachable, _hasNews) = (isAnswered ? _unreachable.Remove(node) : _unreachable.Add(node), true);
            }
        }
    }

    /// <param name="isReady">The node has opened and checked its logs.</param>
    public BrokerHeartbeat Heartbeat(long brokerEpoch, long imageVersion, bool isReady)
    {
        var condition =
            logs.Failure is not null ? BrokerCondition.Failed
            : !isReady ? BrokerCondition.Starting
            : logs.IsFull ? BrokerCondition.DiskFull
            : BrokerCondition.Ready;
        lock (_gate)
        {
            return new(brokerEpoch, imageVersion, condition) { Disk = _disk.Delay, Unreachable = _unreachable };
        }
    }
}
