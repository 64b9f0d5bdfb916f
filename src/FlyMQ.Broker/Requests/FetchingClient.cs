using FlyMQ.Broker.Requests.Quotas;

namespace FlyMQ.Broker.Requests;

/// <summary>
/// What the fetches of one connection have shown about its group. A connection belongs to one consumer, so a conclusion about one partition holds for its others too. Only the connection
/// fetches and concludes. Other connections read and doubt it, without a lock.
/// </summary>
public sealed class FetchingClient
{
    private volatile string? _group;
    private volatile bool _isDoubted;
    private volatile bool _isGone;
    private volatile int _fetches;
    private volatile (FetchingClient Client, int Fetches)[] _witnesses = [];

    /// <summary>The group that the connection reads for. Null while that is open, and for ever once something has contradicted it.</summary>
    public string? Group => _isDoubted || Array.Exists(_witnesses, static w => w.Client._isGone && w.Client._fetches == w.Fetches) ? null : _group;

    /// <summary>True until the first conclusion.</summary>
    public bool IsUnknown => _group is null;

    public bool IsGone => _isGone;

    /// <summary>The timestamp at which the last fetch began.</summary>
    public long FetchedAt { get; private set; }

    /// <summary>How long the last fetch was willing to wait.</summary>
    public int MaxWaitMs { get; private set; }

    public bool ReadsCommitted { get; private set; }

    /// <summary>The last pause for a quota that slows fetches down; null if there was none.</summary>
    public QuotaPause? Pause { get; set; }

    public void BeginsFetch(long timestamp, int maxWaitMs, bool readsCommitted) => (FetchedAt, MaxWaitMs, ReadsCommitted) = (timestamp, Math.Max(0, maxWaitMs), readsCommitted);

    /// <summary>The connection asks for a partition, so it is alive.</summary>
    public void Fetches()
    {
        _fetches++;
        if (_witnesses.Length > 0 && Array.TrueForAll(_witnesses, static w => w.Client._fetches != w.Fetches))
        {
            _witnesses = [];
        }
    }

    /// <summary>A fetch can only be of this group.</summary>
    public void Conclude(string group)
    {
        if ((_group ??= group) != group)
        {
            Doubt();
        }
    }

    /// <summary>A fetch is of this group if the other groups' connections are alive. One that ends without another fetch was not: this one may be its successor.</summary>
    public void Conclude(string group, IEnumerable<FetchingClient> witnesses)
    {
        _witnesses = [.. witnesses.Select(static witness => (witness, witness._fetches))];
        Conclude(group);
    }

    public void Doubt() => _isDoubted = true;

    /// <summary>The connection has ended.</summary>
    public void Leave() => (_isGone, _witnesses) = (true, []);
}
