using System.Diagnostics;
using FlyMQ.Observability.Process;

namespace FlyMQ.Observability.Health;

/// <summary>
/// Gives memory back to the system while it is high, while the heap is mostly empty, or while an idle broker has much more than it had before. The runtime collects when something is allocated, so a broker that has become quiet would stay where its
/// peak was: unhealthy for memory that nobody uses, until it is killed for the next small rise. Touched by the monitor's thread only, but for what the
/// work says at its end.
/// </summary>
internal sealed class MemoryRelief(HealthLimits limits, HealthEvents events)
{
    /// <summary>Less than this part of what is used, or of the limit, is little: what is used is what is needed, and the next time gives no more.</summary>
    private const int LittlePart = 20;

    /// <summary>Memory that stays after so many tries in a row is needed. One try is not enough, because clients that wait may let go of it a little later.</summary>
    private const int MaxVainTries = 3;

    // The least resident memory since the broker last turned out to need more.
    private long _neededMb = long.MaxValue;
    private int _vainTries;
    private long _highSinceMs = -1;
    private long _lastAtMs = -limits.MaxReliefIntervalMs;
    private volatile int _intervalMs = limits.ReliefIntervalMs;
    private Thread? _atWork;

    /// <param name="broker">Has the broker let go of what it only keeps; null while there is none.</param>
    /// <param name="nowMs">On a clock that only rises.</param>
    public void Look(HealthFacts facts, Action? broker, long nowMs)
    {
        // While it is at work nothing is due: what was noted as done would not be.
        if (_atWork is not { IsAlive: true } && IsDue(HealthRules.IsMemoryHigh(facts, limits) || HealthRules.IsMuchSpare(facts, limits) || HasGrown(facts), nowMs))
        {
            // The pools have locks, and a collection waits for all threads: the monitor goes on looking.
            _atWork = new Thread(() => GiveBack(facts, broker)) { Name = "flymq-memory", IsBackground = true };
            _atWork.Start();
        }
    }

    /// <summary>
    /// True when an idle broker has much more resident memory than it needed before. The heap's own figures miss that if pools or the C library have the memory, or if the last collection came in the
    /// middle of a peak.
    /// </summary>
    internal bool HasGrown(HealthFacts facts)
    {
        if (facts.Phase != HealthPhase.Serving)
        {
            return false;
        }

        _neededMb = Math.Min(_neededMb, facts.UsedMb);
        return facts.IsIdle && facts.UsedMb - _neededMb >= limits.MuchSpareMb && facts.HeapMb <= limits.QuicklyCompactedMb;
    }

    /// <summary>Not at once, for a moment's load passes; nor often, for every thread stands still while the heap is compacted.</summary>
    internal bool IsDue(bool isHigh, long nowMs)
    {
        if (!isHigh)
        {
            // Memory is normal again: go back to the shortest interval.
            (_highSinceMs, _intervalMs) = (-1, limits.ReliefIntervalMs);
            return false;
        }

        _highSinceMs = _highSinceMs < 0 ? nowMs : _highSinceMs;
        if (nowMs - _highSinceMs < limits.ReliefAfterMs || nowMs - _lastAtMs < _intervalMs)
        {
            return false;
        }

        _lastAtMs = nowMs;
        return true;
    }

    /// <summary>Sets the next interval by the memory that was given back: longer when it was little.</summary>
    internal void Gave(long usedMb, long leftMb, long limitMb)
    {
        var isLittle = usedMb - leftMb < Math.Min(usedMb, limitMb) / LittlePart;
        _intervalMs = isLittle ? Math.Min(2 * _intervalMs, limits.MaxReliefIntervalMs) : limits.ReliefIntervalMs;
        _vainTries = isLittle ? _vainTries + 1 : 0;
        if (_vainTries == MaxVainTries)
        {
            (_neededMb, _vainTries) = (leftMb, 0);
        }
    }

    // On a thread of its own, where an exception would end the process.
    private void GiveBack(HealthFacts facts, Action? broker)
    {
        var began = Stopwatch.GetTimestamp();
        try
        {
            broker?.Invoke();
            ProcessMemory.Collect();
            var leftMb = Environment.WorkingSet >> 20;
            Gave(facts.UsedMb, leftMb, facts.LimitMb);
            events.GaveBackMemory(facts.UsedMb, facts.LimitMb, leftMb, (long)Stopwatch.GetElapsedTime(began).TotalMilliseconds);
        }
        catch (Exception error)
        {
            Gave(facts.UsedMb, facts.UsedMb, facts.LimitMb);
            events.ReliefFailed(error);
        }
    }
}
