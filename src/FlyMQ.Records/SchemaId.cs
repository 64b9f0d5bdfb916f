using System.Buffers.Binary;

namespace FlyMQ.Records;

public enum SchemaIdKind : byte
{
    /// <summary>The key or value is null, and so has no schema.</summary>
    OfNull,

    /// <summary>Its bytes name no schema.</summary>
    Missing,
    Number,
    Guid,
}

/// <summary>
/// How a key or a value names its schema in a registry. Serializers write a 0 and four bytes of an id in front of it.
/// Or a header has that, or a 1 and a guid. The last such header comes before the prefix.
/// </summary>
public readonly record struct SchemaId(SchemaIdKind Kind, int Number = 0, Guid Guid = default)
{
    public const int NumberBytes = 5,
        GuidBytes = 17;

    public bool IsNamed => Kind >= SchemaIdKind.Number;

    public static ReadOnlySpan<byte> HeaderName(bool isKey) => isKey ? "__key_schema_id"u8 : "__value_schema_id"u8;

    /// <summary>No schema has the id 0, and many an integer begins with five zeros.</summary>
    public static SchemaId OfPrefix(ReadOnlySpan<byte> bytes) =>
        bytes is [0, _, _, _, _, ..] && BinaryPrimitives.ReadInt32BigEndian(bytes[1..]) is > 0 and var number
            ? new(SchemaIdKind.Number, number)
            : new(SchemaIdKind.Missing);

    public static SchemaId OfHeader(ReadOnlySpan<byte> bytes) =>
        bytes is [1, ..] && bytes.Length >= GuidBytes
            ? new(SchemaIdKind.Guid, Guid: new Guid(bytes[1..GuidBytes], bigEndian: true))
            : OfPrefix(bytes);

    public byte[] ToBytes()
    {
        if (Kind == SchemaIdKind.Guid)
        {
            return [1, .. Guid.ToByteArray(bigEndian: true)];
        }

        var bytes = new byte[NumberBytes];
        BinaryPrimitives.WriteInt32BigEndian(bytes.AsSpan(1), Number);
        return bytes;
    }

    public override string ToString() => Kind == SchemaIdKind.Guid ? $"{Guid}" : $"{Number}";
}
