using System.Buffers;
using System.Buffers.Binary;
using System.Text;

namespace FlyMQ.Schemas.Protobuf;

public enum WireType
{
    Varint = 0,
    Fixed64 = 1,
    Length = 2,
    StartGroup = 3,
    EndGroup = 4,
    Fixed32 = 5,
}

/// <summary>One field of an encoded message.</summary>
/// <param name="Bits">The value of a number.</param>
/// <param name="Bytes">The content of a group, or of a field with a length.</param>
internal readonly record struct WireField(int Number, WireType Type, ulong Bits, ReadOnlyMemory<byte> Bytes)
{
    public string Text => Encoding.UTF8.GetString(Bytes.Span);

    public int Int32 => unchecked((int)Bits);
}

/// <summary>Reads Protobuf's binary encoding. Damaged bytes give a <see cref="SchemaException"/>.</summary>
internal static class WireReader
{
    public static WireType TypeOf(ProtoKind kind) =>
        kind switch
        {
            ProtoKind.Double or ProtoKind.Fixed64 or ProtoKind.SFixed64 => WireType.Fixed64,
            ProtoKind.Float or ProtoKind.Fixed32 or ProtoKind.SFixed32 => WireType.Fixed32,
            ProtoKind.String or ProtoKind.Bytes or ProtoKind.Message => WireType.Length,
            ProtoKind.Group => WireType.StartGroup,
            _ => WireType.Varint,
        };

    public static IEnumerable<WireField> FieldsOf(ReadOnlyMemory<byte> message, Budget budget)
    {
        while (!message.IsEmpty)
        {
            yield return Field(ref message, depth: 0, budget) is { Type: not WireType.EndGroup } field
                ? field
                : throw Damaged();
        }
    }

    /// <summary>The values of a field that may be packed.</summary>
    public static IEnumerable<WireField> Unpacked(WireField field, WireType type, Budget budget)
    {
        if (field.Type != WireType.Length || type is WireType.Length or WireType.StartGroup)
        {
            yield return field;
            yield break;
        }

        for (var rest = field.Bytes; !rest.IsEmpty; )
        {
            budget.Spend(2);
            yield return new WireField(field.Number, type, Bits(ref rest, type), default);
        }
    }

    private static WireField Field(ref ReadOnlyMemory<byte> rest, int depth, Budget budget)
    {
        budget.Spend(2);
        var tag = Varint(ref rest);
        var (number, type) = (
            tag >> 3 is >= 1 and <= ProtoField.MaxNumber ? (int)(tag >> 3) : throw Damaged(),
            (WireType)(tag & 7)
        );
        return type switch
        {
            WireType.Length => new(number, type, 0, Take(ref rest, length: null)),
            WireType.StartGroup => new(number, type, 0, Group(ref rest, number, depth + 1, budget)),
            WireType.EndGroup => new(number, type, 0, default),
            _ => new(number, type, Bits(ref rest, type), default),
        };
    }

    private static ReadOnlyMemory<byte> Group(ref ReadOnlyMemory<byte> rest, int number, int depth, Budget budget)
    {
        SchemaLimits.RequireDepth(depth);
        for (var start = rest; ; )
        {
            var content = start[..^rest.Length];
            if (Field(ref rest, depth, budget) is { Type: WireType.EndGroup } end)
            {
                return end.Number == number ? content : throw Damaged();
            }
        }
    }

    private static ulong Bits(ref ReadOnlyMemory<byte> rest, WireType type) =>
        type switch
        {
            WireType.Varint => Varint(ref rest),
            WireType.Fixed64 => BinaryPrimitives.ReadUInt64LittleEndian(Take(ref rest, sizeof(ulong)).Span),
            WireType.Fixed32 => BinaryPrimitives.ReadUInt32LittleEndian(Take(ref rest, sizeof(uint)).Span),
            _ => throw Damaged(),
        };

    private static ulong Varint(ref ReadOnlyMemory<byte> rest)
    {
        var value = 0UL;
        for (var shift = 0; shift < 64; shift += 7)
        {
            var next = Take(ref rest, 1).Span[0];
            value |= (ulong)(next & 0x7F) << shift;
            if (next < 0x80)
            {
                return value;
            }
        }

        throw Damaged();
    }

    /// <param name="length">Null if it stands in front.</param>
    private static ReadOnlyMemory<byte> Take(ref ReadOnlyMemory<byte> rest, ulong? length)
    {
        var wanted = length ?? Varint(ref rest);
        var taken = wanted <= (ulong)rest.Length ? rest[..(int)wanted] : throw Damaged();
        rest = rest[taken.Length..];
        return taken;
    }

    private static SchemaException Damaged() =>
        new("The schema is neither a text of Protobuf nor a whole FileDescriptorProto in base64.");
}

/// <summary>Writes one message in Protobuf's binary encoding.</summary>
internal sealed class WireWriter
{
    private readonly ArrayBufferWriter<byte> _bytes = new(32);

    public ReadOnlyMemory<byte> Written => _bytes.WrittenMemory;

    public void Add(WireField field)
    {
        Varint(((ulong)field.Number << 3) | (uint)field.Type);
        switch (field.Type)
        {
            case WireType.Varint:
                Varint(field.Bits);
                break;
            case WireType.Length:
                Varint((ulong)field.Bytes.Length);
                _bytes.Write(field.Bytes.Span);
                break;
            case WireType.StartGroup:
                _bytes.Write(field.Bytes.Span);
                Varint(((ulong)field.Number << 3) | (uint)WireType.EndGroup);
                break;
            default:
                BinaryPrimitives.WriteUInt64LittleEndian(_bytes.GetSpan(sizeof(ulong)), field.Bits);
                _bytes.Advance(field.Type == WireType.Fixed64 ? sizeof(ulong) : sizeof(uint));
                break;
        }
    }

    public void Raw(ReadOnlyMemory<byte> fields) => _bytes.Write(fields.Span);

    /// <summary>Writes nothing for null.</summary>
    public void Number(int number, long? value)
    {
        if (value is { } bits)
        {
            Add(new WireField(number, WireType.Varint, unchecked((ulong)bits), default));
        }
    }

    /// <summary>Writes nothing for null.</summary>
    public void Text(int number, string? value)
    {
        if (value is not null)
        {
            Bytes(number, Encoding.UTF8.GetBytes(value));
        }
    }

    public void Bytes(int number, ReadOnlyMemory<byte> value) => Add(new WireField(number, WireType.Length, 0, value));

    public void Messages<T>(int number, IEnumerable<T> values, Action<WireWriter, T> write)
    {
        foreach (var value in values)
        {
            var inner = new WireWriter();
            write(inner, value);
            Bytes(number, inner.Written);
        }
    }

    private void Varint(ulong value)
    {
        for (; value >= 0x80; value >>= 7)
        {
            _bytes.Write([unchecked((byte)(value | 0x80))]);
        }

        _bytes.Write([(byte)value]);
    }
}
