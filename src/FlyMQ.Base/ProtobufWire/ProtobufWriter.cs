using System.Buffers.Binary;
using System.Numerics;
using System.Text;

namespace FlyMQ.Base.ProtobufWire;

/// <summary>Writes a Protobuf message field by field, with each varint in its shortest form. One thread uses it.</summary>
/// <param name="capacity">The bytes that it has room for before it grows.</param>
public sealed class ProtobufWriter(int capacity = 32)
{
    private byte[] _bytes = new byte[capacity];

    public int Length { get; private set; }

    /// <summary>Valid until the next write.</summary>
    public ReadOnlyMemory<byte> Written => _bytes.AsMemory(0, Length);

    public static int SizeOfVarint(ulong value) => (BitOperations.Log2(value) / 7) + 1;

    public static ulong TagOf(int field, WireType type) => ((ulong)field << 3) | (uint)type;

    /// <summary>A bool, an enum or a whole number. Writes nothing for null.</summary>
    public void Number(int field, long? value)
    {
        if (value is { } bits)
        {
            Field(field, WireType.Varint, (ulong)bits, []);
        }
    }

    public void Fixed(int field, ulong value) => Field(field, WireType.Fixed64, value, []);

    public void Fixed(int field, double value) => Fixed(field, BitConverter.DoubleToUInt64Bits(value));

    /// <summary>Writes nothing for null.</summary>
    public void Text(int field, string? text)
    {
        if (text is not null)
        {
            Encoding.UTF8.GetBytes(text, Reserve(field, Encoding.UTF8.GetByteCount(text)));
        }
    }

    public void Bytes(int field, ReadOnlySpan<byte> bytes) => bytes.CopyTo(Reserve(field, bytes.Length));

    /// <summary>Writes a field of bytes, and returns them for the caller to fill.</summary>
    public Span<byte> Reserve(int field, int length)
    {
        Varint(TagOf(field, WireType.Length));
        Varint((ulong)length);
        return Insert(Length, length);
    }

    /// <summary>Writes a field of any type.</summary>
    /// <param name="bits">The value of a number.</param>
    /// <param name="bytes">The content of a group, or of a field with a length.</param>
    public void Field(int field, WireType type, ulong bits, ReadOnlySpan<byte> bytes)
    {
        Varint(TagOf(field, type));
        switch (type)
        {
            case WireType.Varint:
                Varint(bits);
                break;
            case WireType.Length:
                Varint((ulong)bytes.Length);
                Raw(bytes);
                break;
            case WireType.StartGroup:
                Raw(bytes);
                Varint(TagOf(field, WireType.EndGroup));
                break;
            default:
                LittleEndian(bits, type == WireType.Fixed64 ? sizeof(ulong) : sizeof(uint));
                break;
        }
    }

    /// <summary>Writes an inner message for each value.</summary>
    public void Messages<T>(int field, IEnumerable<T> values, Action<ProtobufWriter, T> write)
    {
        foreach (var value in values)
        {
            var start = Open(field);
            write(this, value);
            Close(start);
        }
    }

    /// <summary>Begins an inner message, or packed numbers.</summary>
    /// <returns>The position for <see cref="Close"/>.</returns>
    public int Open(int field)
    {
        Varint(TagOf(field, WireType.Length));
        return Length;
    }

    /// <summary>Inserts the length of all bytes from a position on in front of them. Close the innermost first.</summary>
    public void Close(int start) => InsertVarint(start, (ulong)(Length - start));

    /// <summary>Bytes that are encoded already.</summary>
    public void Raw(ReadOnlySpan<byte> bytes) => bytes.CopyTo(Insert(Length, bytes.Length));

    /// <summary>A number without a tag.</summary>
    public void Varint(ulong value) => InsertVarint(Length, value);

    /// <summary>The lowest bytes of a number, without a tag.</summary>
    public void LittleEndian(ulong bits, int size = sizeof(ulong))
    {
        Span<byte> bytes = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, bits);
        Raw(bytes[..size]);
    }

    /// <summary>Drops what was written from a position on.</summary>
    public void CutAt(int length) => Length = length;

    private void InsertVarint(int at, ulong value)
    {
        var bytes = Insert(at, SizeOfVarint(value));
        for (var i = 0; i < bytes.Length; i++, value >>= 7)
        {
            bytes[i] = (byte)(value >= 0x80 ? value | 0x80 : value);
        }
    }

    private Span<byte> Insert(int at, int count)
    {
        if (_bytes.Length - Length < count)
        {
            Array.Resize(ref _bytes, Math.Max(2 * _bytes.Length, Length + count));
        }

        _bytes.AsSpan(at..Length).CopyTo(_bytes.AsSpan(at + count));
        Length += count;
        return _bytes.AsSpan(at, count);
    }
}
