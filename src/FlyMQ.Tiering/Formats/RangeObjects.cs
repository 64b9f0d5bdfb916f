using System.Collections.Immutable;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Partitions.Transactions;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.Storage.Compaction;

namespace FlyMQ.Tiering.Formats;

/// <summary>A new range: its entry in the manifest, and the bytes of its two objects.</summary>
internal sealed record RangeObjects(ManifestEntry Entry, ReadOnlyMemory<byte> Data, ReadOnlyMemory<byte> Index)
{
    /// <summary>The offsets of its markers and aborted records.</summary>
    public IReadOnlyList<OffsetSpan> Skipped { get; private init; } = [];

    /// <summary>Describes batches.</summary>
    /// <param name="data">At least one batch.</param>
    /// <param name="nowMs">Stands for the time of records that have none.</param>
    /// <param name="end">The range's end, if that lies beyond the last batch.</param>
    public static RangeObjects Of(
        ObjectId id,
        Offset from,
        ReadOnlyMemory<byte> data,
        IEnumerable<AbortedTransaction> aborted,
        int blockBytes,
        long nowMs,
        Offset end = default
    )
    {
        ImmutableArray<AbortedTransaction> listed = [.. aborted];
        // A transaction that a restore has cut off ends with a record, not with a marker.
        using var outcomes = TransactionOutcomes.Of(
            listed.OrderBy(each => each.FirstOffset).Select(each => each with { LastOffset = each.LastOffset + 1 })
        );
        var skipped = new OffsetSpans(TransactionIndex.SkippedSpans);
        var blocks = ImmutableArray.CreateBuilder<Block>();
        var block = new Block(from, Position: 0, Bytes: 0, MaxTimestampMs: -1, Crc: 0);
        var (hasUntimed, firstMs, records) = (false, (long?)null, 0L);
        for (var reader = new RecordBatchReader(data); reader.MoveNext(); )
        {
            var header = reader.Header;
            if (block.Bytes > 0 && block.Bytes + header.SizeInBytes > blockBytes)
            {
                blocks.Add(WithCrc(block));
                block = new Block(block.End, block.Position + block.Bytes, Bytes: 0, MaxTimestampMs: -1, Crc: 0);
            }

            if (header.IsControl || outcomes.IsAborted(header))
            {
                skipped.Add(OffsetSpan.Of(header.BaseOffset, header.NextOffset));
            }

            var isBare = header.RecordCount == 0;
            hasUntimed |= header.MaxTimestamp < 0 && !isBare;
            firstMs ??= isBare ? null : BatchPlace.Of(header, 0).TimestampMs;
            records += header.IsControl ? 0 : header.RecordCount;
            block = block with
            {
                End = header.NextOffset,
                Bytes = block.Bytes + header.SizeInBytes,
                MaxTimestampMs = Math.Max(block.MaxTimestampMs, header.MaxTimestamp),
                EmptyOffsets = isBare ? block.EmptyOffsets + (header.NextOffset - block.End) : 0,
            };
        }

        blocks.Add(WithCrc(block));
        var index = ObjectFrame.Encode(
            ObjectKind.Index,
            id,
            new RangeIndex(blocks.ToImmutable(), listed) { CleanedEnd = end > block.End ? end : Offset.Zero },
            RangeIndex.Write
        );
        var maxMs = blocks.Max(each => each.MaxTimestampMs);
        var retainedFromMs = hasUntimed ? Math.Max(maxMs, nowMs) : maxMs;
        return new RangeObjects(
            new(
                IsPage: false,
                id,
                from,
                Offset.Max(end, block.End),
                data.Length,
                index.Length,
                firstMs ?? -1,
                maxMs,
                retainedFromMs
            )
            {
                Records = records,
            },
            data,
            index
        )
        {
            Skipped = skipped.All,
        };

        Block WithCrc(Block whole) => whole with { Crc = Crc32C.Compute(data.Span.Slice(whole.Position, whole.Bytes)) };
    }
}
