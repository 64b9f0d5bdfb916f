using FlyMQ.Broker.Requests;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Protocol.Wire;

namespace FlyMQ.Broker.Producing;

/// <summary>
/// Estimates the memory of a produce's answer from the bytes of the request, before any object is made of them. An answer repeats each name, and a partition takes six bytes in a request and
/// two hundred in its answer. Tagged fields count as well (<see cref="TagEstimate"/>).
/// </summary>
internal static class ProduceAnswerSize
{
    private const short TransactionalIdsSince = 3, TopicIdsSince = 13;
    private const int EntryBytes = 200, UuidBytes = 16;

    /// <param name="body">The fields of the request. They may break off anywhere, because the rest has not arrived yet.</param>
    /// <param name="version">The version of the request.</param>
    /// <param name="max">The estimate ends above it.</param>
    public static long Estimate(ref WireReader body, short version, long max)
    {
        var isCompact = ProduceRequest.Api.IsFlexible(version);
        var bytes = 0L;
        try
        {
            if (version >= TransactionalIdsSince)
            {
                SkipString(ref body, isCompact);
            }

            body.Skip(sizeof(short) + sizeof(int));
            for (var topics = body.ReadNullableCount(isCompact, minElementSize: 0); topics > 0 && bytes <= max; topics--)
            {
                bytes += EntryBytes;
                if (version >= TopicIdsSince)
                {
                    body.Skip(UuidBytes);
                }
                else
                {
                    bytes += sizeof(char) * SkipString(ref body, isCompact);
                }

                for (var partitions = body.ReadNullableCount(isCompact, minElementSize: 0); partitions > 0 && bytes <= max; partitions--)
                {
                    bytes += EntryBytes;
                    body.Skip(sizeof(int));
                    var records = Math.Max(0, isCompact ? (long)body.ReadUnsignedVarint() - 1 : body.ReadInt32());
                    if (records > body.Remaining)
                    {
                        return bytes;
                    }

                    body.Skip(records);
                    bytes += isCompact ? TagEstimate.Skip(ref body, max - bytes) : 0;
                }

                bytes += isCompact ? TagEstimate.Skip(ref body, max - bytes) : 0;
            }

            bytes += isCompact ? TagEstimate.Skip(ref body, max - bytes) : 0;
        }
        catch (MalformedMessageException)
        {
            // The request breaks off here. If it has arrived as a whole, its decoder says what is wrong with it.
        }

        return bytes;
    }

    private static int SkipString(ref WireReader body, bool isCompact)
    {
        var length = Math.Max(0, isCompact ? (int)Math.Min(body.ReadUnsignedVarint(), int.MaxValue) - 1 : body.ReadInt16());
        body.Skip(length);
        return length;
    }
}
