using System.Buffers.Binary;

namespace FlyMQ.Storage.Segments;

/// <summary>
/// An entry of the time index. It names the batch with the greatest timestamp up to some place in the segment (Kafka's <c>.timeindex</c>: 8 + 4 bytes, big-endian).
/// </summary>
/// <param name="TimestampMs">The greatest timestamp, ms since 1970.</param>
/// <param name="LastOffset">The last offset of the first batch that has it, relative to the segment's base.</param>
public readonly record struct TimeEntry(long TimestampMs, int LastOffset) : IIndexEntry<TimeEntry>
{
    public static string Kind => LogFileNames.TimeIndex;

    public static int Size => 12;

    public static TimeEntry Read(ReadOnlySpan<byte> bytes) => new(BinaryPrimitives.ReadInt64BigEndian(bytes), BinaryPrimitives.ReadInt32BigEndian(bytes[8..]));

    public void Write(Span<byte> bytes)
    {
        BinaryPrimitives.WriteInt64BigEndian(bytes, TimestampMs);
        BinaryPrimitives.WriteInt32BigEndian(bytes[8..], LastOffset);
    }

    public bool Follows(in TimeEntry before) => TimestampMs > before.TimestampMs && LastOffset > before.LastOffset;
}
