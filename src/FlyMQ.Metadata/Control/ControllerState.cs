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

    /// <summary>A broker whose image is so many session timeouts old does not know what it leads.</summary>
    private const int StaleImageSessions = 4;

    private readonly Dictionary<int, Session> _sessions = [];
    private long? _tickedAtMs;
    private long? _leadsSinceMs;
    private long _electsAtMs = long.MinValue;

    /// <param name="connection">Names the connection, for <see cref="OnClosed"/>.</param>
    public void OnHeartbeat(int broker, in BrokerHeartbeat heartbeat, object? connection, long nowMs)
    {
        var session = SessionOf(broker, nowMs);
        if (heartbeat.BrokerEpoch >= session.Last.BrokerEpoch)
        {
            (session.Last, session.Connection) = (heartbeat, connection);
            session.ExpiresAtMs = nowMs + options.SessionTimeoutMs;
        }
    }

    /// <summary>The system closes a dead process's connections. A living one connects again at once.</summary>
    public void OnClosed(int broker, object connection, long nowMs)
    {
        if (_sessions.TryGetValue(broker, out var session) && session.Connection == connection)
        {
            session.ExpiresAtMs = Math.Min(session.ExpiresAtMs, nowMs + options.HeartbeatIntervalMs);
        }
    }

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
        // A node that has stood still has not heard the heartbeats that wait for it.
        var pausedMs = nowMs - (_tickedAtMs ?? nowMs) - options.HeartbeatIntervalMs;
        _tickedAtMs = nowMs;
        _leadsSinceMs = isController ? _leadsSinceMs ?? nowMs : null;
        List<MetadataCommand> commands = [];
        foreach (var broker in image.Brokers.Values)
        {
            var session = SessionOf(broker.Id, nowMs);
            if (pausedMs > 0)
            {
                session.ExpiresAtMs = Math.Max(session.ExpiresAtMs, nowMs + (2 * options.HeartbeatIntervalMs));
            }

            Observe(session, broker, image, nowMs);
            if (
                isController
                && mayPropose
                && ShouldBeFenced(session, broker, nowMs) is { } fenced
                && fenced != broker.Fenced
            )
            {
                commands.Add(
                    new ChangeBrokerState(newId(), broker.Id, broker.Epoch, fenced, broker.InControlledShutdown)
                );
            }
        }

        if (isController && mayPropose && commands.Count == 0 && nowMs >= _electsAtMs)
        {
            _electsAtMs = nowMs + ElectionIntervalMs;
            commands.AddRange(LeaderBalance.Elections(image, configs, id => TakesLeaderships(id, nowMs), newId));
        }

        return commands;
    }

    private static void Observe(Session session, BrokerImage broker, ClusterImage image, long nowMs)
    {
        if (session.Last.ImageVersion >= session.Goal.Version)
        {
            session.Goal = (image.Version, nowMs);
        }

        var isReady = broker.IsActive && session.Last.Condition == BrokerCondition.Ready;
        session.ReadySinceMs = isReady ? session.ReadySinceMs ?? nowMs : null;
    }

    /// <returns>Null to leave the broker as it is.</returns>
    private bool? ShouldBeFenced(Session session, BrokerImage broker, long nowMs)
    {
        var isCurrent = session.Last.BrokerEpoch == broker.Epoch;
        var isStale = nowMs - session.Goal.SetAtMs > (long)StaleImageSessions * options.SessionTimeoutMs;
        if (nowMs >= session.ExpiresAtMs || isStale || (isCurrent && session.Last.Condition == BrokerCondition.Failed))
        {
            // This node may have been the one that was cut off. Its voters get a moment to connect again.
            return nowMs - _leadsSinceMs >= options.HeartbeatIntervalMs / 2 ? true : null;
        }

        var serves = session.Last.Condition is BrokerCondition.Ready or BrokerCondition.DiskFull;
        return isCurrent && serves && !broker.InControlledShutdown ? false : null;
    }

    private bool TakesLeaderships(int broker, long nowMs) =>
        options.BalancesLeaders && nowMs - _sessions.GetValueOrDefault(broker)?.ReadySinceMs >= options.BalanceDelayMs;

    private Session SessionOf(int broker, long nowMs)
    {
        if (!_sessions.TryGetValue(broker, out var session))
        {
            _sessions[broker] = session = new Session
            {
                ExpiresAtMs = nowMs + options.SessionTimeoutMs,
                Goal = (0, nowMs),
            };
        }

        return session;
    }

    private sealed class Session
    {
        public BrokerHeartbeat Last { get; set; } = new(-1, 0, BrokerCondition.Starting);

        public object? Connection { get; set; }

        public long ExpiresAtMs { get; set; }

        public long? ReadySinceMs { get; set; }

        /// <summary>A past version of the image that the broker has yet to reach.</summary>
        public (long Version, long SetAtMs) Goal { get; set; }
    }
}
