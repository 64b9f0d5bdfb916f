using System.Runtime.InteropServices;

namespace FlyMQ.Http;

/// <summary>Limits the requests of each user who has logged in, so that a script in a loop does not keep the broker busy. It remembers only the users of the present minute. Safe to call from any thread.</summary>
public sealed class RequestRates(TimeProvider time)
{
    public const int MaxPerMinute = 3000;

    private static readonly TimeSpan Window = TimeSpan.FromMinutes(1);

    private readonly Lock _lock = new();
    private readonly Dictionary<string, long> _requests = new(StringComparer.Ordinal);
    private long _windowBegan = time.GetTimestamp();

    /// <summary>Counts a request.</summary>
    /// <returns>How long the user has to wait; null if the request may be answered.</returns>
    public TimeSpan? Count(string user)
    {
        lock (_lock)
        {
            var left = Window - time.GetElapsedTime(_windowBegan);
            if (left <= TimeSpan.Zero)
            {
                _requests.Clear();
                _windowBegan = time.GetTimestamp();
            }

            return ++CollectionsMarshal.GetValueRefOrAddDefault(_requests, user, out _) > MaxPerMinute ? left : null;
        }
    }
}
