using System.Globalization;

namespace FlyMQ.Security.Audit.Reading;

/// <summary>
/// Joins the trails of a cluster's nodes by time. A cursor is a time in microseconds since 1970, so it holds on every
/// node, also when another has gone. That needs <see cref="AuditOptions.HasDistinctTimes"/>.
/// </summary>
public static class MergedTrails
{
    /// <summary>A smaller cursor, a time before 2001, is the number of a line.</summary>
    public const long FirstCursor = 1_000_000_000_000_000;

    /// <summary>The HTTP header that names the nodes whose events an answer lacks.</summary>
    public const string MissingNodesHeader = "FlyMQ-Missing-Nodes";

    /// <summary>
    /// A file in the data folder of a cluster's node. It has the address of its admin API, or is empty.
    /// </summary>
    public const string AdminUrlFile = "admin-url";

    private static readonly long LastCursor =
        (DateTimeOffset.MaxValue - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;

    // The texts of times have one length, and sort as the times do.
    private static readonly Comparer<AuditRecord> OldestFirst = Comparer<AuditRecord>.Create(
        (a, b) =>
            string.CompareOrdinal(a.Timestamp, b.Timestamp) is not 0 and var byTime
                ? byTime
                : (a.NodeId, a.Seq).CompareTo((b.NodeId, b.Seq))
    );

    private static readonly Comparer<AuditRecord> NewestFirst = Comparer<AuditRecord>.Create(
        (a, b) => OldestFirst.Compare(b, a)
    );

    /// <summary>The cursor of the page that begins beyond an event.</summary>
    /// <exception cref="InvalidDataException">The event's time was damaged.</exception>
    public static long CursorOf(AuditRecord record) =>
        DateTimeOffset.TryParse(
            record.Timestamp,
            CultureInfo.InvariantCulture,
            DateTimeStyles.AssumeUniversal,
            out var time
        )
            ? (time - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond
            : throw new InvalidDataException($"Line {record.Seq} of node {record.NodeId} has no time.");

    /// <summary>Joins pages of <see cref="AuditReader.PageByTime"/> that were asked for in the same way.</summary>
    public static AuditPage Page(IReadOnlyList<AuditPage> pages, int limit, bool oldestFirst)
    {
        List<AuditRecord> all = [.. pages.SelectMany(page => page.Records).Order(Order(oldestFirst))];
        // Beyond the end of a trail's page, that trail may have further events.
        var ends = pages.Where(page => page.Next is not null).Select(page => page.Records[^1]).ToList();
        var count = 0;
        for (var bytes = 0; count < Math.Min(limit, all.Count) && bytes < AuditReader.MaxBytesPerPage; )
        {
            var record = all[count++];
            bytes += record.Bytes;
            if (ends.Exists(end => ReferenceEquals(end, record)))
            {
                break;
            }
        }

        count = WithoutDividingTime(all, count);
        return new AuditPage(all[..count], count < all.Count || ends.Count > 0 ? CursorOf(all[count - 1]) : null);
    }

    /// <summary>All events of several trails, the oldest first. The lines of each trail keep their order.</summary>
    public static IEnumerable<AuditRecord> All(IReadOnlyList<IEnumerable<AuditRecord>> trails)
    {
        List<IEnumerator<AuditRecord>> readers = [.. trails.Select(trail => trail.GetEnumerator())];
        try
        {
            var open = readers.FindAll(reader => reader.MoveNext());
            while (open.MinBy(reader => reader.Current, OldestFirst) is { } oldest)
            {
                yield return oldest.Current;
                if (!oldest.MoveNext())
                {
                    open.Remove(oldest);
                }
            }
        }
        finally
        {
            readers.ForEach(reader => reader.Dispose());
        }
    }

    internal static IComparer<AuditRecord> Order(bool oldestFirst) => oldestFirst ? OldestFirst : NewestFirst;

    internal static AuditQuery Beyond(AuditQuery query, long? cursor, bool oldestFirst)
    {
        if (cursor is not { } micros)
        {
            return query;
        }

        var ticks = (Math.Clamp(micros, 0, LastCursor - 1) + (oldestFirst ? 1 : 0)) * TimeSpan.TicksPerMicrosecond;
        var time = DateTimeOffset.UnixEpoch.AddTicks(ticks);
        return oldestFirst
            ? query with
            {
                Start = query.Start > time ? query.Start : time,
            }
            : query with
            {
                End = query.End < time ? query.End : time,
            };
    }

    // Nodes may have events of the same microsecond. They all go to the next page, unless this one would be empty.
    private static int WithoutDividingTime(List<AuditRecord> all, int count)
    {
        if (count == all.Count || all[count].Timestamp != all[count - 1].Timestamp)
        {
            return count;
        }

        var time = all[count].Timestamp;
        var first = all.FindIndex(record => record.Timestamp == time);
        return first > 0 ? first : all.FindLastIndex(record => record.Timestamp == time) + 1;
    }
}
