using System.Buffers;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.Storage.Compaction;
using FlyMQ.Tiering.Formats;

namespace FlyMQ.Tiering.Cleaning;

/// <summary>What is left of a range's batches.</summary>
/// <param name="Data">Valid until the next range is cleaned. May be empty.</param>
/// <param name="Aborted">The transactions that still have records in it.</param>
internal sealed record CleanedRange(
    ManifestEntry Source,
    ReadOnlyMemory<byte> Data,
    IReadOnlyList<AbortedTransaction> Aborted,
    PendingRemovals Removals,
    bool IsChanged
);

/// <summary>Applies the log cleaner's rules to ranges in memory, one at a time. Pure.</summary>
internal sealed class RangeCleaner(CleaningRules rules, KeyMap keys, Manifest manifest)
{
    private readonly KnownProducers _producers = new(manifest.Producers, manifest.End);
    private readonly ArrayBufferWriter<byte> _kept = new();

    /// <summary>Puts the keys of a range's committed records between two offsets into a map.</summary>
    /// <returns>The offset of the record that has found the map full; else null.</returns>
    /// <exception cref="CorruptRecordException"/>
    public static Offset? MapKeys(
        KeyMap keys,
        RangeIndex index,
        byte[] data,
        Offset from,
        Offset upTo,
        int maxOpenedBytes
    )
    {
        using var transactions = TransactionOutcomes.Of(index.Aborted);
        for (var reader = new RecordBatchReader(data); reader.MoveNext() && reader.Header.BaseOffset < upTo; )
        {
            var header = reader.Header;
            if (
                header.NextOffset <= from
                || header.IsControl
                || header.RecordCount == 0
                || transactions.IsAborted(header)
            )
            {
                continue;
            }

            using var opened = OpenedBatch.Open(reader.Current, header, maxOpenedBytes);
            foreach (var record in opened.Records)
            {
                if (!record.IsKeyNull && record.Offset >= from && !keys.TryPut(record.Key, record.Offset))
                {
                    return record.Offset;
                }
            }
        }

        return null;
    }

    /// <param name="keepsLast">The last batch stays, if only as a header. That of the last range always does.</param>
    /// <exception cref="CorruptRecordException"/>
    public CleanedRange Clean(ManifestEntry range, RangeIndex index, byte[] data, bool keepsLast)
    {
        using var transactions = TransactionOutcomes.Of(index.Aborted);
        using var cleaner = new BatchCleaner(rules, keys, transactions, _producers, manifest.EpochAt(range.Base - 1));
        var (isChanged, last) = (false, index.Blocks[^1].End);
        // Consumers that hear of an aborted transaction without its marker drop its producer's later ones too.
        SortedDictionary<long, Offset> firstAborted = [];
        _kept.ResetWrittenCount();
        _ = _kept.GetSpan(data.Length);
        for (var reader = new RecordBatchReader(data); reader.MoveNext(); )
        {
            var header = reader.Header;
            var isLast = header.NextOffset == last && (keepsLast || range.End == manifest.End);
            var batch = cleaner.Clean(reader.Current, header, isLast);
            isChanged |= !batch.Equals(reader.Current);
            _kept.Write(batch.Span);
            if (header.BaseOffset >= rules.UpTo && transactions.IsAborted(header))
            {
                firstAborted.TryAdd(header.ProducerId, header.BaseOffset);
            }
        }

        var aborted = index.Aborted.RemoveAll(each =>
            !firstAborted.TryGetValue(each.ProducerId, out var first) || each.LastOffset < first
        );
        return new CleanedRange(range, _kept.WrittenMemory, aborted, cleaner.Removals, isChanged);
    }
}
