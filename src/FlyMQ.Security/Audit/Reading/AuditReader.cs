using FlyMQ.Base.Files;

namespace FlyMQ.Security.Audit.Reading;

/// <summary>Finds events in <c>audit.log</c> and all archives. The memory it needs depends on the events of a page, not on the trail.</summary>
public static class AuditReader
{
    /// <summary>The most events of one page.</summary>
    public const int MaxPerPage = 1000;

    /// <summary>A page ends earlier when its events take more memory than this. Each connection to the admin API can hold a page.</summary>
    internal const int MaxBytesPerPage = 1200 * 1024;

    private const int LinesBetweenPauses = 1000;

    /// <summary>The newest events that match, or the oldest.</summary>
    /// <param name="files">The file system.</param>
    /// <param name="folder">The trail's folder.</param>
    /// <param name="query">The events that are wanted.</param>
    /// <param name="limit">The most events to return, up to <see cref="MaxPerPage"/>.</param>
    /// <param name="cursor"><see cref="AuditPage.Next"/> of the page before; null for the first page.</param>
    /// <param name="oldestFirst">The order. Use the same one for all pages.</param>
    /// <param name="pause">Called every few milliseconds while lines are read. It may wait for others, or throw to give up.</param>
    /// <exception cref="IOException">The trail cannot be read.</exception>
    public static AuditPage Page(IFiles files, string folder, AuditQuery query, int limit, long? cursor = null, bool oldestFirst = false, Action? pause = null)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(limit, MaxPerPage);
        ArgumentOutOfRangeException.ThrowIfLessThan(limit, 1);
        using var trail = TrailSnapshot.Take(files, folder);
        return oldestFirst
            ? Oldest(new Scan(trail, query, pause) { After = cursor ?? long.MinValue }, limit)
            : Newest(new Scan(trail, query, pause) { Before = cursor ?? long.MaxValue }, limit);
    }

    /// <summary>A page in the order of the events' times, which a clock that was set back makes another one than that of the lines. <see cref="MergedTrails"/> joins such pages.</summary>
    /// <param name="cursor">A time as <see cref="MergedTrails.CursorOf"/> gives it. The page begins beyond it.</param>
    /// <inheritdoc cref="Page"/>
    public static AuditPage PageByTime(IFiles files, string folder, AuditQuery query, int limit, long? cursor, bool oldestFirst, Action? pause = null)
    {
        using var trail = TrailSnapshot.Take(files, folder);
        var scan = new Scan(trail, MergedTrails.Beyond(query, cursor, oldestFirst), pause);
        var order = MergedTrails.Order(oldestFirst);
        var found = new SortedSet<AuditRecord>(order);
        var bytes = 0;
        AuditRecord? firstLeftOut = null;
        foreach (var path in oldestFirst ? trail.Paths : trail.Paths.Reverse())
        {
            var before = firstLeftOut;
            foreach (var record in scan.Of(path).Where(r => firstLeftOut is null || order.Compare(r, firstLeftOut) < 0))
            {
                bytes += found.Add(record) ? record.Bytes : 0;
                while (found.Count > limit || (found.Count > 1 && bytes > MaxBytesPerPage))
                {
                    firstLeftOut = found.Max!;
                    found.Remove(firstLeftOut);
                    bytes -= firstLeftOut.Bytes;
                }
            }

            // The page was full, and a whole further file has added nothing to it.
            if (before is not null && ReferenceEquals(before, firstLeftOut))
            {
                break;
            }
        }

        return new AuditPage([.. found], firstLeftOut is null ? null : MergedTrails.CursorOf(found.Max!));
    }

    /// <summary>All events that match, the oldest first. They are read while they are enumerated.</summary>
    /// <param name="pause">Called every few milliseconds while lines are read. It may wait for others, or throw to give up.</param>
    /// <exception cref="IOException">The trail cannot be read.</exception>
    public static IEnumerable<AuditRecord> All(IFiles files, string folder, AuditQuery query, Action? pause = null)
    {
        using var trail = TrailSnapshot.Take(files, folder);
        foreach (var record in new Scan(trail, query, pause).All())
        {
            yield return record;
        }
    }

    private static AuditPage Oldest(Scan scan, int limit)
    {
        var found = new List<AuditRecord>();
        var bytes = 0;
        foreach (var record in scan.All())
        {
            bytes += record.Bytes;
            if (found.Count == limit || (found.Count > 0 && bytes > MaxBytesPerPage))
            {
                return new AuditPage(found, found[^1].Seq);
            }

            found.Add(record);
        }

        return new AuditPage(found, Next: null);
    }

    private static AuditPage Newest(Scan scan, int limit)
    {
        var found = new List<AuditRecord>();
        var bytes = 0;
        foreach (var path in scan.Trail.Paths.Reverse())
        {
            // A file can only be read forwards, so the last matches are kept.
            var last = new Queue<AuditRecord>();
            var hasMore = false;
            foreach (var record in scan.Of(path))
            {
                last.Enqueue(record);
                bytes += record.Bytes;
                while (found.Count + last.Count > limit || (found.Count + last.Count > 1 && bytes > MaxBytesPerPage))
                {
                    bytes -= last.Dequeue().Bytes;
                    hasMore = true;
                }
            }

            found.AddRange(last.Reverse());
            if (hasMore)
            {
                return new AuditPage(found, found[^1].Seq);
            }
        }

        return new AuditPage(found, Next: null);
    }

    private sealed class Scan(TrailSnapshot trail, AuditQuery query, Action? pause)
    {
        public TrailSnapshot Trail => trail;

        public long After { get; init; } = long.MinValue;

        public long Before { get; init; } = long.MaxValue;

        public IEnumerable<AuditRecord> All() => trail.Paths.SelectMany(Of);

        public IEnumerable<AuditRecord> Of(string path)
        {
            if (IsOutside(path))
            {
                yield break;
            }

            var filter = new AuditFilter(query, After, Before);
            using var lines = trail.Open(path);
            for (var read = 1; lines is not null && TrailFiles.Next(lines); read++)
            {
                if (read % LinesBetweenPauses == 0)
                {
                    pause?.Invoke();
                }

                if (filter.Match(lines.Line.Span) is { } record)
                {
                    yield return record;
                }
            }
        }

        // The name of an archive has the time and the number of its last line.
        private bool IsOutside(string path) =>
            TrailNames.TryReadArchive(Path.GetFileName(path), out var end, out var lastSeq) && ((query.Start is { } start && end.AddSeconds(1) < start) || lastSeq <= After);
    }
}
