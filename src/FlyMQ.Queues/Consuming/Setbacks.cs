using FlyMQ.Base.Jobs;

namespace FlyMQ.Queues.Consuming;

/// <summary>The growing pauses of one loop between its tries. It logs a failure once, however often that repeats.</summary>
internal sealed class Setbacks(QueueEvents events, Lifetime lifetime)
{
    /// <summary>The first tries often fail for a moment, for example while a coordinator loads. Nobody needs to know.</summary>
    private const int LoggedFromMs = 300;

    private static readonly Backoff Retries = new(FirstMs: 20, LongestMs: 1000);

    private int _pauses;
    private string? _logged;

    /// <summary>The next pause, in milliseconds. It varies, so that workers do not all come back at once.</summary>
    public int NextMs()
    {
        var pauseMs = (int)Retries.PauseMs(_pauses++);
        return Random.Shared.Next(pauseMs * 3 / 4, pauseMs);
    }

    public void Report(IOException failure)
    {
        lifetime.LastSetback = failure;
        if (Retries.PauseMs(_pauses) >= LoggedFromMs && failure.Message != _logged)
        {
            events.Retrying(_logged = failure.Message);
        }
    }

    public void Reset() => (_pauses, _logged) = (0, null);
}
