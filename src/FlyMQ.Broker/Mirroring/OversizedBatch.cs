using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Protocol.Wire;

namespace FlyMQ.Broker.Mirroring;

/// <summary>The batch that has made a source's answer too large to be read. The version names its topic in one of two ways.</summary>
internal sealed record OversizedBatch(string Topic, Guid TopicId, int Partition, long Bytes)
{
    /// <summary>Only an answer's first batch may exceed what was asked for (KIP-74), so the answer's beginning names it.</summary>
    /// <param name="head">The beginning of the frame of a Fetch answer, from version 12 on.</param>
    /// <returns>Null if it names none, or is malformed.</returns>
    public static OversizedBatch? Find(ReadOnlyMemory<byte> head, short version, int largestBatch)
    {
        var reader = new WireReader(head);
        try
        {
            ResponseHeader.Read(ref reader, FetchRequest.Api.ResponseHeaderVersion(version));
            // The throttle time, the error and the session.
            reader.Skip(sizeof(int) + sizeof(short) + sizeof(int));
            for (var topics = reader.ReadCount(compact: true, minElementSize: 1); topics > 0; topics--)
            {
                var (name, id) =
                    version > MirrorFetcher.OldestVersion
                        ? ("", reader.ReadUuid())
                        : (reader.ReadString(compact: true), Guid.Empty);
                for (var partitions = reader.ReadCount(compact: true, minElementSize: 1); partitions > 0; partitions--)
                {
                    var (partition, bytes) = ReadUpToRecords(ref reader);
                    if (bytes > largestBatch)
                    {
                        return new OversizedBatch(name, id, partition, bytes);
                    }

                    reader.Skip(bytes);
                    reader.SkipTags();
                }

                reader.SkipTags();
            }

            return null;
        }
        catch (MalformedMessageException)
        {
            return null;
        }
    }

    private static (int Partition, long Bytes) ReadUpToRecords(ref WireReader reader)
    {
        var partition = reader.ReadInt32();
        // The error, the high watermark, the last stable offset and the start.
        reader.Skip(sizeof(short) + (3 * sizeof(long)));
        for (var aborted = reader.ReadNullableCount(compact: true, minElementSize: 1); aborted > 0; aborted--)
        {
            reader.Skip(2 * sizeof(long));
            reader.SkipTags();
        }

        // The preferred replica.
        reader.Skip(sizeof(int));
        return (partition, Math.Max(0, reader.ReadUnsignedVarint() - 1L));
    }
}
