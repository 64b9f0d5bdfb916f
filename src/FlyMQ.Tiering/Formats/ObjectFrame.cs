using System.Buffers.Binary;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Records;

namespace FlyMQ.Tiering.Formats;

/// <summary>
/// The frame of every object but data: magic, format, kind, the object's id, one structure in the metadata's encoding,
/// and the CRC-32C of all that. A later release may append fields to a structure.
/// </summary>
public static class ObjectFrame
{
    private const byte Format = 1;

    private static ReadOnlySpan<byte> Magic => "FlyMQ tier\n"u8;

    public static ReadOnlyMemory<byte> Encode<T>(ObjectKind kind, ObjectId id, T value, Action<MetadataWriter, T> write)
    {
        var writer = new MetadataWriter();
        Raw(writer, Magic);
        writer.Byte(Format);
        writer.Byte((byte)kind);
        TierCodec.Write(writer, id);
        writer.Struct(value, write);
        Span<byte> crc = stackalloc byte[sizeof(uint)];
        BinaryPrimitives.WriteUInt32LittleEndian(crc, Crc32C.Compute(writer.Written.Span));
        Raw(writer, crc);
        return writer.Written;
    }

    /// <exception cref="MetadataFormatException">The bytes are damaged, of another object, or of a later format.</exception>
    public static T Decode<T>(ObjectKind kind, ObjectId id, ReadOnlySpan<byte> bytes, MetadataReader.Fields<T> read)
    {
        if (
            bytes.Length < Magic.Length + sizeof(uint)
            || !bytes.StartsWith(Magic)
            || Crc32C.Compute(bytes[..^sizeof(uint)]) != BinaryPrimitives.ReadUInt32LittleEndian(bytes[^sizeof(uint)..])
        )
        {
            throw new MetadataFormatException("it does not match its checksum");
        }

        var reader = new MetadataReader(bytes[Magic.Length..^sizeof(uint)]);
        if (reader.Byte() is var format and not Format)
        {
            throw new MetadataFormatException($"its format {format} is not known (known: {Format})");
        }

        return reader.Byte() == (byte)kind && TierCodec.ReadId(ref reader) == id
            ? reader.Struct(read)
            : throw new MetadataFormatException("it has the bytes of another object");
    }

    private static void Raw(MetadataWriter writer, ReadOnlySpan<byte> bytes)
    {
        foreach (var value in bytes)
        {
            writer.Byte(value);
        }
    }
}
