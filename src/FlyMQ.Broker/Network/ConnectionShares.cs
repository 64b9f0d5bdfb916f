using System.Net;
using FlyMQ.Broker.Limits;
using FlyMQ.Security.Users;
using Microsoft.AspNetCore.Connections;

namespace FlyMQ.Broker.Network;

/// <summary>
/// Shares the last sixteenth of the room for connections among addresses (for IPv6, /64 networks). A connection that is admitted into that room is provisional. When the broker is full, a client of
/// a much smaller address can displace it. So one address may fill the broker, but cannot keep that room from others. Safe to call from any thread.
/// </summary>
/// <param name="memoryLimit">The memory that all connections may take.</param>
internal sealed class ConnectionShares(long memoryLimit)
{
    private const int SharedDivisor = 16;

    private const int BytesWithoutTls = ConnectionMemory.BytesOfConnection + BlockPool.SmallBytes, BytesWithTls = BytesWithoutTls + ConnectionMemory.BytesOfEncryption;

    // The client's hello and certificates may take as much memory as the handshake itself.
    private const int MaxBytesWithTls = BytesWithTls + (2 * ConnectionMemory.BytesOfHandshake);

    // The provisional connections that fit a sixteenth of the memory, even with TLS.
    private readonly long _sharedConnections = memoryLimit / SharedDivisor / BytesWithTls;
    private readonly Lock _lock = new();
    private readonly Dictionary<IPAddress, int> _counts = [];
    private readonly Dictionary<IPAddress, LinkedList<Admission>> _provisional = [];
    private int _admitted;
    private int _provisionalCount;

    // Displaced connections that have not ended yet. They still take memory, so their number is limited.
    private int _leaving;

    /// <summary>Whether a client from a new address would be admitted to a full broker.</summary>
    /// <param name="lacksOnlyMemory">True if the number of connections is below its limit.</param>
    public bool CanAdmitNewAddress(bool lacksOnlyMemory)
    {
        lock (_lock)
        {
            return (lacksOnlyMemory && HasSharedMemory(newcomerHas: 0)) || FindDisplaceable(newcomerHas: 0) is not null;
        }
    }

    /// <summary>Whether the use of a limited resource reaches into its last sixteenth.</summary>
    public static bool IsNearlyFull(long used, long limit) => used > limit - (limit / SharedDivisor);

    /// <summary>Adds a connection for which the broker has room. Dispose the result when the connection has ended.</summary>
    public Admission Admit(ConnectionContext connection, bool isEncrypted, bool isProvisional)
    {
        var admission = new Admission(this, connection, isEncrypted);
        lock (_lock)
        {
            Add(admission, isProvisional);
        }

        return admission;
    }

    /// <summary>
    /// Adds a provisional connection of a small address although the memory is full. Connections can grow after their admission, and then they fill the last sixteenth without being provisional.
    /// </summary>
    /// <returns>Null if provisional connections have their sixteenth already, or the address is not small.</returns>
    public Admission? TryAdmitBeyondMemory(ConnectionContext connection, bool isEncrypted)
    {
        var admission = new Admission(this, connection, isEncrypted);
        lock (_lock)
        {
            if (!HasSharedMemory(_counts.GetValueOrDefault(admission.Network)))
            {
                return null;
            }

            Add(admission, isProvisional: true);
            return admission;
        }
    }

    /// <summary>
    /// Adds a connection to a full broker, in place of a provisional one. If the memory is a quarter above its limit, a newcomer with TLS displaces as many bytes as it may take.
    /// The caller closes the displaced connections.
    /// </summary>
    /// <param name="usedBytes">The memory that all connections take now.</param>
    /// <returns>Null if no provisional connection belongs to a much larger address.</returns>
    public (Admission Admitted, List<Admission> Displaced)? TryDisplace(ConnectionContext connection, bool isEncrypted, long usedBytes)
    {
        var admission = new Admission(this, connection, isEncrypted);
        var neededBytes = isEncrypted && usedBytes - memoryLimit > memoryLimit / 4 ? MaxBytesWithTls : 0;
        lock (_lock)
        {
            if (_leaving > _admitted / SharedDivisor || FindDisplaceable(_counts.GetValueOrDefault(admission.Network)) is not { } first)
            {
                return null;
            }

            var displaced = new List<Admission>();
            for (var next = first; next is not null; next = neededBytes > 0 ? FindDisplaceable(newcomerHas: 0) : null)
            {
                displaced.Add(next);
                Displace(next);
                neededBytes -= next.MinBytes;
            }

            Add(admission, isProvisional: true);
            return (admission, displaced);
        }
    }

    private void Displace(Admission admission)
    {
        Remove(admission);
        admission.IsLeaving = true;
        _leaving++;
    }

    private bool HasSharedMemory(int newcomerHas) => _provisionalCount < _sharedConnections && newcomerHas < _admitted / SharedDivisor;

    // The loser must have more than twice as many as the newcomer will have. Otherwise two addresses could displace each other for ever.
    private Admission? FindDisplaceable(int newcomerHas) =>
        _provisional.Keys.MaxBy(network => _counts[network]) is { } largest && _counts[largest] > 2 * (newcomerHas + 1) ? _provisional[largest].Last!.Value : null;

    private void Add(Admission admission, bool isProvisional)
    {
        _admitted++;
        _counts[admission.Network] = _counts.GetValueOrDefault(admission.Network) + 1;
        if (isProvisional)
        {
            if (!_provisional.TryGetValue(admission.Network, out var connections))
            {
                _provisional[admission.Network] = connections = [];
            }

            admission.Node = connections.AddLast(admission);
            _provisionalCount++;
        }
    }

    private void Remove(Admission admission)
    {
        _admitted--;
        if (--_counts[admission.Network] == 0)
        {
            _counts.Remove(admission.Network);
        }

        if (admission.Node is { List: { } connections } node)
        {
            connections.Remove(node);
            _provisionalCount--;
            if (connections.Count == 0)
            {
                _provisional.Remove(admission.Network);
            }
        }
    }

    private void End(Admission admission)
    {
        lock (_lock)
        {
            if (admission.IsLeaving)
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
    internal sealed class Admission(ConnectionShares shares, ConnectionContext connection, bool isEncrypted) : IDisposable
    {
        // Never disposed, because another thread may close the connection while it ends. It has no timer.
        private readonly CancellationTokenSource _closed = new();

        public IPEndPoint Remote { get; } = ClientListeners.RemoteOf(connection);

        public IPAddress Network => field ??= FailedLogins.NetworkOf(Remote.Address);

        /// <summary>The least memory that the connection counts for.</summary>
        public int MinBytes => isEncrypted ? BytesWithTls : BytesWithoutTls;

        /// <summary>Cancelled by <see cref="Close"/>.</summary>
        public CancellationToken Closed => _closed.Token;

        /// <summary>The entry among the provisional connections of its address. Null for any other connection.</summary>
        public LinkedListNode<Admission>? Node { get; set; }

        /// <summary>True once the connection is displaced.</summary>
        public bool IsLeaving { get; set; }

        /// <summary>Closes a displaced connection.</summary>
        public void Close()
        {
            connection.Abort(new ConnectionAbortedException("A client of another address needs the room."));
            _ = _closed.CancelAsync();
        }

        public void Dispose() => shares.End(this);
    }
}
