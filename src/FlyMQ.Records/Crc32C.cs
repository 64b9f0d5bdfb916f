using System.Buffers;
using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics.X86;

namespace FlyMQ.Records;

/// <summary>CRC-32C (Castagnoli), the checksum of record batches and of everything FlyMQ itself writes to disk.</summary>
/// <remarks>
/// The processor can begin a CRC instruction in each cycle, but its result takes three. So three lanes of the data are summed side by side, and then joined.
/// </remarks>
public static class Crc32C
{
    private const int LaneBytes = 1024, LaneWords = LaneBytes / sizeof(ulong), ByteValues = 256;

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

    /// <summary>Adds the first three lanes of the data to a sum, on any processor.</summary>
    internal static uint AppendLanes(uint first, ReadOnlySpan<byte> data)
    {
        var lanes = LanesOf(data);
        var (second, third) = (0u, 0u);
        for (var i = 0; i < LaneWords; i++)
        {
            first = BitOperations.Crc32C(first, lanes[i]);
            second = BitOperations.Crc32C(second, lanes[LaneWords + i]);
            third = BitOperations.Crc32C(third, lanes[(2 * LaneWords) + i]);
        }

        return Join(first, second, third);
    }

    // In the native binary, BitOperations.Crc32C asks for each word whether the processor has the instruction. That takes longer than the instruction (docs/decisions/0031).
    private static uint AppendLanesWithSse42(ulong first, ReadOnlySpan<byte> data)
    {
        var lanes = LanesOf(data);
        var (second, third) = (0ul, 0ul);
        for (var i = 0; i < LaneWords; i++)
        {
            first = Sse42.X64.Crc32(first, lanes[i]);
            second = Sse42.X64.Crc32(second, lanes[LaneWords + i]);
            third = Sse42.X64.Crc32(third, lanes[(2 * LaneWords) + i]);
        }

        return Join((uint)first, (uint)second, (uint)third);
    }

    public static uint Append(uint sum, ReadOnlySpan<byte> data)
    {
        for (; data.Length >= 3 * LaneBytes; data = data[(3 * LaneBytes)..])
        {
            sum = Sse42.X64.IsSupported ? AppendLanesWithSse42(sum, data) : AppendLanes(sum, data);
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

    // FlyMQ runs only on little-endian processors.
    private static ReadOnlySpan<ulong> LanesOf(ReadOnlySpan<byte> data) => MemoryMarshal.Cast<byte, ulong>(data)[..(3 * LaneWords)];

    // A CRC is linear: the sum of two parts is that of the first, carried over the length of the second, XOR that of the second.
    private static uint Join(uint first, uint second, uint third) => OverLane(OverLane(first) ^ second) ^ third;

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
