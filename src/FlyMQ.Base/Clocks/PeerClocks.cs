using System.Collections.Immutable;

namespace FlyMQ.Base.Clocks;

/// <summary>The clocks of other nodes, each as its time of day at this node's start. Pure and immutable.</summary>
internal sealed class PeerClocks
{
    /// <summary>A clock that is no further from the others is taken as it is.</summary>
    private const long ToleranceMs = 10 * 60_000;

    private readonly ImmutableDictionary<int, TimeOfDay> _origins;
    private readonly long _earliestMs;
    private readonly long _latestMs;

    private PeerClocks(ImmutableDictionary<int, TimeOfDay> origins)
    {
        _origins = origins;
        _earliestMs = origins.Values.DefaultIfEmpty().Min(origin => origin.EarliestMs);
        _latestMs = origins.Values.DefaultIfEmpty().Max(origin => origin.LatestMs);
    }

    public static PeerClocks None { get; } = new([]);

    public PeerClocks With(int node, TimeOfDay told, long uptimeMs) =>
        new(_origins.SetItem(node, new(told.EarliestMs - uptimeMs, told.LatestMs - uptimeMs)));

    /// <summary>Two clocks outvote this node's. One only casts doubt on it.</summary>
    public TimeOfDay Correct(TimeOfDay own, long uptimeMs)
    {
        if (_origins.IsEmpty)
        {
            return own with { EarliestMs = 0 };
        }

        var near = new TimeOfDay(Near(own.EarliestMs), Near(own.LatestMs));
        if (_origins.Count == 1)
        {
            return new(Math.Min(own.EarliestMs, near.EarliestMs), Math.Max(own.LatestMs, near.LatestMs));
        }

        // An outvoted bound misses the other by the delay of a heartbeat, which is no doubt.
        return near.LatestMs - near.EarliestMs <= SteadyClock.ToleranceMs ? TimeOfDay.Exactly(near.LatestMs) : near;

        long Near(long ms)
        {
            var nearest = Math.Clamp(ms, _earliestMs + uptimeMs, _latestMs + uptimeMs);
            return Math.Abs(nearest - ms) > ToleranceMs ? nearest : ms;
        }
    }
}
