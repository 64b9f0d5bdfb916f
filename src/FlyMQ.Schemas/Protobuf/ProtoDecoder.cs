using System.Runtime.InteropServices;
using System.Text.Unicode;
using FlyMQ.Base.ProtobufWire;
using FlyMQ.Schemas.Values;

namespace FlyMQ.Schemas.Protobuf;

/// <summary>
/// Writes a message to the work's output, in Protobuf's JSON with the schema's own names. Fields may come in any order
/// and more than once, so it finds all of a message first. The last value counts, and messages are merged.
/// </summary>
internal readonly struct ProtoDecoder(ValueWork work)
{
    /// <summary>The name under which the fields that the schema lacks are shown, in base64.</summary>
    public const string UnknownFields = "@unknown";

    private readonly JsonOutput _output = work.Output;

    // The fields of the messages that are being read, the innermost last.
    private readonly List<FoundField> _found = work.Fields;

    public void ReadMessage(MessageShape message, ReadOnlySpan<byte> bytes) => Read(message, bytes, isEntry: false);

    private void Read(MessageShape message, ReadOnlySpan<byte> bytes, bool isEntry)
    {
        var first = _found.Count;
        FoundField.AddAll(message, bytes, work);
        if (message.Oneofs > 0)
        {
            DropDisplaced(message, bytes, first);
        }

        CollectionsMarshal.AsSpan(_found)[first..].Sort();
        var isKnown = _found.Count == first || _found[^1].Index != FoundField.Unknown;
        if (isEntry)
        {
            var value = EndOf(index: 0, first);
            ReadLast(message.Fields[0], bytes, first, value, isName: true);
            _output.EndName();
            ReadLast(message.Fields[1], bytes, value, EndOf(index: 1, value));
        }
        else if (message.IsWrapper && isKnown)
        {
            ReadLast(message.Fields[0], bytes, first, _found.Count);
        }
        else if (message.IsCollection && isKnown)
        {
            ReadAll(message.Fields[0], bytes, first, _found.Count);
        }
        else if (message.IsJsonValue && isKnown)
        {
            ReadJsonValue(message, bytes, first);
        }
        else if (isKnown && !_output.IsMuted && TimeOf(message, bytes, first) is { } time)
        {
            _output.Text(time);
        }
        else
        {
            ReadFields(message, bytes, first);
        }

        CollectionsMarshal.SetCount(_found, first);
    }

    private void ReadJsonValue(MessageShape message, ReadOnlySpan<byte> bytes, int first)
    {
        if (first == _found.Count || _found[first].Index == 0)
        {
            _output.Raw("null"u8);
        }
        else
        {
            ReadLast(message.Fields[_found[first].Index], bytes, first, _found.Count);
        }
    }

    /// <summary>A member of a oneof displaces all that came before it from other members. Those have to be valid too.</summary>
    private void DropDisplaced(MessageShape message, ReadOnlySpan<byte> bytes, int first)
    {
        work.Spend(message.Oneofs / 8);
        // For each oneof: 0 before any member, then one more than the last member's index, and -1 before its values.
        var members = message.Oneofs <= 16 ? stackalloc int[16] : new int[message.Oneofs];
        var kept = _found.Count;
        for (var i = _found.Count - 1; i >= first; i--)
        {
            var found = _found[i];
            if (found.Index != FoundField.Unknown && message.Fields[found.Index] is { Oneof: { } oneof } field)
            {
                members[oneof] = members[oneof] == 0 || members[oneof] == found.Index + 1 ? found.Index + 1 : -1;
                if (members[oneof] < 0)
                {
                    work.Enter(field.Name);
                    CheckOnly(field, found.In(bytes));
                    work.Leave();
                    continue;
                }
            }

            _found[--kept] = found;
        }

        _found.RemoveRange(first, kept - first);
    }

    private void ReadFields(MessageShape message, ReadOnlySpan<byte> bytes, int from)
    {
        work.Spend(message.Fields.Length / 8);
        _output.OpenObject();
        for (var index = 0; index < message.Fields.Length; index++)
        {
            var (field, to) = (message.Fields[index], EndOf(index, from));
            if (from == to && field.IsRequired)
            {
                throw work.Refusal($"the required field {SchemaException.Quote(field.Name)} is missing");
            }

            // A field without presence is shown with its default, so that a search finds that.
            if (from < to || !(field.HasPresence || _output.IsMuted))
            {
                work.Enter(field.Name);
                _output.Name(field.Name);
                if (field.IsRepeated)
                {
                    ReadAll(field, bytes, from, to);
                }
                else
                {
                    ReadLast(field, bytes, from, to);
                }

                work.Leave();
            }

            from = to;
        }

        if (from < _found.Count && !_output.IsMuted)
        {
            _output.Name(UnknownFields);
            _output.Bytes(Joined(bytes, from, _found.Count));
        }

        _output.CloseObject();
    }

    private void ReadAll(FieldShape field, ReadOnlySpan<byte> bytes, int from, int to)
    {
        if (field.IsMap)
        {
            _output.OpenObject();
        }
        else
        {
            _output.OpenArray();
        }

        for (var i = from; i < to; i++)
        {
            work.Enter(i - from);
            if (_found[i].IsPacked)
            {
                var packed = FoundField.ReaderOf(_found[i].In(bytes), work);
                for (; packed.NextPacked(field.Wire); work.Spend())
                {
                    WriteNumber(field, packed.Number, isName: false);
                }

                FoundField.RequireWhole(packed, work);
            }
            else
            {
                ReadOne(field, _found[i].In(bytes), isName: false);
            }

            work.Leave();
        }

        if (field.IsMap)
        {
            _output.CloseObject();
        }
        else
        {
            _output.CloseArray();
        }
    }

    /// <summary>Reads a field that is not repeated. It has its default if it was not found.</summary>
    private void ReadLast(FieldShape field, ReadOnlySpan<byte> bytes, int from, int to, bool isName = false)
    {
        if (field.Message is not null)
        {
            ReadOne(field, Joined(bytes, from, to), isName);
            return;
        }

        for (var i = from; i < to - 1; i++)
        {
            CheckOnly(field, _found[i].In(bytes));
        }

        ReadOne(field, from < to ? _found[to - 1].In(bytes) : [], isName);
    }

    private void CheckOnly(FieldShape field, ReadOnlySpan<byte> value)
    {
        (var wasMuted, _output.IsMuted) = (_output.IsMuted, true);
        ReadOne(field, value, isName: false);
        _output.IsMuted = wasMuted;
    }

    /// <param name="value">Empty for the default.</param>
    private void ReadOne(FieldShape field, ReadOnlySpan<byte> value, bool isName)
    {
        if (field.Message is { } message)
        {
            Read(message, value, isEntry: field.IsMap);
        }
        else if (field.Kind == ProtoKind.Bytes)
        {
            _output.Bytes(value);
        }
        else if (field.Kind == ProtoKind.String)
        {
            var mayBeAny = _output.IsMuted && !field.DemandsUtf8;
            _output.Text(mayBeAny || Utf8.IsValid(value) ? value : throw work.Refusal("a string is not UTF-8"));
        }
        else
        {
            WriteNumber(field, BitsOf(value, field.Wire), isName);
        }
    }

    private void WriteNumber(FieldShape field, ulong bits, bool isName)
    {
        switch (field.Kind)
        {
            case ProtoKind.Double:
                _output.Number(BitConverter.UInt64BitsToDouble(bits));
                break;
            case ProtoKind.Float:
                _output.Number(BitConverter.UInt32BitsToSingle((uint)bits));
                break;
            case ProtoKind.Bool when isName:
                _output.Text(bits == 0 ? "false"u8 : "true"u8);
                break;
            case ProtoKind.Bool:
                _output.Boolean(bits != 0);
                break;
            case ProtoKind.Enum when field.Enum!.ValuesByNumber.TryGetValue((int)bits, out var named):
                _output.Text(named.Name);
                break;
            case ProtoKind.Int32 or ProtoKind.SFixed32 or ProtoKind.Enum:
                _output.Number((int)bits, isName);
                break;
            case ProtoKind.UInt32 or ProtoKind.Fixed32:
                _output.Number((uint)bits, isName);
                break;
            case ProtoKind.SInt32:
                _output.Number((int)((uint)bits >> 1) ^ -(int)(bits & 1), isName);
                break;
            case ProtoKind.SInt64:
                _output.Number((long)(bits >> 1) ^ -(long)(bits & 1), isQuoted: true);
                break;
            case ProtoKind.UInt64 or ProtoKind.Fixed64:
                _output.Number(bits, isQuoted: true);
                break;
            default:
                _output.Number((long)bits, isQuoted: true);
                break;
        }
    }

    /// <summary>Null unless it is a timestamp or a duration with valid numbers.</summary>
    private string? TimeOf(MessageShape message, ReadOnlySpan<byte> bytes, int first)
    {
        if (!message.IsTimestamp && !message.IsDuration)
        {
            return null;
        }

        var (seconds, nanos) = (0L, 0);
        for (var i = first; i < _found.Count; i++)
        {
            var bits = BitsOf(_found[i].In(bytes), WireType.Varint);
            (seconds, nanos) = _found[i].Index == 0 ? ((long)bits, nanos) : (seconds, (int)bits);
        }

        return message.IsDuration ? Durations.Print(seconds, nanos)
            : nanos is >= 0 and < Instants.NanosOfSecond
                ? Instants.Print(((Int128)seconds * Instants.NanosOfSecond) + nanos, isLocal: false)
            : null;
    }

    /// <param name="value">A number that <see cref="FoundField.AddAll"/> has checked; empty for the default.</param>
    private static ulong BitsOf(ReadOnlySpan<byte> value, WireType wire)
    {
        var reader = new ProtobufReader(value);
        return reader.NextPacked(wire) ? reader.Number : 0;
    }

    /// <summary>The end of a field's values among the sorted fields of the innermost message.</summary>
    private int EndOf(int index, int from)
    {
        while (from < _found.Count && _found[from].Index == index)
        {
            from++;
        }

        return from;
    }

    private ReadOnlySpan<byte> Joined(ReadOnlySpan<byte> bytes, int from, int to)
    {
        if (to - from <= 1)
        {
            return from == to ? [] : _found[from].In(bytes);
        }

        var joined = new ValueWriter(work);
        for (var i = from; i < to; i++)
        {
            // Each level of a message may copy what lies below it, and all copies are in memory at once.
            work.Spend(4L * _found[i].Length);
            joined.Add(_found[i].In(bytes));
        }

        return joined.ToArray();
    }
}
