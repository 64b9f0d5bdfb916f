using FlyMQ.Base.Jobs;

namespace FlyMQ.Queues.Consuming;

/// <summary>
/// Decides which session fetches the jobs that readers want. A fetch cannot be taken back, so no two ask for the same
/// job: sessions take turns. The one that last had jobs waits at its broker, and the others only look in. It has no
/// clock and no I/O, and the <see cref="Inbox"/> guards it.
/// </summary>
/// <param name="lapseMs">A broker that has not answered by then holds up the others no longer.</param>
internal sealed class FetchTurns(long lapseMs)
{
    /// <summary>The shortest and longest wait of a turn. A job at another broker is late by that much.</summary>
    public const int MinWaitMs = 10,
        MaxWaitMs = 100;

    private readonly List<Fetcher> _fetchers = [];
    private Fetcher? _favorite;

    /// <summary>True while the favorite fills its fetches for several jobs. Then the others look in seldom.</summary>
    private bool _hasBacklog;
    private long _turns,
        _lastJobMs;

    public void Add(Fetcher fetcher) => _fetchers.Add(fetcher);

    /// <summary>The jobs that the fetches under way may bring.</summary>
    public int Claimed(long nowMs)
    {
        var claimed = 0;
        foreach (var fetcher in _fetchers)
        {
            claimed += nowMs < fetcher.LapsesMs ? fetcher.Claimed : 0;
        }

        return claimed;
    }

    /// <summary>Gives a session its turn, or puts it in line.</summary>
    /// <param name="wanted">The jobs that no fetch has asked for yet.</param>
    public FetchTurn Claim(Fetcher fetcher, int wanted, long nowMs)
    {
        fetcher.IsInLine = true;
        if (wanted <= 0 || FirstInLine() != fetcher)
        {
            WakeFirst(wanted);
            var lapses = _fetchers.Where(one => one.Claimed > 0 && nowMs < one.LapsesMs);
            return new FetchTurn { AsksAgainMs = lapses.Min(one => (long?)one.LapsesMs) ?? long.MaxValue };
        }

        fetcher.IsInLine = false;
        fetcher.Claimed = wanted;
        fetcher.LapsesMs = nowMs + lapseMs;
        fetcher.LastTurn = ++_turns;
        if (_favorite is not { HasPartitions: true })
        {
            _favorite = fetcher;
        }

        if (!_fetchers.Exists(other => other != fetcher && other.HasPartitions))
        {
            return new FetchTurn { Count = wanted, MaxWaitMs = int.MaxValue };
        }

        var waitMs = (int)Math.Clamp((nowMs - _lastJobMs) / 4, MinWaitMs, MaxWaitMs);
        return fetcher == _favorite
            ? new FetchTurn { Count = wanted, MaxWaitMs = waitMs }
            : new FetchTurn { Count = wanted, RestMs = (_hasBacklog ? MaxWaitMs : waitMs) / 2 };
    }

    /// <summary>Ends a session's turn, or takes it out of the line.</summary>
    public void End(Fetcher fetcher, int jobs, long nowMs)
    {
        if (jobs > 0)
        {
            _favorite = fetcher;
            _lastJobMs = nowMs;
        }

        if (fetcher == _favorite && fetcher.Claimed > 0)
        {
            _hasBacklog = jobs > 1 && jobs >= fetcher.Claimed;
        }

        fetcher.IsInLine = false;
        fetcher.Claimed = 0;
    }

    /// <summary>Wakes the session whose turn it is, if jobs are wanted.</summary>
    public void WakeFirst(int wanted)
    {
        if (wanted > 0)
        {
            FirstInLine()?.Work.Set();
        }
    }

    public void WakeAll() => _fetchers.ForEach(fetcher => fetcher.Work.Set());

    private Fetcher? FirstInLine()
    {
        Fetcher? first = null;
        foreach (var fetcher in _fetchers)
        {
            if (fetcher.IsInLine && (first is null || fetcher.LastTurn < first.LastTurn))
            {
                first = fetcher;
            }
        }

        return first;
    }
}

/// <summary>A session among the <see cref="FetchTurns"/>, which own its state.</summary>
internal sealed class Fetcher
{
    /// <summary>Wakes the session's loop.</summary>
    public Signal Work { get; } = new(TimeProvider.System);

    /// <summary>Set by the session. False while its broker leads no assigned partition.</summary>
    public bool HasPartitions
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>True while it could fetch at once.</summary>
    public bool IsInLine { get; set; }

    public int Claimed { get; set; }

    public long LapsesMs { get; set; }

    public long LastTurn { get; set; }
}

/// <summary>The fetch that a session may send.</summary>
/// <param name="Count">The most jobs; 0 if it is not the session's turn.</param>
/// <param name="RestMs">The session's pause if the fetch brings none.</param>
/// <param name="AsksAgainMs">Without a turn: when the session asks again, unless it is woken before.</param>
internal readonly record struct FetchTurn(int Count, int MaxWaitMs, int RestMs, long AsksAgainMs);
