using System.Buffers.Text;
using System.IO.Compression;
using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Routing;
using FlyMQ.Http;
using FlyMQ.Metadata;

namespace FlyMQ.Admin.Browsing;

/// <summary>The offsets of a partition that are left to read: from <paramref name="Low"/> to before <paramref name="High"/>.</summary>
/// <param name="Low">A negative one counts from the end of a partition that is offline. -1 is that end.</param>
internal readonly record struct OffsetRange(int Partition, long Low, long High)
{
    public const long Open = long.MaxValue,
        AtEnd = -1;

    public OffsetRange Within(long start, long end) =>
        this with
        {
            Low = Math.Max(start, Low < 0 ? end + (Low - AtEnd) : Low),
        };
}

/// <summary>Writes ranges as text for a URL. A cursor holds all state of a read, so any node can continue it.</summary>
internal static class RecordCursor
{
    private const byte Ascending = 1,
        Descending = 2;

    /// <summary>The rest of a URL needs room too.</summary>
    private const int MaxLength = RequestLine.MaxBytes - 8192;

    public static string Encode(TopicImage topic, bool isDescending, IReadOnlyList<OffsetRange> ranges, TimeRange times)
    {
        var bytes = new MemoryStream();
        using (var writer = new BinaryWriter(new DeflateStream(bytes, CompressionLevel.Optimal)))
        {
            writer.Write(isDescending ? Descending : Ascending);
            writer.Write(topic.Id.ToByteArray());
            writer.Write7BitEncodedInt(ranges.Count);
            for (var i = 0; i < ranges.Count; i++)
            {
                var (partition, low, high) = ranges[i];
                writer.Write7BitEncodedInt(partition - i);
                writer.Write7BitEncodedInt64(low);
                writer.Write7BitEncodedInt64(high == OffsetRange.Open ? 0 : Math.Max(0, high - low) + 1);
            }

            if (times != TimeRange.All)
            {
                writer.Write(true);
                writer.Write(times.From);
                writer.Write(times.Until);
            }
        }

        return Base64Url.EncodeToString(bytes.ToArray()) is { Length: <= MaxLength } text
            ? text
            : throw ApiException.Bad(
                $"A cursor for {ranges.Count} partitions is too long for a URL. Name fewer with partition."
            );
    }

    public static (List<OffsetRange> Ranges, TimeRange Times) Decode(string text, TopicImage topic, bool isDescending)
    {
        try
        {
            using var reader = new BinaryReader(
                new DeflateStream(new MemoryStream(Base64Url.DecodeFromChars(text)), CompressionMode.Decompress)
            );
            if (
                reader.ReadByte() != (isDescending ? Descending : Ascending)
                || !reader.ReadBytes(16).SequenceEqual(topic.Id.ToByteArray())
            )
            {
                throw ApiException.Bad(
                    "The cursor belongs to another order, to another topic, or to a topic that was deleted."
                );
            }

            List<OffsetRange> ranges = [];
            for (var count = reader.Read7BitEncodedInt(); ranges.Count < count; )
            {
                var (partition, low, length) = (
                    reader.Read7BitEncodedInt() + ranges.Count,
                    reader.Read7BitEncodedInt64(),
                    reader.Read7BitEncodedInt64()
                );
                if (
                    topic.PartitionOrNull(partition) is null
                    || length < 0
                    || (ranges.Count > 0 && partition <= ranges[^1].Partition)
                )
                {
                    throw new FormatException();
                }

                ranges.Add(
                    new OffsetRange(partition, low, length == 0 ? OffsetRange.Open : checked(low + (length - 1)))
                );
            }

            var hasTimes = reader.BaseStream.ReadByte() > 0;
            return (ranges, hasTimes ? new TimeRange(reader.ReadInt64(), reader.ReadInt64()) : TimeRange.All);
        }
        catch (Exception error)
            when (error is FormatException or InvalidDataException or EndOfStreamException or OverflowException)
        {
            throw ApiException.Bad("The cursor is not one of this API's. Take the field next of the page before.");
        }
    }
}
