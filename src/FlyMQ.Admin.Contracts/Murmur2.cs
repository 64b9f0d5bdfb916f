using System.Buffers.Binary;

namespace FlyMQ.Admin.Contracts;

/// <summary>The hash by which Kafka's Java client chooses the partition of a key: 32-bit MurmurHash2.</summary>
internal static class Murmur2
{
    private const uint Seed = 0x9747b28c,
        Multiplier = 0x5bd1e995;

    public static int PartitionOf(ReadOnlySpan<byte> key, int partitions)
    {
        var hash = Seed ^ (uint)key.Length;
        for (; key.Length >= sizeof(uint); key = key[sizeof(uint)..])
        {
            var word = BinaryPrimitives.ReadUInt32LittleEndian(key) * Multiplier;
            hash = (hash * Multiplier) ^ ((word ^ (word >> 24)) * Multiplier);
        }

        for (var i = 0; i < key.Length; i++)
        {
            hash ^= (uint)key[i] << (8 * i);
        }

        hash *= key.IsEmpty ? 1 : Multiplier;
        hash = (hash ^ (hash >> 13)) * Multiplier;
        return (int)((hash ^ (hash >> 15)) & int.MaxValue) % partitions;
    }
}
