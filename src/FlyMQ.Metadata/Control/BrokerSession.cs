using FlyMQ.Records;

namespace FlyMQ.Metadata.Control;

/// <summary>What a voter knows of one broker. <see cref="ControllerState"/> owns it.</summary>
internal sealed class BrokerSession(ControllerOptions options, long beganAtMs)
{
    /// <summary>A broker whose image is so many session timeouts old does not know what it leads.</summary>
    private const int StaleImageSessions = 4;

    private object? _connection;
    private long _expiresAtMs = beganAtMs + options.SessionTimeoutMs;
    private long? _readySinceMs;

    // A past version of the image that the broker has yet to reach.
    private (long Version, long SetAtMs) _goal = (0, beganAtMs);
    private bool _isDemoted;
    private Probation _probation;

    public BrokerHeartbeat Last { get; private set; } = new(-1, 0, BrokerCondition.Starting);

    public long HeardAtMs { get; private set; } = beganAtMs;

    /// <summary>The last heartbeat, or the end of its connection.</summary>
    public long LastSignAtMs { get; private set; } = beganAtMs;

    public void OnHeartbeat(in BrokerHeartbeat heartbeat, object? connection, long nowMs)
    {
        if (heartbeat.BrokerEpoch >= Last.BrokerEpoch)
        {
            (Last, _connection, HeardAtMs, LastSignAtMs) = (heartbeat, connection, nowMs, nowMs);
            _expiresAtMs = nowMs + options.SessionTimeoutMs;
        }
    }

    public void OnClosed(object connection, long nowMs)
    {
        if (_connection == connection)
        {
            (_expiresAtMs, LastSignAtMs) = (Math.Min(_expiresAtMs, nowMs + options.HeartbeatIntervalMs), nowMs);
        }
    }

    /// <summary>This voter has stood still, and has not read the heartbeats that wait for it.</summary>
    public void OnPause(long nowMs) => _expiresAtMs = Math.Max(_expiresAtMs, nowMs + (2 * options.HeartbeatIntervalMs));

    public void Observe(BrokerImage broker, ClusterImage image, long nowMs)
    {
        _goal = Last.ImageVersion >= _goal.Version ? (image.Version, nowMs) : _goal;
        var isReady = broker is { IsActive: true, IsDemoted: false } && Last.Condition == BrokerCondition.Ready;
        _readySinceMs = isReady ? _readySinceMs ?? nowMs : null;
        if (broker.IsDemoted && !_isDemoted)
        {
            _probation.Begin(options.SlowReplicaMs, nowMs);
        }
        else if (broker.IsDemoted && Last.Disk.WriteMs >= options.SlowWriteMs)
        {
            _probation.Restart(nowMs);
        }

        _isDemoted = broker.IsDemoted;
    }

    public bool IsExpired(long nowMs) => nowMs >= _expiresAtMs;

    public bool HasStaleImage(long nowMs) =>
        nowMs - _goal.SetAtMs > (long)StaleImageSessions * options.SessionTimeoutMs;

    public bool IsReadyFor(int durationMs, long nowMs) => nowMs - _readySinceMs >= durationMs;

    /// <summary>Whether a demoted broker's disk has kept up for long enough.</summary>
    public bool HasRecovered(long nowMs) => !IsExpired(nowMs) && _probation.IsOver(nowMs);
}
