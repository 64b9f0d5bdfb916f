using FlyMQ.Base.ProtobufWire;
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
        var reader = ReaderOf(bytes, work);
        while (reader.Next())
        {
            var (index, wire) = (message.IndexOf(reader.Field), reader.Type);
            var field = index < 0 ? null : message.Fields[index];
            if (field is not null && !field.Accepts(wire))
            {
                throw work.Refusal(
                    $"the field {SchemaException.Quote(field.Name)} has the wire type {(int)wire}; accepted: {(int)field.Wire}"
                );
            }

            var (start, length) = (field is null ? reader.FieldRange : reader.ValueRange).GetOffsetAndLength(
                bytes.Length
            );
            work.Fields.Add(
                work.Fields.Count == ValueWork.MaxParts
                    ? throw work.Refusal($"it has more than {ValueWork.MaxParts} fields")
                : field is null ? new(Unknown, start, length, IsPacked: false)
                : new(index, start, length, wire != field.Wire)
            );
        }

        RequireWhole(reader, work);
    }

    public static ProtobufReader ReaderOf(ReadOnlySpan<byte> bytes, ValueWork work) =>
        new(bytes, work) { IsStrict = true };

    /// <exception cref="ValueException">The reader has met malformed bytes.</exception>
    public static void RequireWhole(in ProtobufReader reader, ValueWork work)
    {
        if (reader.IsMalformed)
        {
            throw work.Refusal(
                reader.Fault switch
                {
                    WireFault.LongNumber => "a number has more than 64 bits",
                    WireFault.NegativeLength => "a length is negative",
                    WireFault.Tag => $"{reader.Number} is no tag of a field",
                    WireFault.EndOfNoGroup => $"the group {reader.Field} ends, and has not begun",
                    _ => "the bytes end too early",
                }
            );
        }
    }

    public int CompareTo(FoundField other) =>
        Index != other.Index ? Index.CompareTo(other.Index) : Start.CompareTo(other.Start);

    public ReadOnlySpan<byte> In(ReadOnlySpan<byte> message) => message.Slice(Start, Length);
}
