using FlyMQ.Base.Limits;

namespace FlyMQ.Broker.Tracing;

/// <summary>
/// How many spans may be made: so many a second, and as many at once after a second of none. Clients decide which of their own traces are recorded, so without
/// it they would decide what tracing costs the broker. Safe to call from any thread; only requests that are to be traced call it.
/// </summary>
public sealed class SpanBudget(int perSecond, TimeProvider time)
{
    private readonly Lock _gate = new();
    private readonly long _began = time.GetTimestamp();
    private TokenBucket _left = TokenBucket.Full;
    private long _refused;

    /// <summary>Spans that were wanted and not made.</summary>
    public long Refused => Interlocked.Read(ref _refused);

    /// <summary>Spans that were taken are not made after all.</summary>
    public void Give(int spans)
    {
        lock (_gate)
        {
            // The next refill cuts off what exceeds the limit.
            _left = _left.Less(-spans);
        }
    }

    /// <summary>Counts spans that were wanted, and for whose notes there was no memory.</summary>
    public void Refuse(int spans) => Interlocked.Add(ref _refused, spans);

    public bool TryTake(int spans)
    {
        lock (_gate)
        {
            _left = _left.Refilled(perSecond, max: perSecond, time.GetElapsedTime(_began));
            if (_left.Tokens >= spans)
            {
                _left = _left.Less(spans);
                return true;
            }
        }

        Interlocked.Add(ref _refused, spans);
        return false;
    }
}
