using System.Runtime.InteropServices;
using FlyMQ.Base.Limits;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Server.Logging;

/// <summary>
/// Bounds the lines of each kind of event. Clients decide how often some of them are written, thousands of times a second if they like, and a log may lie on the disk that the records need.
/// Touched by the log's writer only.
/// </summary>
internal sealed class RepeatedLines
{
    /// <summary>The lines of one kind that may come at once.</summary>
    public const int Burst = 1000;

    /// <summary>The lines of one kind that may follow in each second.</summary>
    public const int PerSecond = 10;

    private readonly Dictionary<(string Category, int Event), Kind> _kinds = [];

    /// <param name="entry">The line that is to be written.</param>
    /// <param name="leftOut">The number of lines of its kind that were left out before it.</param>
    /// <returns>False when it is left out.</returns>
    public bool Admits(in LogEntry entry, out long leftOut)
    {
        leftOut = 0;
        if (entry.Level < LogLevel.Information)
        {
            // Somebody has asked for every one of them.
            return true;
        }

        ref var kind = ref CollectionsMarshal.GetValueRefOrAddDefault(_kinds, (entry.Category, entry.Event.Id), out var isKnown);
        var now = entry.Time - DateTimeOffset.UnixEpoch;
        var room = isKnown ? kind.Room : TokenBucket.Full;
        // The time of day may have been set back.
        kind.Room = now < room.RefilledAt && isKnown ? room with { RefilledAt = now } : room.Refilled(PerSecond, Burst, now);
        leftOut = kind.LeftOut;
        if (kind.Room.Tokens < 1)
        {
            kind.LeftOut++;
            return false;
        }

        kind.Room = kind.Room.Less(1);
        kind.LeftOut = 0;
        return true;
    }

    private struct Kind
    {
        public TokenBucket Room;
        public long LeftOut;
    }
}
