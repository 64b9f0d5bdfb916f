using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Protocol.Wire;

namespace FlyMQ.Mirroring.Copying;

/// <summary>The batch that has made a source's answer too large to be read. The version names its topic in one of two ways.</summary>
internal sealed record OversizedBatch(string Topic, Guid TopicId, int Partition, long Bytes)
{
    private const short SessionsSince = 7,
        ReplicasSince = 11,
        FlexibleSince = 12;

    /// <summary>Only an answer's first batch may exceed what was asked for (KIP-74), so the answer's beginning names it.</summary>
    /// <param name="head">The beginning of the frame of a Fetch answer, from version 5 on.</param>
    /// <returns>Null if it names none, or is malformed.</returns>
    public static OversizedBatch? Find(ReadOnlyMemory<byte> head, short version, int largestBatch)
    {
        var reader = new WireReader(head);
        var compact = version >= FlexibleSince;
        try
        {
            ResponseHeader.Read(ref reader, FetchRequest.Api.ResponseHeaderVersion(version));
            // The throttle time, and then the error and the session.
            reader.Skip(sizeof(int) + (version >= SessionsSince ? sizeof(short) + sizeof(int) : 0));
            for (var topics = reader.ReadCount(compact, minElementSize: 1); topics > 0; topics--)
            {
                var (name, id) =
                    version > MirrorFetcher.EpochsVersion
                        ? ("", reader.ReadUuid())
                        : (reader.ReadString(compact), Guid.Empty);
                for (var partitions = reader.ReadCount(compact, minElementSize: 1); partitions > 0; partitions--)
                {
                    var (partition, bytes) = ReadUpToRecords(ref reader, version);
                    if (bytes > largestBatch)
                    {
                        return new OversizedBatch(name, id, partition, bytes);
                    }

                    reader.Skip(bytes);
                    SkipTags(ref reader, compact);
                }

                SkipTags(ref reader, compact);
            }

            return null;
        }
        catch (MalformedMessageException)
        {
            return null;
        }
    }

    private static (int Partition, long Bytes) ReadUpToRecords(ref WireReader reader, short version)
    {
        var (partition, compact) = (reader.ReadInt32(), version >= FlexibleSince);
        // The error, the high watermark, the last stable offset and the start.
        reader.Skip(sizeof(short) + (3 * sizeof(long)));
        for (var aborted = reader.ReadNullableCount(compact, minElementSize: 1); aborted > 0; aborted--)
        {
            reader.Skip(2 * sizeof(long));
            SkipTags(ref reader, compact);
        }

        // The preferred replica.
        reader.Skip(version >= ReplicasSince ? sizeof(int) : 0);
        return (partition, Math.Max(0, compact ? reader.ReadUnsignedVarint() - 1L : reader.ReadInt32()));
    }

    private static void SkipTags(ref WireReader reader, bool hasTags)
    {
        if (hasTags)
        {
            reader.SkipTags();
        }
    }
}
