using System.Net;
using System.Runtime.InteropServices;
using FlyMQ.Protocol;

namespace FlyMQ.Partitions;

/// <summary>
/// The room for idempotent producers in all partitions of a node. A producer that is new to a crowded partition is charged to its client's address. So a client that invents
/// producer ids is refused, and others are not. Any thread may call it.
/// </summary>
public sealed class ProducerRoom
{
    /// <summary>An address may hold this part of the room that is still free. So every further address gets nearly as much as the one before.</summary>
    private const int Part = 16;

    private readonly Lock _gate = new();
    private readonly Dictionary<IPAddress, int> _charged = [];
    private int _used;

    /// <summary>The producers that the partitions remember together, besides those that each has for sure.</summary>
    internal int Used => Volatile.Read(ref _used);

    internal void Use(int more) => Interlocked.Add(ref _used, more);

    /// <summary>Partitions that ask at the same moment may pass the share by one producer each.</summary>
    internal bool HasRoomFor(IPAddress network, ProducerOptions options)
    {
        lock (_gate)
        {
            return (long)_charged.GetValueOrDefault(network) * Part < (2L * options.MaxProducersOfNode) - Used;
        }
    }

    internal void Charge(IPAddress network, int more)
    {
        lock (_gate)
        {
            if ((CollectionsMarshal.GetValueRefOrAddDefault(_charged, network, out _) += more) == 0)
            {
                _charged.Remove(network);
                _charged.ShrinkIfSparse();
            }
        }
    }
}
