namespace FlyMQ.Http;

/// <summary>The counters of the admin API. Safe to use from any thread.</summary>
public sealed class AdminCounts
{
    private long _answered, _refused, _malformed, _displaced;

    /// <summary>Requests that got what they asked for.</summary>
    public long Answered => Interlocked.Read(ref _answered);

    /// <summary>Requests that got a problem: a wrong password, a missing right, a wrong parameter, a body, or an error of the broker.</summary>
    public long Refused => Interlocked.Read(ref _refused);

    /// <summary>Requests that the HTTP server rejected: they were no HTTP, too large or too slow.</summary>
    public long Malformed => Interlocked.Read(ref _malformed);

    /// <summary>Connections that were closed because a new one needed their place.</summary>
    public long Displaced => Interlocked.Read(ref _displaced);

    public void CountAnswered() => Interlocked.Increment(ref _answered);

    public void CountRefused() => Interlocked.Increment(ref _refused);

    public void CountMalformed() => Interlocked.Increment(ref _malformed);

    public void CountDisplaced() => Interlocked.Increment(ref _displaced);
}
