using System.Text;
using System.Text.Json;
using FlyMQ.Base.ProtobufWire;
using FlyMQ.Schemas.Values;
using static FlyMQ.Schemas.SchemaException;

namespace FlyMQ.Schemas.Protobuf;

/// <summary>Encodes JSON as <see cref="ProtoDecoder"/> writes it. Fields may also have their names for JSON, and null leaves one out.</summary>
internal sealed class ProtoEncoder(ValueWriter writer, ValueWork work)
{
    public void WriteMessage(MessageShape message, JsonElement value)
    {
        work.SpendOnScalar(value);
        if (message.IsCollection)
        {
            Write(message.Fields[0], value);
        }
        else if (message.IsJsonValue)
        {
            WriteJsonValue(message, value);
        }
        else if (value.ValueKind == JsonValueKind.Object)
        {
            WriteFields(message, value);
        }
        else if (message.IsDuration && Durations.Parse(JsonInput.TextOf(value)) is { } duration)
        {
            WriteUnlessZero(number: 1, duration.Seconds);
            WriteUnlessZero(number: 2, duration.Nanos);
        }
        else if (message.IsWrapper)
        {
            WriteField(message.Fields[0], value, keepsDefault: false);
        }
        else if (message.IsTimestamp && Instants.Parse(JsonInput.TextOf(value), isLocal: false) is { } time)
        {
            var nanos = ((time % Instants.NanosOfSecond) + Instants.NanosOfSecond) % Instants.NanosOfSecond;
            WriteUnlessZero(number: 1, (long)((time - nanos) / Instants.NanosOfSecond));
            WriteUnlessZero(number: 2, (long)nanos);
        }
        else
        {
            var wanted =
                message.IsTimestamp ? "time such as \"1970-01-01T00:00:00Z\""
                : message.IsDuration ? "duration such as \"1.5s\""
                : $"message {Quote(message.Name)}";
            throw work.Refusal($"{JsonInput.Describe(value)} is no {wanted}");
        }
    }

    private static ulong? BitsOf(FieldShape field, JsonElement value) =>
        field.Kind switch
        {
            ProtoKind.Double => JsonInput.RealOf<double>(value) is { } d ? BitConverter.DoubleToUInt64Bits(d) : null,
            ProtoKind.Float => JsonInput.RealOf<float>(value) is { } f ? BitConverter.SingleToUInt32Bits(f) : null,
            ProtoKind.Bool => value.ValueKind switch
            {
                JsonValueKind.True => 1,
                JsonValueKind.False => 0,
                _ => null,
            },
            ProtoKind.Enum when field.Enum!.ValuesByName.TryGetValue(JsonInput.TextOf(value) ?? "", out var named) =>
                (ulong)named.Number,
            ProtoKind.Int32 or ProtoKind.SFixed32 or ProtoKind.Enum => (ulong?)JsonInput.IntegerOf<int>(value),
            ProtoKind.UInt32 or ProtoKind.Fixed32 => JsonInput.IntegerOf<uint>(value),
            ProtoKind.UInt64 or ProtoKind.Fixed64 => JsonInput.IntegerOf<ulong>(value),
            ProtoKind.SInt32 => ZigZag(JsonInput.IntegerOf<int>(value)),
            ProtoKind.SInt64 => ZigZag(JsonInput.IntegerOf<long>(value)),
            _ => (ulong?)JsonInput.IntegerOf<long>(value),
        };

    private static ulong? ZigZag(long? number) => (ulong?)((number << 1) ^ (number >> 63));

    private void WriteJsonValue(MessageShape message, JsonElement value)
    {
        if (value.ValueKind == JsonValueKind.Null)
        {
            WriteTag(number: 1, WireType.Varint);
            writer.Varint(0);
            return;
        }

        var index = value.ValueKind switch
        {
            JsonValueKind.Number => 1,
            JsonValueKind.String => 2,
            JsonValueKind.Object => 4,
            JsonValueKind.Array => 5,
            _ => 3,
        };
        WriteField(message.Fields[index], value, keepsDefault: true);
    }

    private void WriteFields(MessageShape message, JsonElement value)
    {
        var (given, oneofs) = (new Dictionary<FieldShape, JsonElement>(), new Dictionary<int, FieldShape>());
        JsonElement? unknown = null;
        foreach (var member in value.EnumerateObject())
        {
            var name = work.Spend(member.Name);
            if (!message.FieldsByName.TryGetValue(name, out var field))
            {
                unknown =
                    name == ProtoDecoder.UnknownFields
                        ? member.Value
                        : throw work.Refusal($"the message {Quote(message.Name)} has no field {Quote(name)}");
            }
            else if (
                (
                    member.Value.ValueKind != JsonValueKind.Null
                    || field is { IsRepeated: false, Message.IsJsonValue: true }
                ) && !given.TryAdd(field, member.Value)
            )
            {
                throw work.Refusal($"the field {Quote(field.Name)} is given twice");
            }
        }

        work.Spend(message.Fields.Length / 4);
        foreach (var field in message.Fields.Where(field => field.IsRequired || given.ContainsKey(field)))
        {
            work.Enter(field.Name);
            if (field.Oneof is { } oneof && !oneofs.TryAdd(oneof, field))
            {
                throw work.Refusal($"the field is in one oneof with {Quote(oneofs[oneof].Name)}, which is given too");
            }

            Write(field, given.TryGetValue(field, out var found) ? found : throw work.Refusal("the field is required"));
            work.Leave();
        }

        if (unknown is { } bytes)
        {
            WriteUnknown(message, bytes);
        }
    }

    private void WriteUnknown(MessageShape message, JsonElement value)
    {
        var bytes = JsonInput.BytesOf(value);
        work.Fields.Clear();
        FoundField.AddAll(message, bytes, work);
        writer.Add(
            bytes is not null && work.Fields.TrueForAll(found => found.Index == FoundField.Unknown)
                ? bytes
                : throw work.Refusal($"{ProtoDecoder.UnknownFields} needs fields that the message lacks, in base64")
        );
    }

    private void Write(FieldShape field, JsonElement value)
    {
        if (!field.IsRepeated)
        {
            WriteField(field, value, field.HasPresence);
        }
        else if (value.ValueKind != (field.IsMap ? JsonValueKind.Object : JsonValueKind.Array))
        {
            throw work.Refusal($"{JsonInput.Describe(value)} is no {(field.IsMap ? "object" : "array")}");
        }
        else if (field.IsMap)
        {
            WriteMap(field, value);
        }
        else if (value.GetArrayLength() > 0)
        {
            WriteArray(field, value);
        }
    }

    private void WriteMap(FieldShape field, JsonElement map)
    {
        var (key, value) = (field.Message!.Fields[0], field.Message.Fields[1]);
        foreach (var entry in map.EnumerateObject())
        {
            var name = work.Spend(entry.Name);
            work.Enter(name);
            var start = WriteTag(field.Number, WireType.Length);
            var json = key.Kind == ProtoKind.Bool && name is "true" or "false" ? name : JsonText.Quoted(name);
            WriteField(key, JsonElement.Parse(json), keepsDefault: true);
            WriteField(value, entry.Value, keepsDefault: true);
            writer.PrefixLength(start);
            work.Leave();
        }
    }

    private void WriteArray(FieldShape field, JsonElement items)
    {
        var start = field.IsPacked ? WriteTag(field.Number, WireType.Length) : 0;
        foreach (var (index, item) in items.EnumerateArray().Index())
        {
            work.Enter(index);
            if (field.IsPacked)
            {
                WriteScalar(field, item);
            }
            else
            {
                WriteField(field, item, keepsDefault: true);
            }

            work.Leave();
        }

        if (field.IsPacked)
        {
            writer.PrefixLength(start);
        }
    }

    private void WriteField(FieldShape field, JsonElement value, bool keepsDefault)
    {
        var tagStart = writer.Length;
        var start = WriteTag(field.Number, field.Wire);
        if (field.Message is null)
        {
            WriteScalar(field, value);
            if (!keepsDefault && writer.IsZeroFrom(start))
            {
                writer.CutAt(tagStart);
            }

            return;
        }

        WriteMessage(field.Message, value);
        if (field.Wire == WireType.StartGroup)
        {
            WriteTag(field.Number, WireType.EndGroup);
        }
        else
        {
            writer.PrefixLength(start);
        }
    }

    private void WriteScalar(FieldShape field, JsonElement value)
    {
        work.SpendOnScalar(value);
        if (field.Wire == WireType.Length)
        {
            var bytes =
                field.Kind == ProtoKind.Bytes ? JsonInput.BytesOf(value)
                : JsonInput.TextOf(value) is { } text ? Encoding.UTF8.GetBytes(text)
                : null;
            writer.Varint((ulong)(bytes ?? throw Wrong(field, value)).Length);
            writer.Add(bytes);
        }
        else if (field.Wire == WireType.Varint)
        {
            writer.Varint(BitsOf(field, value) ?? throw Wrong(field, value));
        }
        else
        {
            writer.Fixed(BitsOf(field, value) ?? throw Wrong(field, value), field.Wire == WireType.Fixed64 ? 8 : 4);
        }
    }

    private void WriteUnlessZero(int number, long value)
    {
        if (value != 0)
        {
            WriteTag(number, WireType.Varint);
            writer.Varint((ulong)value);
        }
    }

    /// <returns>The position after it.</returns>
    private int WriteTag(int number, WireType wire)
    {
        writer.Varint(ProtobufWriter.TagOf(number, wire));
        return writer.Length;
    }

    private ValueException Wrong(FieldShape field, JsonElement value)
    {
        var wanted = field.Kind switch
        {
            ProtoKind.Enum => $"value of the enum {Quote(field.Enum!.Name)}",
            ProtoKind.Bytes => "string in base64",
            ProtoKind.Float => $"float{JsonInput.RoundingOf<float>(value)}",
            ProtoKind.Double => $"double{JsonInput.RoundingOf<double>(value)}",
            var kind => $"{kind}".ToLowerInvariant(),
        };
        return work.Refusal($"{JsonInput.Describe(value)} is no {wanted}");
    }
}
