using System.Buffers.Binary;

namespace FlyMQ.Base.ProtobufWire;

/// <summary>
/// Reads the fields of one Protobuf message, one after the other. An inner message takes another reader over
/// <see cref="Bytes"/>, so the caller bounds the depth. Malformed bytes end the reading and set <see cref="Fault"/>.
/// </summary>
/// <param name="limits">Without them a group is malformed, because nothing would bound its depth.</param>
public ref struct ProtobufReader(ReadOnlySpan<byte> message, IWireLimits? limits = null)
{
    public const int MaxField = (1 << 29) - 1;

    private readonly ReadOnlySpan<byte> _message = message;
    private int _position;

    /// <summary>Refuses a varint whose tenth byte has bits beyond the 64th. Otherwise those bits are dropped.</summary>
    public bool IsStrict { get; init; }

    /// <summary>The field's number. After a fault it is that of the last valid tag.</summary>
    public int Field { get; private set; }

    public WireType Type { get; private set; }

    /// <summary>The bits of a number of any width; 0 for other fields.</summary>
    public ulong Number { get; private set; }

    /// <summary>Where the whole field lies in the message, with its tag.</summary>
    public Range FieldRange { get; private set; }

    /// <summary>Where the value lies in the message, without its length or the end of its group.</summary>
    public Range ValueRange { get; private set; }

    public WireFault Fault { get; private set; }

    public readonly bool IsMalformed => Fault != WireFault.None;

    /// <summary>The content of a field with a length, or of a group; empty for a number.</summary>
    public readonly ReadOnlySpan<byte> Bytes =>
        Type is WireType.Length or WireType.StartGroup ? _message[ValueRange] : [];

    /// <summary>The whole field as it was written.</summary>
    public readonly ReadOnlySpan<byte> Raw => _message[FieldRange];

    /// <summary>A <see cref="WireType.Fixed64"/> as a floating point number.</summary>
    public readonly double AsDouble => BitConverter.UInt64BitsToDouble(Number);

    private readonly bool HasEnded => _position == _message.Length || IsMalformed;

    public readonly bool IsBytes(int field) => Field == field && Type == WireType.Length;

    public readonly bool IsFixed64(int field) => Field == field && Type == WireType.Fixed64;

    public readonly bool IsVarint(int field) => Field == field && Type == WireType.Varint;

    /// <summary>Reads the next field. False at the end, and after a fault.</summary>
    public bool Next()
    {
        var start = _position;
        if (HasEnded || !TryTag() || !TryValue(depth: 0))
        {
            return false;
        }

        FieldRange = start.._position;
        return true;
    }

    /// <summary>Reads the next of packed numbers, which have no tags. False at the end, and after a fault.</summary>
    /// <param name="type">One of the three types of numbers.</param>
    public bool NextPacked(WireType type)
    {
        var start = _position;
        if (HasEnded || !TryNumber(type))
        {
            return false;
        }

        FieldRange = start.._position;
        return true;
    }

    private bool TryTag()
    {
        limits?.SpendOnTag();
        if (!TryVarint())
        {
            return false;
        }

        if (Number >> 3 is 0 or > MaxField || (Number & 7) > (int)WireType.Fixed32)
        {
            return Fail(WireFault.Tag);
        }

        (Field, Type) = ((int)(Number >> 3), (WireType)(Number & 7));
        return true;
    }

    private bool TryValue(int depth) =>
        Type switch
        {
            WireType.Length => TryVarint() && ((long)Number < 0 ? Fail(WireFault.NegativeLength) : TryTake(Number)),
            WireType.StartGroup => TryGroup(depth + 1),
            WireType.EndGroup => Fail(WireFault.EndOfNoGroup),
            _ => TryNumber(Type),
        };

    private bool TryGroup(int depth)
    {
        if (limits is null)
        {
            return Fail(WireFault.Group);
        }

        limits.EnterGroup(depth);
        var (group, start) = (Field, _position);
        for (var end = start; TryTag(); end = _position)
        {
            if (Type == WireType.EndGroup && Field == group)
            {
                (Type, Number, ValueRange) = (WireType.StartGroup, 0, start..end);
                return true;
            }

            if (!TryValue(depth))
            {
                break;
            }
        }

        return false;
    }

    private bool TryNumber(WireType type)
    {
        if (type == WireType.Varint)
        {
            return TryVarint();
        }

        if (!TryTake(type == WireType.Fixed64 ? 8UL : 4))
        {
            return false;
        }

        Number =
            type == WireType.Fixed64
                ? BinaryPrimitives.ReadUInt64LittleEndian(_message[ValueRange])
                : BinaryPrimitives.ReadUInt32LittleEndian(_message[ValueRange]);
        return true;
    }

    private bool TryVarint()
    {
        var (start, value) = (_position, 0UL);
        for (var shift = 0; shift < 64; shift += 7)
        {
            if (_position == _message.Length)
            {
                return Fail(WireFault.Cut);
            }

            var next = _message[_position++];
            value |= (ulong)(next & 0x7F) << shift;
            if (next < 0x80 && (shift < 63 || next <= 1 || !IsStrict))
            {
                (Number, ValueRange) = (value, start.._position);
                return true;
            }
        }

        return Fail(WireFault.LongNumber);
    }

    private bool TryTake(ulong length)
    {
        if (length > (ulong)(_message.Length - _position))
        {
            return Fail(WireFault.Cut);
        }

        (Number, ValueRange) = (0, _position..(_position + (int)length));
        _position += (int)length;
        return true;
    }

    private bool Fail(WireFault fault)
    {
        Fault = fault;
        return false;
    }
}
