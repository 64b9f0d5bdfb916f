namespace FlyMQ.Queues.Consuming;

/// <summary>The growing pauses of one loop between its tries. It logs a failure once, however often that repeats.</summary>
internal sealed class Backoff(QueueEvents events, Lifetime lifetime)
{
    private const int FirstMs = 20,
        LongestMs = 1000;

    /// <summary>The first tries often fail for a moment, for example while a coordinator loads. Nobody needs to know.</summary>
    private const int LoggedFromMs = 300;

    private int _pauseMs = FirstMs;
    private string? _logged;

    /// <summary>The next pause, in milliseconds. It varies, so that workers do not all come back at once.</summary>
    public int NextMs()
    {
        var pauseMs = Random.Shared.Next(_pauseMs * 3 / 4, _pauseMs);
        _pauseMs = Math.Min(_pauseMs * 2, LongestMs);
        return pauseMs;
    }

    public void Report(IOException failure)
    {
        lifetime.LastSetback = failure;
        if (_pauseMs >= LoggedFromMs && failure.Message != _logged)
        {
            events.Retrying(_logged = failure.Message);
        }
    }

    public void Reset() => (_pauseMs, _logged) = (FirstMs, null);
}
