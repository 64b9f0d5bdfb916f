using FlyMQ.Metadata.Tiers;
using FlyMQ.Records;
using FlyMQ.Tiering.Formats;

namespace FlyMQ.Cluster.Tests.Model.Tiering;

/// <param name="Page">Null if the manifest lists the range itself.</param>
internal sealed record StoredRange(ManifestEntry Entry, byte[] Data, ObjectId? Page)
{
    public IEnumerable<(RecordBatchHeader Header, List<KeyedRecord> Records)> Batches()
    {
        for (var reader = new RecordBatchReader(Data); reader.MoveNext(); )
        {
            yield return (
                reader.Header,
                reader.Header.IsControl ? [] : KeyedRecord.AllOf(reader.Current, reader.Header)
            );
        }
    }
}

/// <summary>Compares the table of keys that the bucket has of a compacted partition with the ledger's, after each commit.</summary>
internal sealed class BucketTables(World world)
{
    private readonly Dictionary<Ledger, (TierPointer Pointer, List<StoredRange> Ranges)> _before = [];

    public void Check(Ledger ledger, TierPointer pointer, List<StoredRange> ranges, bool hasLostObjects)
    {
        var history = ledger.Keys!;
        Dictionary<byte, KeyedRecord> table = [];
        var records = ranges.SelectMany(range => range.Batches()).SelectMany(batch => batch.Records);
        foreach (var record in records.Where(record => record.Offset >= pointer.Start.Value))
        {
            if (
                record.Offset < pointer.CleanedBelow.Value
                && (!history.IsCommitted(record) || table.ContainsKey(record.Key))
            )
            {
                ledger.Fail($"Unclean: the bucket has {record}, which is aborted or not its key's first.");
            }

            if (history.IsCommitted(record))
            {
                table[record.Key] = record;
            }
        }

        foreach (
            var latest in history.SurelyLatest.Where(r =>
                r.Offset >= pointer.Start.Value && r.Offset < pointer.End.Value
            )
        )
        {
            if (table.TryGetValue(latest.Key, out var found) ? found != latest : latest.Value is not null)
            {
                ledger.Fail(
                    $"{(latest.Value is null ? "Resurrected" : "Lost")}: the bucket has [{found}] in the place of {latest}."
                );
            }
        }

        // A mended manifest has the numbers of records from the indexes, which only know an upper bound.
        Assert.All(ranges, range =>
            Assert.InRange(
                range
                    .Batches()
                    .Sum(batch => batch.Records.Count(r => !hasLostObjects || r.Offset >= range.Entry.Base.Value)),
                hasLostObjects ? 0 : range.Entry.Records,
                range.Entry.Records
            )
        );
        if (
            _before.TryGetValue(ledger, out var before)
            && before.Pointer.Since == pointer.Since
            && before.Pointer.Start == pointer.Start
        )
        {
            CountChanges(before.Ranges, ranges, isCleaned: pointer.Rewrites > before.Pointer.Rewrites);
        }

        _before[ledger] = (pointer, ranges);
        if (
            pointer.Rewrites == 0
            && ranges.Exists(range => range.Batches().Any(batch => batch.Header.HasDeleteHorizon))
        )
        {
            world.Count(Happening.TieredAfterLocalCleaning);
        }
    }

    private void CountChanges(List<StoredRange> before, List<StoredRange> after, bool isCleaned)
    {
        if (!isCleaned)
        {
            return;
        }

        world.Count(Happening.BucketCleaned);
        CountIfFewer(Happening.RangesJoined, ranges => ranges.Count);
        CountIfFewer(Happening.PagesJoined, ranges => ranges.Select(range => range.Page).Distinct().Count());
        CountIfFewer(Happening.TieredMarkerGone, ranges => ranges.Sum(r => r.Batches().Count(b => b.Header.IsControl)));
        CountIfFewer(Happening.TieredTombstoneGone, ranges =>
            ranges.SelectMany(r => r.Batches()).SelectMany(b => b.Records).DistinctBy(r => r.Key).Count()
        );
        if (after.Exists(range => range.Batches().Last().Header.NextOffset < range.Entry.End))
        {
            world.Count(Happening.GapAtRangeEnd);
        }

        void CountIfFewer(Happening happening, Func<List<StoredRange>, int> count)
        {
            if (count(after) < count(before))
            {
                world.Count(happening);
            }
        }
    }
}
