using FlyMQ.Records;
using FlyMQ.Records.Compression;

namespace FlyMQ.Partitions.Leader;

/// <summary>
/// The work that an ordinary batch is for its leader. What goes beyond it are the batch's excess bytes. Decompressing records takes a few milliseconds for a MiB. Compressing them anew for the
/// topic takes longer, and at a slow level up to seconds.
/// </summary>
/// <param name="Bytes">The bytes of records that are no excess.</param>
/// <param name="Weight">Each byte beyond them counts as so many.</param>
internal readonly record struct OrdinaryWork(long Bytes, int Weight)
{
    /// <param name="header">The batch as it was sent.</param>
    /// <param name="codec">The codec that it is stored with.</param>
    /// <param name="level">The level of this codec, null for the default.</param>
    public static OrdinaryWork Of(in RecordBatchHeader header, CompressionType codec, int? level)
    {
        var decompressed = (long)AppendOptions.OrdinaryRatio * header.SizeInBytes;
        return codec == header.Compression ? new OrdinaryWork(decompressed, 1)
            : RecordCompression.IsSlow(codec, level) ? new OrdinaryWork(0, AppendOptions.SlowByte)
            : new OrdinaryWork(Math.Min(decompressed, AppendOptions.OrdinaryRecompressedBytes), AppendOptions.RecompressedByte);
    }

    /// <summary>The most bytes of records that have no more excess bytes than these.</summary>
    public long Within(long excessBytes) => Bytes + Math.Min(excessBytes / Weight, long.MaxValue - Bytes);

    public long ExcessOf(long recordBytes) => Math.Max(0, recordBytes - Bytes) * Weight;
}
