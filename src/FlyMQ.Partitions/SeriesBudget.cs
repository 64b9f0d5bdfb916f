namespace FlyMQ.Partitions;

/// <summary>How many series there may still be, and how many pairs of a group and a topic. Safe to call from any thread.</summary>
internal sealed class SeriesBudget(long max, int maxPairs = int.MaxValue)
{
    private long _taken;
    private int _pairs;

    /// <summary>Whether <see cref="TryTakePair"/> would succeed at this moment.</summary>
    public bool HasRoomForPair(long series) => Volatile.Read(ref _pairs) < maxPairs && Volatile.Read(ref _taken) <= max - series;

    /// <summary>Takes the series of a group that reads a topic.</summary>
    public bool TryTakePair(long series)
    {
        if (Interlocked.Increment(ref _pairs) <= maxPairs && TryTake(series))
        {
            return true;
        }

        Interlocked.Decrement(ref _pairs);
        return false;
    }

    public bool TryTake(long series)
    {
        while (true)
        {
            var taken = Interlocked.Read(ref _taken);
            if (taken > max - series)
            {
                return false;
            }

            if (Interlocked.CompareExchange(ref _taken, taken + series, taken) == taken)
            {
                return true;
            }
        }
    }

    /// <summary>For what cannot be refused.</summary>
    public void Take(long series) => Interlocked.Add(ref _taken, series);

    public void Give(long series, int pairs)
    {
        Interlocked.Add(ref _taken, -series);
        Interlocked.Add(ref _pairs, -pairs);
    }
}
