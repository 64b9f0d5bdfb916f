using System.Net;
using FlyMQ.Broker.Network;
using FlyMQ.Broker.Requests;
using FlyMQ.Security.Users;
using Microsoft.AspNetCore.Connections;

namespace FlyMQ.Http;

/// <summary>
/// The open connections to the admin API, or to the schema registry. A new connection always gets a place, and the least useful one is closed if there are too many. Safe to call from any thread.
/// </summary>
public sealed class AdminConnections(AdminCounts counts, int max = AdminConnections.Max)
{
    /// <summary>The most connections to the admin API.</summary>
    public const int Max = 64;

    /// <summary>The places kept for clients that have yet to log in. Without them, each newcomer would close the one before it.</summary>
    private const int PlacesToLogIn = 8;

    private readonly Lock _gate = new();

    // The one that did something last is the last one.
    private readonly LinkedList<AdminConnection> _open = [];

    /// <summary>Takes a new connection, for which another one may have to go.</summary>
    public AdminConnection Add(AdminClient client, ConnectionContext connection)
    {
        var added = new AdminConnection(client, connection, this);
        AdminConnection? surplus = null;
        lock (_gate)
        {
            if (_open.Count >= max)
            {
                surplus = LeastUseful();
                _open.Remove(surplus);
                counts.CountDisplaced();
            }

            _open.AddLast(added);
        }

        surplus?.Close();
        return added;
    }

    public void Remove(AdminConnection connection)
    {
        lock (_gate)
        {
            _open.Remove(connection);
        }
    }

    /// <summary>The client has sent or taken something.</summary>
    public void Moved(AdminConnection connection)
    {
        lock (_gate)
        {
            // One that had to go is not there any more.
            if (_open.Remove(connection))
            {
                _open.AddLast(connection);
            }
        }
    }

    /// <summary>
    /// Logins are ignored while fewer than <see cref="PlacesToLogIn"/> clients lack one and none has failed.
    /// Otherwise clients that have not logged in go first: those whose login has failed, then those of the network with the most such clients. So a flood of guesses closes its own connections, and not
    /// that of an administrator whose request is still on its way. Among equals, <see cref="Displacement"/> chooses.
    /// </summary>
    private AdminConnection LeastUseful()
    {
        var strangers = _open.Where(c => !c.Client.IsLoggedIn).ToList();
        if (strangers.Count < PlacesToLogIn && !strangers.Exists(c => c.Client.HasFailed))
        {
            return Displacement.Choose(_open, c => c.IsAsking);
        }

        var crowds = strangers.CountBy(c => c.Network).ToDictionary();
        var equals = strangers.GroupBy(c => (c.Client.HasFailed, crowds[c.Network])).MaxBy(rank => rank.Key)!;
        return Displacement.Choose([.. equals], c => c.IsAsking);
    }
}

/// <summary>One connection to the admin API.</summary>
public sealed class AdminConnection(AdminClient client, ConnectionContext connection, AdminConnections all)
{
    private volatile bool _isAsking;

    public AdminClient Client => client;

    public IPAddress Network { get; } = FailedLogins.NetworkOf(((IPEndPoint)connection.RemoteEndPoint!).Address);

    /// <summary>Whether a request is being answered.</summary>
    public bool IsAsking => _isAsking;

    /// <summary>A request begins or has been answered.</summary>
    public void Set(bool isAsking)
    {
        _isAsking = isAsking;
        Moved();
    }

    public void Moved() => all.Moved(this);

    public void Close() => connection.Abort(new ConnectionAbortedException("Another client needs the place."));
}
