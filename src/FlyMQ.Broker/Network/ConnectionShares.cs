using System.Net;
using FlyMQ.Security.Users;
using Microsoft.AspNetCore.Connections;

namespace FlyMQ.Broker.Network;

/// <summary>
/// The admitted connections of each address (for IPv6, each /64). One address may fill the broker, because it may be a proxy for all clients. But it cannot lock others out: when the
/// broker is full, an address with few connections displaces the newest connection of an address with many. Safe to call from any thread.
/// </summary>
internal sealed class ConnectionShares
{
    // "Many" is more than an eighth of all connections, and "few" is at most a sixteenth. The gap keeps two addresses from displacing each other for ever.
    private const int ManyDivisor = 8, FewDivisor = 16;

    private readonly Lock _lock = new();
    private readonly Dictionary<IPAddress, LinkedList<Admission>> _byNetwork = [];
    private int _admitted;

    // Displaced connections that have not ended yet. They keep their memory while they carry out their last requests.
    private int _leaving;

    /// <summary>True if a client from a new address would be admitted to a full broker.</summary>
    public bool CanAdmitNewAddress
    {
        get
        {
            lock (_lock)
            {
                return FindDisplaceable(newcomerHas: 0) is not null;
            }
        }
    }

    /// <summary>Adds a connection for which the broker has room. Dispose the result when the connection has ended.</summary>
    public Admission Admit(ConnectionContext connection)
    {
        var admission = new Admission(this, connection);
        lock (_lock)
        {
            Add(admission);
        }

        return admission;
    }

    /// <summary>Adds a connection to a full broker, in place of another one. The caller closes the displaced connection.</summary>
    /// <returns>Null if the newcomer's address has its share already, or no address has many connections.</returns>
    public (Admission Admission, ConnectionContext Displaced)? TryDisplace(ConnectionContext connection)
    {
        var admission = new Admission(this, connection);
        lock (_lock)
        {
            if (FindDisplaceable(_byNetwork.GetValueOrDefault(admission.Network)?.Count ?? 0) is not { } displaced)
            {
                return null;
            }

            Remove(displaced);
            _leaving++;
            Add(admission);
            return (admission, displaced.Connection);
        }
    }

    private Admission? FindDisplaceable(int newcomerHas)
    {
        var few = _admitted / FewDivisor;
        return newcomerHas < few && _leaving < few && _byNetwork.Values.MaxBy(static connections => connections.Count) is { } largest && largest.Count > _admitted / ManyDivisor
            ? largest.Last!.Value
            : null;
    }

    private void Add(Admission admission)
    {
        if (!_byNetwork.TryGetValue(admission.Network, out var connections))
        {
            _byNetwork[admission.Network] = connections = [];
        }

        admission.Node = connections.AddLast(admission);
        _admitted++;
    }

    private void Remove(Admission admission)
    {
        var connections = admission.Node!.List!;
        connections.Remove(admission.Node);
        admission.Node = null;
        _admitted--;
        if (connections.Count == 0)
        {
            _byNetwork.Remove(admission.Network);
        }
    }

    private void End(Admission admission)
    {
        lock (_lock)
        {
            if (admission.Node is null)
            {
                _leaving--;
            }
            else
            {
                Remove(admission);
            }
        }
    }

    /// <summary>One admitted connection. Dispose it once.</summary>
    internal sealed class Admission(ConnectionShares shares, ConnectionContext connection) : IDisposable
    {
        public ConnectionContext Connection => connection;

        public IPAddress Network { get; } = FailedLogins.NetworkOf(ClientListeners.RemoteOf(connection).Address);

        /// <summary>The entry in its address's list. Null once the connection is displaced.</summary>
        public LinkedListNode<Admission>? Node { get; set; }

        public void Dispose() => shares.End(this);
    }
}
