namespace FlyMQ.Metadata.Control;

/// <summary>
/// Whether a broker can trust its image, by the voters' answers to its heartbeats. Pure, and one thread at a time.
/// </summary>
public sealed class QuorumContact(ControllerOptions options)
{
    private long? _lookedAtMs;
    private long _withoutQuorumMs;
    private long _newestVersion;

    // A version of the image that a voter has told of, and how long this broker has lacked it.
    private (long Version, long LackedMs) _goal;

    /// <summary>The broker has lacked a version of the image for a session.</summary>
    public bool IsFarBehind => _goal.LackedMs >= options.SessionTimeoutMs;

    /// <summary>Other nodes may lead this broker's partitions without its knowledge.</summary>
    public bool IsLost { get; private set; }

    public void OnAnswer(HeartbeatAnswer answer)
    {
        _withoutQuorumMs = answer.LacksQuorum ? _withoutQuorumMs : 0;
        _newestVersion = Math.Max(_newestVersion, answer.ImageVersion);
    }

    /// <summary>Called several times in each heartbeat interval.</summary>
    /// <param name="disk">A voter whose disk hangs applies no metadata, so there is no point in waiting for it.</param>
    public void Look(long imageVersion, DiskDelay disk, long nowMs)
    {
        // A process that has stood still has not read the answers that wait for it.
        var stepMs = Math.Min(nowMs - (_lookedAtMs ?? nowMs), options.HeartbeatIntervalMs);
        _lookedAtMs = nowMs;
        _withoutQuorumMs += stepMs;
        _goal = imageVersion >= _goal.Version ? (_newestVersion, 0) : (_goal.Version, _goal.LackedMs + stepMs);
        var patienceMs = IsLost || disk.PendingMs >= options.SlowWriteMs ? 0 : 3 * options.HeartbeatIntervalMs / 2;
        IsLost =
            _withoutQuorumMs >= options.SessionTimeoutMs
            || (imageVersion < _goal.Version && _goal.LackedMs >= patienceMs);
    }
}
