using System.Buffers;
using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.InteropServices;

namespace FlyMQ.Records;

/// <summary>CRC-32C (Castagnoli), the checksum of record batches and of everything FlyMQ itself writes to disk.</summary>
/// <remarks>
/// The processor can begin a CRC instruction in each cycle, but its result takes three. So three lanes of the data are summed side by side, and then joined.
/// </remarks>
public static class Crc32C
{
    private const int LaneBytes = 1024, ByteValues = 256;

    /// <summary>The table that carries a sum over one lane of zeros. It has an entry for each value of each byte of the sum.</summary>
    private static readonly uint[] AfterLane = TableOfLane();

    public static uint Compute(ReadOnlySpan<byte> data) => ~Append(uint.MaxValue, data);

    public static uint Compute(in ReadOnlySequence<byte> data)
    {
        var sum = uint.MaxValue;
        foreach (var segment in data)
        {
            sum = Append(sum, segment.Span);
        }

        return ~sum;
    }

    private static uint Append(uint sum, ReadOnlySpan<byte> data)
    {
        for (; data.Length >= 3 * LaneBytes; data = data[(3 * LaneBytes)..])
        {
            sum = AppendLanes(sum, data);
        }

        for (; data.Length >= sizeof(ulong); data = data[sizeof(ulong)..])
        {
            sum = BitOperations.Crc32C(sum, BinaryPrimitives.ReadUInt64LittleEndian(data));
        }

        foreach (var value in data)
        {
            sum = BitOperations.Crc32C(sum, value);
        }

        return sum;
    }

    private static uint AppendLanes(uint first, ReadOnlySpan<byte> data)
    {
        const int words = LaneBytes / sizeof(ulong);
        // FlyMQ runs only on little-endian processors.
        var lanes = MemoryMarshal.Cast<byte, ulong>(data)[..(3 * words)];
        var (second, third) = (0u, 0u);
        for (var i = 0; i < words; i++)
        {
            first = BitOperations.Crc32C(first, lanes[i]);
            second = BitOperations.Crc32C(second, lanes[words + i]);
            third = BitOperations.Crc32C(third, lanes[(2 * words) + i]);
        }

        // A CRC is linear: the sum of two parts is that of the first, carried over the length of the second, XOR that of the second.
        return OverLane(OverLane(first) ^ second) ^ third;
    }

    private static uint OverLane(uint sum) =>
        AfterLane[(byte)sum] ^ AfterLane[ByteValues + (byte)(sum >> 8)] ^ AfterLane[(2 * ByteValues) + (byte)(sum >> 16)] ^ AfterLane[(3 * ByteValues) + (sum >> 24)];

    private static uint[] TableOfLane()
    {
        var table = new uint[sizeof(uint) * ByteValues];
        ReadOnlySpan<byte> zeros = new byte[LaneBytes];
        for (var i = 0; i < table.Length; i++)
        {
            table[i] = Append((uint)(i % ByteValues) << (8 * (i / ByteValues)), zeros);
        }

        return table;
    }
}
