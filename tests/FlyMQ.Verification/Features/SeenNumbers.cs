using System.Collections.Concurrent;

namespace FlyMQ.Verification.Features;

/// <summary>The records of a <see cref="NumberedTopic"/> that somebody has got. Thread-safe.</summary>
internal sealed class SeenNumbers
{
    private readonly ConcurrentDictionary<long, bool> _seen = [];

    public int Count => _seen.Count;

    /// <returns>False if the number was seen before.</returns>
    public bool Add(long number) => _seen.TryAdd(number, true);

    /// <returns>Null if each wanted number below <paramref name="end"/> was seen.</returns>
    public string? FirstMissing(long end, Func<long, bool>? isWanted = null)
    {
        for (var number = 0L; number < end; number++)
        {
            if (!_seen.ContainsKey(number) && isWanted?.Invoke(number) != false)
            {
                return $"no record {number} of {end}";
            }
        }

        return null;
    }
}
