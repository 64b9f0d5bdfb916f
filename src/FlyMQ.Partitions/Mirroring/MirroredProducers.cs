using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;

namespace FlyMQ.Partitions.Mirroring;

/// <summary>
/// Gives a source's producers ids that none of this cluster has: those from 2^62 on. Each source shifts them by a salt of
/// its own, so they stay apart along a chain of mirrors too.
/// </summary>
public readonly record struct MirroredProducers(long Salt)
{
    public const long First = 1L << 62;

    public static MirroredProducers Of(string sourceClusterId) =>
        new(BinaryPrimitives.ReadInt64BigEndian(SHA256.HashData(Encoding.UTF8.GetBytes(sourceClusterId))));

    public static bool Contains(long producerId) => producerId >= First;

    public long IdOf(long sourceId) => First | (unchecked(sourceId + Salt) & (First - 1));
}
