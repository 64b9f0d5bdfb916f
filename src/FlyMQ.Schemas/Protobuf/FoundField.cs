using FlyMQ.Schemas.Values;

namespace FlyMQ.Schemas.Protobuf;

/// <summary>One field in the bytes of a message. They are ordered by field, and then by their place in the bytes.</summary>
/// <param name="Index">The place in <see cref="MessageShape.Fields"/>, or <see cref="Unknown"/>.</param>
/// <param name="Start">Where its value begins. For an unknown field, where its tag does.</param>
/// <param name="IsPacked">Its bytes are any number of values.</param>
public readonly record struct FoundField(int Index, int Start, int Length, bool IsPacked) : IComparable<FoundField>
{
    public const int Unknown = int.MaxValue;

    /// <summary>Adds the fields of a message to <see cref="ValueWork.Fields"/>, in the order of its bytes.</summary>
    public static void AddAll(MessageShape message, ReadOnlySpan<byte> bytes, ValueWork work)
    {
        for (var reader = new ValueReader(bytes, work); reader.Left > 0; )
        {
            var tagStart = reader.Position;
            var (number, wire) = ReadTag(ref reader, work);
            var (start, length) = Skip(ref reader, number, wire, depth: 0, work);
            var index = message.IndexOf(number);
            var field = index < 0 ? null : message.Fields[index];
            if (field is not null && wire != field.Wire && !(wire == WireType.Length && field.MayBePacked))
            {
                throw work.Refusal(
                    $"the field {SchemaException.Quote(field.Name)} has the wire type {(int)wire}; accepted: {(int)field.Wire}"
                );
            }

            work.Fields.Add(
                work.Fields.Count == ValueWork.MaxParts
                    ? throw work.Refusal($"it has more than {ValueWork.MaxParts} fields")
                : field is null ? new(Unknown, tagStart, reader.Position - tagStart, IsPacked: false)
                : new(index, start, length, wire != field.Wire)
            );
        }
    }

    public int CompareTo(FoundField other) =>
        Index != other.Index ? Index.CompareTo(other.Index) : Start.CompareTo(other.Start);

    public ReadOnlySpan<byte> In(ReadOnlySpan<byte> message) => message.Slice(Start, Length);

    /// <summary>Reads a number's bits.</summary>
    public static ulong ReadBits(ref ValueReader reader, WireType wire) =>
        wire switch
        {
            WireType.Fixed64 => System.Buffers.Binary.BinaryPrimitives.ReadUInt64LittleEndian(reader.Take(8)),
            WireType.Fixed32 => System.Buffers.Binary.BinaryPrimitives.ReadUInt32LittleEndian(reader.Take(4)),
            _ => reader.Varint(),
        };

    private static (int Number, WireType Wire) ReadTag(ref ValueReader reader, ValueWork work)
    {
        work.Spend();
        var tag = reader.Varint();
        return tag >> 3 is >= 1 and <= ProtoField.MaxNumber && (tag & 7) <= (int)WireType.Fixed32
            ? ((int)(tag >> 3), (WireType)(tag & 7))
            : throw work.Refusal($"{tag} is no tag of a field");
    }

    /// <returns>Where the value lies, without its length or the end of its group.</returns>
    private static (int Start, int Length) Skip(
        ref ValueReader reader,
        int number,
        WireType wire,
        int depth,
        ValueWork work
    )
    {
        var start = reader.Position;
        switch (wire)
        {
            case WireType.Length:
                var length = reader.Take((long)reader.Varint()).Length;
                return (reader.Position - length, length);
            case WireType.EndGroup:
                throw work.Refusal($"the group {number} ends, and has not begun");
            case WireType.StartGroup when depth == SchemaLimits.MaxDepth:
                throw work.TooDeep();
            case WireType.StartGroup:
                work.RequireStack();
                while (true)
                {
                    var end = reader.Position;
                    var inner = ReadTag(ref reader, work);
                    if (inner == (number, WireType.EndGroup))
                    {
                        return (start, end - start);
                    }

                    Skip(ref reader, inner.Number, inner.Wire, depth + 1, work);
                }

            default:
                ReadBits(ref reader, wire);
                return (start, reader.Position - start);
        }
    }
}
