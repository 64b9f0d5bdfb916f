namespace FlyMQ.Base.Jobs;

/// <summary>Pauses that double with each failure in a row. The caller counts the failures, and may add jitter.</summary>
public readonly record struct Backoff(int FirstMs, long LongestMs)
{
    /// <param name="earlierFailures">0 for the first pause.</param>
    public long PauseMs(int earlierFailures) => Math.Min((long)FirstMs << Math.Min(earlierFailures, 32), LongestMs);

    /// <inheritdoc cref="PauseMs"/>
    public TimeSpan Pause(int earlierFailures) => TimeSpan.FromMilliseconds(PauseMs(earlierFailures));
}
