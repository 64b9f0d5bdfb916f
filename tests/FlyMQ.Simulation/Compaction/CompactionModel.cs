using FlyMQ.Records;

namespace FlyMQ.Simulation.Compaction;

/// <summary>Everything that was appended to a log, and what a cleaned copy of it has to have.</summary>
internal sealed class CompactionModel
{
    /// <summary>Each at the index of its offset.</summary>
    public List<Entry> History { get; } = [];

    /// <summary>The marker that ends each transactional record's transaction, by the record's offset.</summary>
    public static Dictionary<long, Entry> MarkersOf(IEnumerable<Entry> entries)
    {
        Dictionary<long, Entry> markers = [];
        Dictionary<long, Entry> next = [];
        foreach (var entry in entries.Reverse().Where(entry => entry.Transaction >= 0))
        {
            if (entry.Marker is not null)
            {
                next[entry.Transaction] = entry;
            }
            else if (next.TryGetValue(entry.Transaction, out var marker))
            {
                markers[entry.Offset] = marker;
            }
        }

        return markers;
    }

    public long LastStableOffset(long highWatermark)
    {
        var committed = History.Take((int)highWatermark).ToList();
        var markers = MarkersOf(committed);
        return committed.Find(e => e is { Transaction: >= 0, Marker: null } && !markers.ContainsKey(e.Offset))?.Offset
            ?? highWatermark;
    }

    /// <summary>The naive map: the last record of each key below an offset that was not aborted.</summary>
    public Dictionary<string, Entry> Latest(long upTo)
    {
        var markers = MarkersOf(History);
        return History
            .Take((int)upTo)
            .Where(e => e.Marker is null && markers.GetValueOrDefault(e.Offset)?.Marker != ControlRecordType.Abort)
            .GroupBy(e => e.Key!)
            .ToDictionary(key => key.Key, key => key.Last());
    }

    /// <param name="found">What a reader has found in the log.</param>
    /// <param name="stable">The last stable offset.</param>
    /// <param name="mayExpire">Says whether a tombstone or a marker may be gone.</param>
    public void Check(List<Entry> found, long start, long stable, long cleanUpTo, Func<Entry, bool> mayExpire)
    {
        Assert.True(found.Zip(found.Skip(1)).All(pair => pair.First.Offset < pair.Second.Offset), "Out of order.");
        var offsets = found.Select(entry => entry.Offset).ToHashSet();
        var (latest, markers, foundMarkers) = (Latest(stable), MarkersOf(History), MarkersOf(found));
        // A committed record may have left its transaction.
        Assert.Equal(
            found.Select(entry =>
                entry.Transaction < 0 && markers.GetValueOrDefault(entry.Offset)?.Marker == ControlRecordType.Commit
                    ? History[(int)entry.Offset] with
                    {
                        Transaction = -1,
                    }
                    : History[(int)entry.Offset]
            ),
            found
        );
        foreach (var gone in History.Skip((int)start).Where(entry => !offsets.Contains(entry.Offset)))
        {
            var isLatest = gone.Marker is null && latest.GetValueOrDefault(gone.Key!) == gone;
            var expires = gone.Marker is not null || (isLatest && gone.Value is null);
            Assert.True(
                gone.Offset < stable && (expires ? mayExpire(gone) : !isLatest),
                $"{gone} at {gone.Offset} is lost."
            );
            Assert.False(
                isLatest && found.Exists(entry => entry.Offset < gone.Offset && entry.Key == gone.Key),
                $"The key {gone.Key} is back without its tombstone at {gone.Offset}."
            );
        }

        Assert.Equal(
            found.Select(entry => entry.Transaction < 0 ? null : markers.GetValueOrDefault(entry.Offset)),
            found.Select(entry => foundMarkers.GetValueOrDefault(entry.Offset))
        );
        var clean = found.FindAll(entry => entry.Offset < cleanUpTo && entry.Marker is null);
        Assert.Distinct(clean.Select(entry => entry.Key));
        Assert.DoesNotContain(clean, entry => entry.Transaction >= 0);
    }
}
