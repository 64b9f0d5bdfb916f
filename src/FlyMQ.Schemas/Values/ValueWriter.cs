using FlyMQ.Base.ProtobufWire;

namespace FlyMQ.Schemas.Values;

/// <summary>
/// The bytes of a value that is being encoded, within the limits of its work. Avro writes numbers as Protobuf does.
/// </summary>
internal sealed class ValueWriter(ValueWork work)
{
    private readonly ProtobufWriter _bytes = new();

    public int Length => _bytes.Length;

    public byte[] ToArray() => _bytes.Written.ToArray();

    public void Add(ReadOnlySpan<byte> bytes) => WithRoom(bytes.Length).Raw(bytes);

    public void Varint(ulong value) => WithRoom(ProtobufWriter.SizeOfVarint(value)).Varint(value);

    public void ZigZag(long value) => Varint((ulong)((value << 1) ^ (value >> 63)));

    /// <summary>Writes the lowest bytes of a number, the least first.</summary>
    public void Fixed(ulong bits, int size) => WithRoom(size).LittleEndian(bits, size);

    /// <summary>Puts the length of all from a position on in front of it.</summary>
    public void PrefixLength(int start) =>
        WithRoom(ProtobufWriter.SizeOfVarint((ulong)(Length - start)), moved: Length - start).Close(start);

    /// <summary>Whether all from a position on is zero.</summary>
    public bool IsZeroFrom(int start) => !_bytes.Written.Span[start..].ContainsAnyExcept((byte)0);

    public void CutAt(int length) => _bytes.CutAt(length);

    private ProtobufWriter WithRoom(int added, int moved = 0)
    {
        if ((long)Length + added > ValueWork.MaxBytes)
        {
            throw work.Refusal($"it has more than {ValueWork.MaxBytes} bytes when it is encoded");
        }

        work.Spend((moved + added) / ValueWork.BytesOfStep);
        return _bytes;
    }
}
