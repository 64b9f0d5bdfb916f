using System.Buffers.Binary;
using System.Runtime.InteropServices;

namespace FlyMQ.Schemas.Values;

/// <summary>The bytes of a value that is being encoded.</summary>
internal sealed class ValueWriter(ValueWork work)
{
    private const int MaxVarintBytes = 10;

    private readonly List<byte> _bytes = [];

    public int Length => _bytes.Count;

    public byte[] ToArray() => [.. _bytes];

    public void Add(ReadOnlySpan<byte> bytes) => Insert(Length, bytes);

    public void Varint(ulong value) => InsertVarint(Length, value);

    public void ZigZag(long value) => Varint((ulong)((value << 1) ^ (value >> 63)));

    /// <summary>Writes the lowest bytes of a number, the least first.</summary>
    public void Fixed(ulong bits, int size)
    {
        Span<byte> bytes = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, bits);
        Add(bytes[..size]);
    }

    /// <summary>Puts the length of all from a position on in front of it.</summary>
    public void PrefixLength(int start) => InsertVarint(start, (ulong)(Length - start));

    /// <summary>Whether all from a position on is zero.</summary>
    public bool IsZeroFrom(int start) => !CollectionsMarshal.AsSpan(_bytes)[start..].ContainsAnyExcept((byte)0);

    public void CutAt(int length) => CollectionsMarshal.SetCount(_bytes, length);

    private void InsertVarint(int at, ulong value)
    {
        Span<byte> bytes = stackalloc byte[MaxVarintBytes];
        var length = 0;
        for (; value >= 0x80; value >>= 7)
        {
            bytes[length++] = (byte)(value | 0x80);
        }

        bytes[length++] = (byte)value;
        Insert(at, bytes[..length]);
    }

    private void Insert(int at, ReadOnlySpan<byte> bytes)
    {
        if ((long)Length + bytes.Length > ValueWork.MaxBytes)
        {
            throw work.Refusal($"it has more than {ValueWork.MaxBytes} bytes when it is encoded");
        }

        work.Spend((Length - at + bytes.Length) / ValueWork.BytesOfStep);
        _bytes.InsertRange(at, bytes);
    }
}
