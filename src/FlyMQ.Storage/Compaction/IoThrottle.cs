using FlyMQ.Base.Limits;

namespace FlyMQ.Storage.Compaction;

/// <summary>Keeps the cleaner's reads and writes within a rate. The cleaner's thread owns it.</summary>
/// <param name="bytesPerSecond">Asked each time, so that an operator can change the rate during a pass.</param>
/// <param name="wait">Blocks for at most that time. It throws to end the pass.</param>
internal sealed class IoThrottle(TimeProvider time, Func<double> bytesPerSecond, Action<TimeSpan> wait)
{
    private const double ShortestWaitSeconds = 0.005;
    private const double LongestWaitSeconds = 0.25;

    private readonly long _began = time.GetTimestamp();
    private TokenBucket _bytes;

    /// <summary>Returns when the rate allows for the bytes that were just read or written.</summary>
    public void Spend(long bytes)
    {
        _bytes = _bytes.Less(bytes);
        double seconds;
        do
        {
            var rate = bytesPerSecond();
            _bytes = _bytes.Refilled(rate, max: 0, time.GetElapsedTime(_began));
            seconds = _bytes.DebtSeconds(rate) is var debt and >= ShortestWaitSeconds ? debt : 0;
            wait(TimeSpan.FromSeconds(Math.Min(seconds, LongestWaitSeconds)));
        } while (seconds > 0);
    }
}
