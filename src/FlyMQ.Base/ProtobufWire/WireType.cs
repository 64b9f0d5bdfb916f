namespace FlyMQ.Base.ProtobufWire;

/// <summary>How Protobuf encodes a field's value.</summary>
public enum WireType
{
    Varint = 0,
    Fixed64 = 1,

    /// <summary>A text, bytes, a message or packed numbers, behind their length.</summary>
    Length = 2,
    StartGroup = 3,
    EndGroup = 4,
    Fixed32 = 5,
}
