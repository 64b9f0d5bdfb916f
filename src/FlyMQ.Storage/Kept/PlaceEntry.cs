using System.Buffers.Binary;
using FlyMQ.Base.Files;
using FlyMQ.Records;

namespace FlyMQ.Storage.Kept;

/// <summary>
/// One batch in a segment's <c>.places</c> file, little-endian: position 0–3, length 4–7, generation 8–15, position in
/// the kept file 16–19, and CRC-32C of these 20–23. Positions and generations ascend in a file.
/// </summary>
/// <param name="Position">The position of the batch in its segment, whose log file has a hole there.</param>
public readonly record struct PlaceEntry(int Position, int Length, KeptPlace Place)
{
    public const int Size = 24;
    private const int CrcPosition = 20;

    public long End => (long)Position + Length;

    /// <returns>Null for bytes that are damaged or were torn.</returns>
    public static PlaceEntry? Decode(ReadOnlySpan<byte> bytes) =>
        BinaryPrimitives.ReadUInt32LittleEndian(bytes[CrcPosition..]) == Crc32C.Compute(bytes[..CrcPosition])
            ? new PlaceEntry(
                BinaryPrimitives.ReadInt32LittleEndian(bytes),
                BinaryPrimitives.ReadInt32LittleEndian(bytes[4..]),
                new KeptPlace(
                    BinaryPrimitives.ReadInt64LittleEndian(bytes[8..]),
                    BinaryPrimitives.ReadInt32LittleEndian(bytes[16..])
                )
            )
            : null;

    /// <returns>Null also behind the end of the file.</returns>
    public static PlaceEntry? Read(IFile places, long index)
    {
        Span<byte> bytes = stackalloc byte[Size];
        return places.Read(bytes, index * Size) == Size ? Decode(bytes) : null;
    }

    public void Encode(Span<byte> bytes)
    {
        BinaryPrimitives.WriteInt32LittleEndian(bytes, Position);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[4..], Length);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[8..], Place.Generation);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[16..], Place.Position);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[CrcPosition..], Crc32C.Compute(bytes[..CrcPosition]));
    }
}
