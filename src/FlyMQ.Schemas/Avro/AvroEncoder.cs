using System.Text;
using System.Text.Json;
using FlyMQ.Schemas.Values;
using static FlyMQ.Schemas.SchemaException;

namespace FlyMQ.Schemas.Avro;

/// <summary>Encodes JSON as <see cref="AvroDecoder"/> writes it. A union's value may also name its branch, or leave it out.</summary>
/// <param name="isDefault">The JSON is a field's default, whose bytes are characters and whose unions name no branch.</param>
internal sealed class AvroEncoder(ValueWriter writer, ValueWork work, bool isDefault)
{
    private static readonly JsonDocumentOptions Defaults = new() { MaxDepth = SchemaLimits.MaxDepth + 1 };

    public void Write(AvroType type, JsonElement value)
    {
        switch (type.Kind, value.ValueKind)
        {
            case (AvroKind.Union, _):
                var (branch, inner) = BranchOf(type, value);
                writer.ZigZag(type.Branches.IndexOf(branch.Key));
                Write(branch, inner);
                break;
            case (AvroKind.Record, JsonValueKind.Object):
                WriteRecord(type, value);
                break;
            case (AvroKind.Array, JsonValueKind.Array):
                WriteBlock(value.GetArrayLength(), value.EnumerateArray().Index(), item =>
                {
                    work.Enter(item.Index);
                    Write(type.Element!, item.Item);
                });
                break;
            case (AvroKind.Map, JsonValueKind.Object):
                WriteBlock(value.GetPropertyCount(), value.EnumerateObject(), entry =>
                {
                    work.Enter(entry.Name);
                    WriteWithLength(Encoding.UTF8.GetBytes(entry.Name));
                    Write(type.Element!, entry.Value);
                });
                break;
            default:
                if (!TryWriteScalar(type, value))
                {
                    throw work.Refusal($"{JsonInput.Describe(value)} is no {Wanted(type, value)}");
                }

                break;
        }
    }

    private static string Wanted(AvroType type, JsonElement value) =>
        type.Logical?.ToString()
        ?? type.Kind switch
        {
            AvroKind.Float => $"float{JsonInput.RoundingOf<float>(value)}",
            AvroKind.Double => $"double{JsonInput.RoundingOf<double>(value)}",
            AvroKind.Bytes => "string in base64",
            AvroKind.Fixed => $"string of {type.Size} bytes in base64",
            AvroKind.Enum => $"symbol of the {type}",
            _ => $"{type}",
        };

    private void WriteRecord(AvroType record, JsonElement value)
    {
        var given = value.EnumerateObject().ToDictionary(member => work.Spend(member.Name), member => member.Value);
        if (!isDefault && given.Keys.FirstOrDefault(name => !record.Fields.ContainsKey(name)) is { } unknown)
        {
            throw work.Refusal($"the {record} has no field {Quote(unknown)}");
        }

        foreach (var (name, field) in record.Fields)
        {
            work.Enter(work.Spend(name));
            if (given.TryGetValue(name, out var member))
            {
                Write(field.Type, member);
            }
            else if (field.HasDefault)
            {
                var text = JsonText.Print(field.Default, sortsKeys: false);
                work.Spend(4 + (text.Length / 2));
                new AvroEncoder(writer, work, isDefault: true).Write(field.Type, JsonElement.Parse(text, Defaults));
            }
            else
            {
                throw work.Refusal("the field is missing, and has no default");
            }

            work.Leave();
        }
    }

    /// <param name="write">Enters an item, and writes it.</param>
    private void WriteBlock<T>(int count, IEnumerable<T> items, Action<T> write)
    {
        if (count > 0)
        {
            writer.ZigZag(count);
        }

        foreach (var item in items)
        {
            write(item);
            work.Leave();
        }

        writer.ZigZag(0);
    }

    private (AvroType Branch, JsonElement Value) BranchOf(AvroType union, JsonElement value)
    {
        var sole = union.SoleBranch;
        if (sole is not null && Suits(sole, value))
        {
            return (sole, value);
        }

        if (!isDefault && value.ValueKind == JsonValueKind.Object && value.GetPropertyCount() == 1)
        {
            var only = value.EnumerateObject().First();
            var name = work.Spend(only.Name);
            if ((union.Branches.GetValueOrDefault(name) ?? union.Branches.GetValueOrDefault($"<{name}>")) is { } named)
            {
                return (named, only.Value);
            }
        }

        // A string is a string, before it is a number or bytes.
        var branch = (
            !isDefault && value.ValueKind == JsonValueKind.String ? union.Branches.GetValueOrDefault("<string>") : null
        )
            ?? union.Branches.Values.FirstOrDefault(branch => Suits(branch, value))
            ?? sole
            ?? throw work.Refusal($"no branch of the union takes {JsonInput.Describe(value)}");
        return (branch, value);
    }

    /// <summary>Looks at the value itself, and at little within it.</summary>
    private bool Suits(AvroType type, JsonElement value)
    {
        work.Spend();
        work.RequireStack();
        switch (type.Kind, value.ValueKind)
        {
            case (AvroKind.Union, _) or (AvroKind.Array, JsonValueKind.Array):
                return true;
            case (AvroKind.Map, JsonValueKind.Object):
                // An entry called "map" may be the name of the branch.
                return value.GetPropertyCount() != 1
                    || !value.TryGetProperty("map", out var entry)
                    || entry.ValueKind != JsonValueKind.Object
                    || Suits(type.Element!, entry);
            case (AvroKind.Record, JsonValueKind.Object):
                work.Spend(type.Fields.Count + value.GetPropertyCount());
                var fields = value
                    .EnumerateObject()
                    .Select(member => type.Fields.GetValueOrDefault(work.Spend(member.Name)))
                    .ToList();
                return (isDefault || !fields.Contains(null))
                    && fields.Count(field => field is { HasDefault: false })
                        == type.Fields.Values.Count(field => !field.HasDefault);
            default:
                var start = writer.Length;
                var suits = TryWriteScalar(type, value);
                writer.CutAt(start);
                return suits;
        }
    }

    private bool TryWriteScalar(AvroType type, JsonElement value)
    {
        work.SpendOnScalar(value);
        switch (type.Kind)
        {
            case AvroKind.Null:
                return value.ValueKind == JsonValueKind.Null;
            case AvroKind.Boolean when value.ValueKind is JsonValueKind.True or JsonValueKind.False:
                writer.Fixed(value.GetBoolean() ? 1UL : 0, size: 1);
                return true;
            case AvroKind.Int
            or AvroKind.Long
                when IntegerOf(type, value) is { } number && (type.Kind == AvroKind.Long || number == (int)number):
                writer.ZigZag(number);
                return true;
            case AvroKind.Float when JsonInput.RealOf<float>(value, mayRound: isDefault) is { } real:
                writer.Fixed(BitConverter.SingleToUInt32Bits(real), sizeof(float));
                return true;
            case AvroKind.Double when JsonInput.RealOf<double>(value, mayRound: isDefault) is { } real:
                writer.Fixed(BitConverter.DoubleToUInt64Bits(real), sizeof(double));
                return true;
            case AvroKind.String
                when JsonInput.TextOf(value) is { } text
                    && (isDefault || type.Logical is not AvroUuid || AvroUuid.Accepts(text)):
                WriteWithLength(Encoding.UTF8.GetBytes(text));
                return true;
            case AvroKind.Bytes when BytesOf(type, value) is { } bytes:
                WriteWithLength(bytes);
                return true;
            case AvroKind.Fixed when BytesOf(type, value) is { } bytes && bytes.Length == type.Size:
                writer.Add(bytes);
                return true;
            case AvroKind.Enum when JsonInput.TextOf(value) is { } symbol && type.SymbolSet.Contains(symbol):
                var index = type.Symbols.TakeWhile(other => other != symbol).Count();
                work.Spend(index / 8);
                writer.ZigZag(index);
                return true;
            default:
                return false;
        }
    }

    private long? IntegerOf(AvroType type, JsonElement value) =>
        (JsonInput.IntegerOf<long>(value), type.Logical as AvroTime) switch
        {
            ({ } number, { } time) when !isDefault && time.LooksLikeOtherTime(number) => null,
            (null, { } time) => time.Parse(JsonInput.TextOf(value)),
            var (number, _) => number,
        };

    private byte[]? BytesOf(AvroType type, JsonElement value) =>
        isDefault ? (JsonInput.TextOf(value) is { } text ? Encoding.Latin1.GetBytes(text) : null)
        : type.Logical is AvroDecimal number ? number.Parse(JsonInput.DigitsOf(value), type.Size, work)
        : JsonInput.BytesOf(value);

    private void WriteWithLength(byte[] bytes)
    {
        writer.ZigZag(bytes.Length);
        writer.Add(bytes);
    }
}
