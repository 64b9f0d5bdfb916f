using System.Collections.Immutable;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Configs;

namespace FlyMQ.Metadata.Control;

/// <summary>
/// The controller's decisions: from heartbeats and the image to commands. Every voter keeps this state, and the one that
/// leads the quorum acts on it. Pure: times are inputs, in milliseconds of a monotonic clock. One thread at a time.
/// </summary>
/// <remarks>No decision here is needed for safety. The state machine judges each command by the epochs in it.</remarks>
public sealed class ControllerState(ControllerOptions options, ConfigResolver configs, Func<Guid> newId)
{
    private const int ElectionIntervalMs = 1000;

    /// <summary>A disk counts as slow only if its writes take so many times as long as those of most other nodes.</summary>
    private const int SlowDiskFactor = 8;

    private readonly Dictionary<int, BrokerSession> _sessions = [];
    private long? _tickedAtMs;
    private long? _leadsSinceMs;
    private long _electsAtMs = long.MinValue;
    private long _awakeSinceMs;

    /// <summary>The voters. If none is named, the controller never doubts its own hearing.</summary>
    public ImmutableArray<int> Voters { get; set; } = [];

    /// <summary>After a <see cref="Tick"/>: this node should not be the controller, for its disk or its network.</summary>
    public bool IsUnfit { get; private set; }

    private int Self => configs.NodeId;

    /// <param name="connection">Names the connection, for <see cref="OnClosed"/>.</param>
    public void OnHeartbeat(int broker, in BrokerHeartbeat heartbeat, object? connection, long nowMs)
    {
        var session = SessionOf(broker, nowMs);
        if (heartbeat.Unreachable.Except(session.Last.Unreachable).Any())
        {
            _electsAtMs = long.MinValue;
        }

        session.OnHeartbeat(heartbeat, connection, nowMs);
    }

    /// <summary>The system closes a dead process's connections. A living one connects again at once.</summary>
    public void OnClosed(int broker, object connection, long nowMs) =>
        _sessions.GetValueOrDefault(broker)?.OnClosed(connection, nowMs);

    /// <summary>Whether every broker that is not fenced has told that it has a version of the image.</summary>
    public bool HaveAllApplied(ClusterImage image) =>
        image.Brokers.Values.All(b =>
            b.Fenced || _sessions.GetValueOrDefault(b.Id)?.Last.ImageVersion >= image.Version
        );

    /// <summary>Called several times in each heartbeat interval, also while another node is the controller.</summary>
    /// <param name="isController">This node leads the quorum.</param>
    /// <param name="mayPropose">False while earlier commands are under way.</param>
    /// <returns>The commands to propose, in this order.</returns>
    public List<MetadataCommand> Tick(ClusterImage image, bool isController, bool mayPropose, long nowMs)
    {
        var hasPaused = nowMs - (_tickedAtMs ?? nowMs) > options.HeartbeatIntervalMs;
        _awakeSinceMs = hasPaused || _tickedAtMs is null ? nowMs : _awakeSinceMs;
        _tickedAtMs = nowMs;
        _leadsSinceMs = isController ? _leadsSinceMs ?? nowMs : null;
        foreach (var broker in image.Brokers.Values)
        {
            var session = SessionOf(broker.Id, nowMs);
            if (hasPaused)
            {
                session.OnPause(nowMs);
            }

            session.Observe(broker, image, nowMs);
        }

        // A node that was cut off hears the others a moment after it can win an election.
        var isSettled = nowMs - _leadsSinceMs >= options.SessionTimeoutMs / 2;
        IsUnfit = HasSlowDisk(Self, nowMs) || (isSettled && HearsNoVoter(image, nowMs));
        if (!isController || !mayPropose)
        {
            return [];
        }

        List<MetadataCommand> commands = [.. image.Brokers.Values.SelectMany(broker => Judge(broker, nowMs))];
        if (commands.Count == 0 && nowMs >= _electsAtMs)
        {
            _electsAtMs = nowMs + ElectionIntervalMs;
            commands.AddRange(Elections(image, nowMs));
        }

        return commands;
    }

    private IEnumerable<MetadataCommand> Judge(BrokerImage broker, long nowMs)
    {
        var session = _sessions[broker.Id];
        var isSlow = HasSlowDisk(broker.Id, nowMs);
        // Demotion has moved what can be moved. Fencing also takes the partitions offline that have no other replica.
        var hangsAfterMs = options.SlowReplicaMs + (5L * options.HeartbeatIntervalMs);
        var hangs = session.Last.Disk.PendingMs >= hangsAfterMs && (isSlow || broker.Fenced);
        if (ShouldBeFenced(session, broker, hangs, nowMs) is { } fenced && fenced != broker.Fenced)
        {
            yield return new ChangeBrokerState(newId(), broker.Id, broker.Epoch, fenced, broker.InControlledShutdown);
        }

        if (
            session.Last.BrokerEpoch == broker.Epoch
            && (broker.IsDemoted ? !isSlow && session.HasRecovered(nowMs) : isSlow)
        )
        {
            yield return new DemoteBroker(newId(), broker.Id, broker.Epoch, !broker.IsDemoted);
        }
    }

    /// <returns>Null to leave the broker as it is.</returns>
    private bool? ShouldBeFenced(BrokerSession session, BrokerImage broker, bool hangs, long nowMs)
    {
        var isCurrent = session.Last.BrokerEpoch == broker.Epoch;
        var hasFailed = isCurrent && (hangs || session.Last.Condition == BrokerCondition.Failed);
        if (session.IsExpired(nowMs) || session.HasStaleImage(nowMs) || hasFailed)
        {
            // This node may be the one that is cut off. It believes a silence only if it has heard a majority since.
            var isBelieved = !session.IsExpired(nowMs) || HasHeardVoterSince(session.LastSignAtMs, nowMs);
            return isBelieved && nowMs - _leadsSinceMs >= options.HeartbeatIntervalMs / 2 ? true : null;
        }

        var serves = session.Last.Condition is BrokerCondition.Ready or BrokerCondition.DiskFull;
        return isCurrent && serves && !broker.InControlledShutdown ? false : null;
    }

    private bool HasHeardVoterSince(long sinceMs, long nowMs) =>
        Voters.Length < 3
        || Voters.Any(id =>
            id != Self
            && _sessions.GetValueOrDefault(id) is { Last.BrokerEpoch: >= 0 } voter
            && voter.HeardAtMs > sinceMs
            && IsHeard(voter, nowMs)
        );

    // Voters that are fenced may be starting, and send no heartbeats then.
    private bool HearsNoVoter(ClusterImage image, long nowMs) =>
        nowMs - _awakeSinceMs >= options.SessionTimeoutMs / 2
        && !HasHeardVoterSince(long.MinValue, nowMs)
        && Voters.Any(id => id != Self && image.BrokerOrNull(id) is { Fenced: false });

    private bool IsHeard(BrokerSession session, long nowMs) =>
        !session.IsExpired(nowMs)
        && nowMs - session.HeardAtMs < Math.Max(options.SessionTimeoutMs, 3 * options.HeartbeatIntervalMs) / 2;

    // When most disks are slow, no other node would do better.
    private bool HasSlowDisk(int broker, long nowMs)
    {
        if (_sessions.GetValueOrDefault(broker)?.Last.Disk is not { } disk || disk.SlowForMs < options.SlowReplicaMs)
        {
            return false;
        }

        long[] others =
        [
            .. _sessions
                .Where(other => other.Key != broker && other.Value.Last.BrokerEpoch >= 0 && IsHeard(other.Value, nowMs))
                .Select(other => other.Value.Last.Disk.WriteMs)
                .Order(),
        ];
        return others.Length > 0 && disk.WriteMs >= SlowDiskFactor * others[others.Length / 2];
    }

    private List<MetadataCommand> Elections(ClusterImage image, long nowMs)
    {
        List<MetadataCommand> commands =
        [
            .. from broker in image.Brokers.Values
            where broker is { IsActive: true, IsDemoted: true } && DemoteBroker.IsNeededAgain(image, broker.Id)
            select new DemoteBroker(newId(), broker.Id, broker.Epoch, IsDemoted: true),
        ];
        var reachability = ReachabilityOrNull(image, nowMs);
        if (reachability is not null)
        {
            var pieces = reachability.Replacements().Chunk(LeaderBalance.PartitionsOfCommand);
            commands.AddRange(pieces.Select(piece => new ReplaceLeaders(newId(), [.. piece])));
        }

        return commands.Count > 0 ? commands : [.. LeaderBalance.Elections(image, configs, TakesBack, newId)];

        bool TakesBack(PartitionImage partition) =>
            options.BalancesLeaders
            && _sessions.GetValueOrDefault(partition.Replicas[0]) is { } session
            && session.IsReadyFor(options.BalanceDelayMs, nowMs)
            && session.Last.Disk.SlowForMs == 0
            && reachability?.IsReachedByAll(partition, partition.Replicas[0]) != false;
    }

    /// <returns>Null while every active broker is reached.</returns>
    private Reachability? ReachabilityOrNull(ClusterImage image, long nowMs)
    {
        HashSet<(int From, int To)> failing =
        [
            .. from session in _sessions
            where !session.Value.IsExpired(nowMs)
            from other in session.Value.Last.Unreachable
            where image.BrokerOrNull(other) is { IsActive: true }
            select (session.Key, other),
        ];
        return failing.Count == 0 ? null : new Reachability(image, (from, to) => failing.Contains((from, to)));
    }

    private BrokerSession SessionOf(int broker, long nowMs)
    {
        if (!_sessions.TryGetValue(broker, out var session))
        {
            _sessions[broker] = session = new BrokerSession(options, nowMs);
        }

        return session;
    }
}
