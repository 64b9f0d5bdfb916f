using FlyMQ.Base.Jobs;

namespace FlyMQ.Tiering;

/// <summary>The pause after failures. It doubles, and its second half is random, so that retries spread out.</summary>
internal sealed class RetryPause(TierParts parts)
{
    private const long LongestFactor = 32;

    private int _failures;
    private long _untilMs = long.MinValue;

    public bool IsOver => parts.MonotonicMs() >= Volatile.Read(ref _untilMs);

    public void NoteFailure()
    {
        var firstMs = parts.Options.RetryMs;
        var halfMs = new Backoff(firstMs, LongestMs: LongestFactor * firstMs).PauseMs(_failures++) / 2;
        Volatile.Write(ref _untilMs, parts.MonotonicMs() + halfMs + ((uint)parts.NewId().GetHashCode() % (halfMs + 1)));
    }

    /// <summary>The last attempt has failed.</summary>
    public bool HasFailed => Volatile.Read(ref _failures) > 0;

    public void NoteSuccess() => _failures = 0;

    /// <summary>Ends this pause. The next failure gets a longer one all the same.</summary>
    public void End() => Volatile.Write(ref _untilMs, long.MinValue);
}
