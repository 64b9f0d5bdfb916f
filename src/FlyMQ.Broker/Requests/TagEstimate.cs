using FlyMQ.Protocol.Wire;

namespace FlyMQ.Broker.Requests;

/// <summary>Counts each tagged field of a produce like a partition. It takes no memory, but a request may have ten thousand in one place. Such a request must leave the thread of the sockets.</summary>
internal static class TagEstimate
{
    /// <summary>Skips a section of tagged fields. Stops in the middle once the result is above <paramref name="max"/>.</summary>
    /// <returns>The bytes that the fields count as.</returns>
    public static long Skip(ref WireReader reader, long max)
    {
        var (bytes, previous) = (0L, -1);
        for (var left = max < 0 ? 0 : reader.ReadTagCount(); left > 0 && bytes <= max; left--)
        {
            bytes += RequestContext.ElementBytes;
            reader.Skip(reader.ReadTag(ref previous));
        }

        return bytes;
    }
}
