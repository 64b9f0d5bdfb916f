using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using FlyMQ.Records;

namespace FlyMQ.Broker.ClientMetrics;

/// <summary>The union of the subscriptions that match one client.</summary>
/// <param name="Prefixes">Prefixes of metrics' names, in order; <see cref="All"/> alone for all metrics; empty for none.</param>
/// <param name="IntervalMs">How often it should push, or ask again.</param>
internal sealed record WantedMetrics(IReadOnlyList<string> Prefixes, int IntervalMs)
{
    public const string All = "*";

    /// <summary>How often a client asks that no subscription is for.</summary>
    public const int DefaultIntervalMs = 300_000;

    // Thousands of clients share one instance, and their ids differ only by what is mixed in.
    private readonly int _checksum = (int)Crc32C.Compute(Encoding.UTF8.GetBytes(string.Create(CultureInfo.InvariantCulture, $"[{string.Join(", ", Prefixes)}]{IntervalMs}")));

    /// <summary>No metrics, for a client that matches no subscription.</summary>
    public static WantedMetrics None { get; } = new([], DefaultIntervalMs);

    /// <summary>Tells whether the prefixes have changed. Its seed is random, so nobody can choose two lists with the same hash.</summary>
    public int PrefixesHash { get; } = Prefixes.Aggregate(0, HashCode.Combine);

    /// <summary>
    /// The subscription id that a push names: CRC-32C of the prefixes and the interval, mixed with the client's instance id, as in Kafka. It is the same on every node and after
    /// a restart, so a client need not ask again.
    /// </summary>
    public int SubscriptionIdOf(Guid clientInstanceId)
    {
        Span<byte> id = stackalloc byte[16];
        clientInstanceId.TryWriteBytes(id, bigEndian: true, out _);
        var folded = BinaryPrimitives.ReadInt64BigEndian(id) ^ BinaryPrimitives.ReadInt64BigEndian(id[8..]);
        return _checksum ^ (int)(folded >> 32) ^ (int)folded;
    }
}
