namespace FlyMQ.Schemas.Values;

/// <summary>Takes bytes and varints from the front of a value of Avro.</summary>
public ref struct ValueReader(ReadOnlySpan<byte> bytes, ValueWork work)
{
    private readonly ReadOnlySpan<byte> _bytes = bytes;

    public int Position { get; private set; }

    public readonly int Left => _bytes.Length - Position;

    public ReadOnlySpan<byte> Take(long length)
    {
        if (length < 0 || length > Left)
        {
            throw work.Refusal(length < 0 ? "a length is negative" : "the bytes end too early");
        }

        Position += (int)length;
        return _bytes.Slice(Position - (int)length, (int)length);
    }

    public ulong Varint()
    {
        var value = 0UL;
        for (var shift = 0; shift < 64; shift += 7)
        {
            var next = Take(1)[0];
            value |= (ulong)(next & 0x7F) << shift;
            if (next < 0x80 && (shift < 63 || next <= 1))
            {
                return value;
            }
        }

        throw work.Refusal("a number has more than 64 bits");
    }

    public long ZigZag() => Varint() is var bits ? (long)(bits >> 1) ^ -(long)(bits & 1) : 0;
}
