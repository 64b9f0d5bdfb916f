namespace FlyMQ.Base.Clocks;

/// <summary>What a run of a node tells the next about the time of day. Times are ms since 1970.</summary>
/// <param name="BelievedMs">The last time that the run has believed.</param>
/// <param name="ClaimedMs">A time that the clock has shown and that is still in doubt; otherwise the believed one.</param>
/// <param name="LastedMs">For how much running time the clock has stood by that claim.</param>
public readonly record struct LastTime(long BelievedMs, long ClaimedMs, long LastedMs)
{
    public static LastTime At(long unixMs) => new(unixMs, unixMs, 0);
}

/// <summary>
/// The step from the last run's time to the one that a start finds. Nobody can tell a long pause from a wrong clock, so
/// it is believed like any jump. Short runs add up, or a node that restarts often would never expire anything. Pure.
/// </summary>
internal sealed class StartJump
{
    private const long ProbationMs = SteadyClock.ProbationMs;

    private readonly long _believedMs;
    private readonly long _shownMs;
    private readonly long _claimedMs;
    private readonly long _lastedMs;

    private StartJump(LastTime last, long shownMs)
    {
        _believedMs = last.BelievedMs;
        _shownMs = shownMs;
        // A clock that has gone further ahead still stands by what it showed before.
        var isSameClaim = IsNear(shownMs, last.ClaimedMs);
        var goesOn = isSameClaim || (last.BelievedMs < last.ClaimedMs && last.ClaimedMs < shownMs);
        _claimedMs = goesOn && !isSameClaim ? last.ClaimedMs : shownMs;
        _lastedMs = goesOn ? last.LastedMs : 0;
    }

    /// <returns>Null after an ordinary restart. An error of that size only lets records expire some minutes early.</returns>
    public static StartJump? Of(LastTime last, long shownMs) =>
        IsNear(shownMs, last.BelievedMs) ? null : new StartJump(last, shownMs);

    /// <summary>Adds the doubt of the start to what the run itself knows.</summary>
    public TimeOfDay Widen(TimeOfDay time, long uptimeMs) =>
        uptimeMs < ProbationMs && Unconfirmed(uptimeMs) is { BelievedMs: var believedMs }
            ? new(Math.Min(time.EarliestMs, believedMs), Math.Max(time.LatestMs, believedMs))
            : time;

    /// <param name="earliestMs">The earliest time that the run itself holds possible.</param>
    public LastTime ForNextRun(long earliestMs, long uptimeMs)
    {
        if (uptimeMs >= ProbationMs || Unconfirmed(uptimeMs) is not { } last)
        {
            return LastTime.At(earliestMs);
        }

        // A clock that was set back since has taken its claim back.
        return earliestMs < last.ClaimedMs - ProbationMs ? new LastTime(last.BelievedMs, earliestMs, 0) : last;
    }

    private static bool IsNear(long ms, long otherMs) => Math.Abs(ms - otherMs) <= ProbationMs;

    private LastTime? Unconfirmed(long uptimeMs) =>
        _lastedMs + uptimeMs < ProbationMs ? new(_believedMs + uptimeMs, _claimedMs + uptimeMs, _lastedMs + uptimeMs)
        : _claimedMs != _shownMs ? new LastTime(_claimedMs + uptimeMs, _shownMs + uptimeMs, uptimeMs)
        : null;
}
