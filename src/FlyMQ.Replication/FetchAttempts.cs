using FlyMQ.Metadata.Control;
using FlyMQ.Partitions.Follower;

namespace FlyMQ.Replication;

/// <summary>Judges the fetches from one node: how much to ask for, how long to wait, and when it is unreachable.</summary>
internal sealed class FetchAttempts(ControllerOptions options)
{
    /// <summary>On a slower link, the next answer would hold back the news of a flush for too long.</summary>
    private const int QuickAnswerMs = 150;

    private readonly AnswerSize _size = new();
    private long? _failsSinceMs;

    /// <summary>A cut network closes no connection. An answer may take any time, as long as its bytes keep coming.</summary>
    public int SilenceMs => options.SlowReplicaMs;

    /// <summary>After an answer of this size the leader probably has more.</summary>
    public int LargeAnswerBytes { get; init; } = 1 << 20;

    public bool HasFailed => _failsSinceMs is not null;

    /// <summary>
    /// The node is then tried again even if it leads nothing here. Otherwise it would get its leaderships back while
    /// nobody reaches it.
    /// </summary>
    public bool IsUnreachable { get; private set; }

    public int Halvings => _size.Halvings;

    /// <summary>True if the next answer should travel while the last is flushed.</summary>
    public bool FetchesEarly { get; private set; }

    public void OnAnswer(int bytes, long askedAtMs, long nowMs)
    {
        (_failsSinceMs, IsUnreachable) = (null, false);
        FetchesEarly = bytes >= LargeAnswerBytes && nowMs - askedAtMs <= QuickAnswerMs;
        _size.OnAnswer(bytes, nowMs - askedAtMs);
    }

    public void OnFailure(long askedAtMs, long nowMs)
    {
        _failsSinceMs ??= askedAtMs;
        // A timer may end a little early.
        IsUnreachable = nowMs - _failsSinceMs >= SilenceMs * 9L / 10;
    }
}
