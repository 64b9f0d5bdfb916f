using System.Buffers.Binary;

namespace FlyMQ.Storage.Segments;

/// <summary>
/// An entry of the offset index. It names one of the segment's batches (Kafka's <c>.index</c>: 4 + 4 bytes, big-endian).
/// </summary>
/// <param name="LastOffset">The last offset of the batch, relative to the segment's base.</param>
/// <param name="Position">The position of the batch in the log file. Never 0: a search begins there without an entry.</param>
public readonly record struct OffsetEntry(int LastOffset, int Position) : IIndexEntry<OffsetEntry>
{
    public static string Kind => LogFileNames.OffsetIndex;

    public static int Size => 8;

    public static OffsetEntry Read(ReadOnlySpan<byte> bytes) => new(BinaryPrimitives.ReadInt32BigEndian(bytes), BinaryPrimitives.ReadInt32BigEndian(bytes[4..]));

    public void Write(Span<byte> bytes)
    {
        BinaryPrimitives.WriteInt32BigEndian(bytes, LastOffset);
        BinaryPrimitives.WriteInt32BigEndian(bytes[4..], Position);
    }

    public bool Follows(in OffsetEntry before) => LastOffset > before.LastOffset && Position > before.Position;
}
