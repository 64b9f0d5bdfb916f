using System.Net;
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

    /// <summary>A partition is small with fewer than so many times its sure producers. A quarter of the room is kept for small ones.</summary>
    private const int SmallFactor = 10;

    /// <summary>A free place of a partition counts as so many of the node. A partition has less room, and an address's share is for all partitions together.</summary>
    private const int PlaceOfPartition = 8;

    private readonly Lock _gate = new();
    private readonly Dictionary<IPAddress, int> _charged = [];
    private int _used;
    private int _partitions;

    /// <summary>The partitions that have had more than a few batches, and producers.</summary>
    internal int Partitions => Volatile.Read(ref _partitions);

    /// <summary>The producers that the partitions remember together, besides those that each has for sure.</summary>
    internal int Used => Volatile.Read(ref _used);

    internal void Use(int more) => Interlocked.Add(ref _used, more);

    internal void AddPartitions(int more) => Interlocked.Add(ref _partitions, more);

    /// <summary>Partitions that ask at the same moment may pass the share by one producer each.</summary>
    /// <param name="producers">The producers that the partition remembers.</param>
    internal bool HasRoomFor(IPAddress network, int producers, ProducerOptions options)
    {
        var ofNode = (producers < SmallFactor * options.SureProducers ? 2L * options.MaxProducersOfNode : 3L * options.MaxProducersOfNode / 2) - Used;
        var ofPartition = PlaceOfPartition * ((2L * options.MaxProducers) - producers);
        lock (_gate)
        {
            return (long)_charged.GetValueOrDefault(network) * Part < Math.Min(ofNode, ofPartition);
        }
    }

    internal void Charge(IPAddress network, int more)
    {
        lock (_gate)
        {
            _charged.AddTo(network, more);
        }
    }
}
