using System.Buffers.Binary;

namespace FlyMQ.Metadata.Tiers;

/// <summary>
/// The id of a restored topic ends in the image version of its creation. Its objects are copies and have older versions,
/// so a sweep whose catalog is from before the restore would otherwise take them for a deleted topic's.
/// </summary>
public static class RestoredTopicIds
{
    public const long MaxVersion = (1L << 48) - 1;

    /// <summary>RFC 9562 leaves this version of UUIDs to applications. Other topics' ids have version 4.</summary>
    private const int Custom = 8;

    public static Guid Of(Guid random, long version)
    {
        var bytes = random.ToByteArray(bigEndian: true);
        bytes[6] = (byte)((Custom << 4) | (bytes[6] & 0x0F));
        var low = BinaryPrimitives.ReadInt64BigEndian(bytes.AsSpan(8));
        BinaryPrimitives.WriteInt64BigEndian(bytes.AsSpan(8), (low & ~MaxVersion) | version);
        return new Guid(bytes, bigEndian: true);
    }

    /// <returns>0 for a topic that was not restored.</returns>
    public static long VersionOf(Guid topicId) =>
        topicId.Version == Custom
            ? BinaryPrimitives.ReadInt64BigEndian(topicId.ToByteArray(bigEndian: true).AsSpan(8)) & MaxVersion
            : 0;
}
