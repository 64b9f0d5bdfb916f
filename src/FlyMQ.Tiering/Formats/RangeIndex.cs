using System.Collections.Immutable;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Records;
using FlyMQ.Storage;

namespace FlyMQ.Tiering.Formats;

/// <summary>Whole batches in a range's data.</summary>
/// <param name="End">The offset after its last record.</param>
/// <param name="Crc">The CRC-32C of its bytes. A batch's own leaves out its offset, its length and its epoch.</param>
public readonly record struct Block(Offset End, int Position, int Bytes, long MaxTimestampMs, uint Crc)
{
    /// <summary>The offsets at its end for which compaction has left at most headers.</summary>
    public long EmptyOffsets { get; init; }
}

/// <summary>Divides a range's data into blocks.</summary>
/// <param name="Aborted">Every aborted transaction that overlaps the range.</param>
public sealed record RangeIndex(ImmutableArray<Block> Blocks, ImmutableArray<AbortedTransaction> Aborted)
{
    /// <summary>The range's end, if compaction has left no batch there. It lets a repair tell that from a lost range.</summary>
    public Offset CleanedEnd { get; init; }

    public Offset RangeEnd => Offset.Max(CleanedEnd, Blocks[^1].End);

    /// <summary>The place of the first block that reaches beyond an offset.</summary>
    public int PlaceOf(Offset offset) => Blocks.Count(block => block.End <= offset);

    public List<AbortedTransaction> AbortedBetween(Offset from, Offset upTo) =>
        [.. Aborted.Where(aborted => aborted.LastOffset >= from && aborted.FirstOffset < upTo)];

    public static void Write(MetadataWriter writer, RangeIndex index)
    {
        writer.List(index.Blocks, static (w, block) =>
        {
            w.Int(block.End.Value);
            w.Int(block.Position);
            w.Int(block.Bytes);
            w.Int(block.MaxTimestampMs);
            w.UInt(block.Crc);
            w.Int(block.EmptyOffsets);
        });
        writer.List(index.Aborted, static (w, aborted) =>
        {
            w.Int(aborted.ProducerId);
            w.Int(aborted.FirstOffset.Value);
            w.Int(aborted.LastOffset.Value);
            w.Int(aborted.LastStableOffset.Value);
        });
        if (index.CleanedEnd > Offset.Zero)
        {
            writer.Int(index.CleanedEnd.Value);
        }
    }

    public static RangeIndex Read(ref MetadataReader reader) =>
        new(
            reader.List(
                static (ref MetadataReader r) =>
                    new Block(new(r.Int()), r.Int32(), r.Int32(), r.Int(), (uint)r.UInt()) { EmptyOffsets = r.Int() }
            ),
            reader.List(
                static (ref MetadataReader r) =>
                    new AbortedTransaction(r.Int(), new(r.Int()), new(r.Int()), new(r.Int()))
            )
        )
        {
            CleanedEnd = new(reader.Int()),
        };
}
