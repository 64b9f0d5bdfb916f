using System.Buffers.Binary;
using System.Text;

namespace FlyMQ.Compatibility.Wire;

/// <summary>Kafka's primitive types of the old, inflexible versions, read by hand.</summary>
internal sealed class FrameReader(byte[] frame)
{
    private int _at;

    public short Int16() => BinaryPrimitives.ReadInt16BigEndian(Take(2));

    public int Int32() => BinaryPrimitives.ReadInt32BigEndian(Take(4));

    public long Int64() => BinaryPrimitives.ReadInt64BigEndian(Take(8));

    public byte[] Bytes() => Take(Int32()).ToArray();

    public string String() => Encoding.UTF8.GetString(Take(Int16()));

    public FrameReader Skip(int bytes)
    {
        _at += bytes;
        return this;
    }

    public FrameReader SkipString() => Skip(Int16());

    private ReadOnlySpan<byte> Take(int count)
    {
        _at += count;
        return frame.AsSpan(_at - count, count);
    }
}
