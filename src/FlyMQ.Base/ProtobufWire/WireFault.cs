namespace FlyMQ.Base.ProtobufWire;

/// <summary>Why a <see cref="ProtobufReader"/> stopped before the end of its bytes.</summary>
public enum WireFault
{
    None,

    /// <summary>The bytes end inside a field.</summary>
    Cut,

    /// <summary>A varint has more than 64 bits.</summary>
    LongNumber,

    NegativeLength,

    /// <summary>The tag, which is in <see cref="ProtobufReader.Number"/>, has an invalid number or wire type.</summary>
    Tag,

    /// <summary>The group <see cref="ProtobufReader.Field"/> ends, and has not begun.</summary>
    EndOfNoGroup,

    /// <summary>A group begins, and the reader has no <see cref="IWireLimits"/>.</summary>
    Group,
}
