namespace FlyMQ.Broker.Metrics;

/// <summary>The series of one page so far, and those that were left out because there would have been too many, or too many bytes of them.</summary>
public sealed class SeriesCount(long max, long maxBytes = long.MaxValue)
{
    private long _bytes;

    public long Shown { get; private set; }

    public long LeftOut { get; private set; }

    public bool TryAdd(int series, long bytes, bool isOfBroker)
    {
        if (!isOfBroker && (Shown + series > max || _bytes + bytes > maxBytes))
        {
            LeftOut += series;
            return false;
        }

        Shown += series;
        _bytes += bytes;
        return true;
    }
}
