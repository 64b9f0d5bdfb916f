namespace FlyMQ.Broker.Coordinators;

/// <summary>
/// What the fetches of one connection have shown about its group. A connection belongs to one consumer, so a conclusion about one partition holds for its others too. Other connections
/// read and doubt it, without a lock.
/// </summary>
internal sealed class FetchingClient
{
    private volatile string? _group;
    private volatile bool _isDoubted;
    private volatile bool _isGone;

    /// <summary>The group that the connection reads for. Null while that is open, and for ever once something has contradicted it.</summary>
    public string? Group => _isDoubted ? null : _group;

    public bool IsGone => _isGone;

    /// <summary>A fetch can only be of this group.</summary>
    public void Conclude(string group)
    {
        if ((_group ??= group) != group)
        {
            Doubt();
        }
    }

    public void Doubt() => _isDoubted = true;

    /// <summary>The connection has ended.</summary>
    public void Leave() => _isGone = true;
}
