using System.Buffers.Binary;
using FlyMQ.Records;

namespace FlyMQ.Broker.Consumption;

/// <summary>The bytes of the file that keeps times of arrival over a restart: a version, the time of writing, each partition's spans as differences, and a CRC-32C.</summary>
internal static class ArrivalsFile
{
    public const string Name = "arrival-times";

    private const byte Version = 1;
    private const int IdBytes = 16;

    public static byte[] Encode(long nowMs, IReadOnlyDictionary<TopicIdPartition, ArrivalHistory> histories)
    {
        using var bytes = new MemoryStream();
        using var writer = new BinaryWriter(bytes);
        writer.Write(Version);
        writer.Write(nowMs);
        Span<byte> topicId = stackalloc byte[IdBytes];
        foreach (var (id, history) in histories)
        {
            id.TopicId.TryWriteBytes(topicId);
            writer.Write(topicId);
            writer.Write7BitEncodedInt(id.Partition);
            writer.Write7BitEncodedInt64(history.Start);
            writer.Write7BitEncodedInt(history.Spans.Count);
            var before = new ArrivalSpan(history.Start, 0, 0);
            foreach (var span in history.Spans)
            {
                writer.Write7BitEncodedInt64(span.End - before.End);
                writer.Write7BitEncodedInt64(span.FirstMs - before.LastMs);
                writer.Write7BitEncodedInt64(span.LastMs - span.FirstMs);
                before = span;
            }
        }

        writer.Write(Crc32C.Compute(bytes.GetBuffer().AsSpan(0, (int)bytes.Length)));
        return bytes.ToArray();
    }

    /// <exception cref="InvalidDataException">The file is damaged, or of another version.</exception>
    public static (long WrittenMs, Dictionary<TopicIdPartition, ArrivalHistory> Histories) Decode(byte[] file)
    {
        var length = file.Length - sizeof(uint);
        if (length < sizeof(byte) + sizeof(long) || BinaryPrimitives.ReadUInt32LittleEndian(file.AsSpan(length)) != Crc32C.Compute(file.AsSpan(0, length)) || file[0] != Version)
        {
            throw new InvalidDataException("The file is damaged, or of another version of FlyMQ.");
        }

        using var reader = new BinaryReader(new MemoryStream(file, sizeof(byte), length - sizeof(byte)));
        var writtenMs = reader.ReadInt64();
        Dictionary<TopicIdPartition, ArrivalHistory> histories = [];
        while (reader.BaseStream.Position < reader.BaseStream.Length)
        {
            var history = histories[new TopicIdPartition(new Guid(reader.ReadBytes(IdBytes)), reader.Read7BitEncodedInt())] = new ArrivalHistory();
            var span = new ArrivalSpan(reader.Read7BitEncodedInt64(), 0, 0);
            history.Keep(span.End, span.End);
            for (var left = reader.Read7BitEncodedInt(); left > 0; left--)
            {
                var (end, firstMs) = (span.End + reader.Read7BitEncodedInt64(), span.LastMs + reader.Read7BitEncodedInt64());
                history.Add(span = new ArrivalSpan(end, firstMs, firstMs + reader.Read7BitEncodedInt64()));
            }
        }

        return (writtenMs, histories);
    }
}
