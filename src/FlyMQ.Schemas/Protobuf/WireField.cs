using System.Text;
using FlyMQ.Base.ProtobufWire;

namespace FlyMQ.Schemas.Protobuf;

/// <summary>One field of an encoded descriptor, which outlives its reader.</summary>
/// <param name="Bits">The value of a number.</param>
/// <param name="Bytes">The content of a group, or of a field with a length.</param>
internal readonly record struct WireField(int Number, WireType Type, ulong Bits, ReadOnlyMemory<byte> Bytes)
{
    public string Text => Encoding.UTF8.GetString(Bytes.Span);

    public int Int32 => unchecked((int)Bits);

    public static WireType TypeOf(ProtoKind kind) =>
        kind switch
        {
            ProtoKind.Double or ProtoKind.Fixed64 or ProtoKind.SFixed64 => WireType.Fixed64,
            ProtoKind.Float or ProtoKind.Fixed32 or ProtoKind.SFixed32 => WireType.Fixed32,
            ProtoKind.String or ProtoKind.Bytes or ProtoKind.Message => WireType.Length,
            ProtoKind.Group => WireType.StartGroup,
            _ => WireType.Varint,
        };

    /// <exception cref="SchemaException">The bytes are damaged.</exception>
    public static IEnumerable<WireField> AllOf(ReadOnlyMemory<byte> message, Budget budget)
    {
        while (!message.IsEmpty)
        {
            var reader = new ProtobufReader(message.Span, budget);
            var field = reader.Next()
                ? new WireField(
                    reader.Field,
                    reader.Type,
                    reader.Number,
                    reader.Bytes.IsEmpty ? default : message[reader.ValueRange]
                )
                : throw Damaged();
            message = message[reader.FieldRange.End..];
            yield return field;
        }
    }

    /// <summary>The values of a field that may be packed.</summary>
    /// <exception cref="SchemaException">The bytes are damaged.</exception>
    public IEnumerable<WireField> Unpacked(WireType type, Budget budget)
    {
        if (Type != WireType.Length || type is WireType.Length or WireType.StartGroup)
        {
            yield return this;
            yield break;
        }

        for (var rest = Bytes; !rest.IsEmpty; )
        {
            budget.Spend(2);
            var reader = new ProtobufReader(rest.Span);
            var bits = reader.NextPacked(type) ? reader.Number : throw Damaged();
            rest = rest[reader.FieldRange.End..];
            yield return new WireField(Number, type, bits, default);
        }
    }

    public void WriteTo(ProtobufWriter writer) => writer.Field(Number, Type, Bits, Bytes.Span);

    private static SchemaException Damaged() =>
        new("The schema is neither a text of Protobuf nor a whole FileDescriptorProto in base64.");
}
