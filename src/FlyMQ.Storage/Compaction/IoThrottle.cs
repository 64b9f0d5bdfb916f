namespace FlyMQ.Storage.Compaction;

/// <summary>Keeps the cleaner's reads and writes within a rate. The cleaner's thread owns it.</summary>
/// <param name="bytesPerSecond">Asked each time, so that an operator can change the rate during a pass.</param>
/// <param name="wait">Blocks for at most that time. It throws to end the pass.</param>
internal sealed class IoThrottle(TimeProvider time, Func<double> bytesPerSecond, Action<TimeSpan> wait)
{
    private const double ShortestWaitSeconds = 0.005;
    private const double LongestWaitSeconds = 0.25;

    private long _lastLook = time.GetTimestamp();
    private double _excessBytes;

    /// <summary>Returns when the rate allows for the bytes that were just read or written.</summary>
    public void Spend(long bytes)
    {
        _excessBytes += bytes;
        double seconds;
        do
        {
            var (rate, now) = (bytesPerSecond(), time.GetTimestamp());
            _excessBytes = Math.Max(0, _excessBytes - (time.GetElapsedTime(_lastLook, now).TotalSeconds * rate));
            _lastLook = now;
            seconds = _excessBytes / rate >= ShortestWaitSeconds ? _excessBytes / rate : 0;
            wait(TimeSpan.FromSeconds(Math.Min(seconds, LongestWaitSeconds)));
        } while (seconds > 0);
    }
}
