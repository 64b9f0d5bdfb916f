using FlyMQ.Broker.Network;
using Microsoft.AspNetCore.Connections;

namespace FlyMQ.Observability.Prometheus;

/// <summary>
/// The open connections to the metrics port. Clients that stay must neither keep Prometheus out nor take the broker's memory, so some have to go
/// (<see cref="Displacement"/>). Safe to call from any thread.
/// </summary>
/// <param name="max">The most connections.</param>
/// <param name="maxBytes">The most compressed bytes of pages that are kept for slow readers, beside the newest page.</param>
internal sealed class ScraperConnections(int max, long maxBytes)
{
    private readonly Lock _gate = new();

    // The one that did something last is the last one.
    private readonly LinkedList<ScraperConnection> _open = [];

    /// <summary>Takes a new connection, for which another one may have to go.</summary>
    public ScraperConnection Add(ConnectionContext connection)
    {
        var added = new ScraperConnection(connection);
        ScraperConnection? surplus = null;
        lock (_gate)
        {
            if (_open.Count >= max)
            {
                surplus = Displacement.Choose(_open, c => c.IsAsking);
                _open.Remove(surplus);
            }

            _open.AddLast(added);
        }

        surplus?.Close();
        return added;
    }

    public void Remove(ScraperConnection connection)
    {
        lock (_gate)
        {
            _open.Remove(connection);
        }
    }

    /// <summary>The client has asked for a page, or has got all of it.</summary>
    public void Set(ScraperConnection connection, bool isAsking)
    {
        lock (_gate)
        {
            (connection.IsAsking, connection.Page) = (isAsking, null);
            MoveToEnd(connection);
        }
    }

    /// <summary>The client begins to read a page. Those that still read the oldest pages have to go if there are too many bytes of them.</summary>
    public void Read(ScraperConnection connection, WrittenPage page)
    {
        List<ScraperConnection> tooSlow = [];
        lock (_gate)
        {
            connection.Page = page;
            MoveToEnd(connection);
            var kept = 0L;
            HashSet<WrittenPage> counted = [page];
            for (var place = _open.Last; place is not null; place = place.Previous)
            {
                if (place.Value.Page is { } older && counted.Add(older) && (kept += older.CompressedBytes) > maxBytes)
                {
                    tooSlow.AddRange(_open.Where(c => ReferenceEquals(c.Page, older)));
                }
            }

            tooSlow.ForEach(c => _open.Remove(c));
        }

        tooSlow.ForEach(c => c.Close());
    }

    // Under the lock. One that had to go is not there any more.
    private void MoveToEnd(ScraperConnection connection)
    {
        if (_open.Remove(connection))
        {
            _open.AddLast(connection);
        }
    }
}
