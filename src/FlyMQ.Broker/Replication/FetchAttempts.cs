using FlyMQ.Metadata;
using FlyMQ.Metadata.Control;
using FlyMQ.Partitions.Follower;

namespace FlyMQ.Broker.Replication;

/// <summary>Judges the fetches from one node: how much to ask for, how long to wait, and when it is unreachable.</summary>
internal sealed class FetchAttempts(ControllerOptions options)
{
    private readonly AnswerSize _size = new();
    private long? _failsSinceMs;

    /// <summary>A cut network closes no connection. An answer may take any time, as long as its bytes keep coming.</summary>
    public int SilenceMs => options.SlowReplicaMs;

    public bool HasFailed => _failsSinceMs is not null;

    /// <summary>
    /// The node is then tried again even if it leads nothing here. Otherwise it would get its leaderships back while
    /// nobody reaches it.
    /// </summary>
    public bool IsUnreachable { get; private set; }

    /// <summary>An earlier release would misread the field.</summary>
    public int Halvings(ClusterImage image) =>
        MetadataVersions.Of(image) >= MetadataVersions.ComparedLogs ? _size.Halvings : 0;

    public void OnAnswer(int bytes, long askedAtMs, long nowMs)
    {
        (_failsSinceMs, IsUnreachable) = (null, false);
        _size.OnAnswer(bytes, nowMs - askedAtMs);
    }

    public void OnFailure(long askedAtMs, long nowMs)
    {
        _failsSinceMs ??= askedAtMs;
        // A timer may end a little early.
        IsUnreachable = nowMs - _failsSinceMs >= SilenceMs * 9L / 10;
    }
}
