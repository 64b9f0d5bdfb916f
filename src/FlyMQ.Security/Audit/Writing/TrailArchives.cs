using System.Globalization;
using System.IO.Compression;
using FlyMQ.Base.Clocks;
using FlyMQ.Base.Files;
using FlyMQ.Security.Audit.Reading;

namespace FlyMQ.Security.Audit.Writing;

/// <summary>Compresses archives and finds those that retention may delete. Used by one thread at a time.</summary>
internal sealed class TrailArchives(IFiles files, AuditOptions options, TimeProvider time)
{
    /// <summary>An archive stays uncompressed for this time. Shippers such as Filebeat look for renamed files only now and then, and need their last lines.</summary>
    public static readonly TimeSpan PlainTime = TimeSpan.FromMinutes(5);

    /// <summary>Whether some archives are not compressed yet.</summary>
    public bool HasPlain => Entries().Any(e => TrailNames.IsPlainArchive(e.Name));

    /// <summary>The archive that retention has read last, and the time of its newest event.</summary>
    private (string Name, DateTimeOffset Latest) _read;

    /// <summary>Compresses all archives that are not compressed yet.</summary>
    /// <param name="goesOn">Is asked before each archive, and may delete archives.</param>
    /// <param name="sparesRecent">Leaves out those that shippers may still be reading.</param>
    /// <exception cref="IOException">Some could not be compressed. They stay as they are, and can be read. The others are done.</exception>
    public void Compress(Func<bool>? goesOn = null, bool sparesRecent = false)
    {
        IOException? failure = null;
        var failed = new HashSet<string>();
        while (goesOn?.Invoke() != false && Uncompressed(sparesRecent).Where(e => !failed.Contains(e.Name)).Take(1).ToList() is [var entry])
        {
            try
            {
                Compress(entry);
            }
            catch (IOException error)
            {
                failure ??= error;
                failed.Add(entry.Name);
            }
        }

        if (failure is not null)
        {
            throw failure;
        }
    }

    // Beside the newest one, recent archives may take a quarter of the trail's bytes. A flood would otherwise push out far more history.
    private IEnumerable<FolderEntry> Uncompressed(bool sparesRecent)
    {
        var (now, newerBytes) = (time.GetUtcNow(), 0L);
        return Entries().Where(e => TrailNames.IsPlainArchive(e.Name)).Select(Archive).OrderByDescending(a => a.LastSeq)
            .SkipWhile((a, index) => sparesRecent && (now - a.ArchivedAt).Duration() < PlainTime && (index == 0 || (newerBytes += a.Entry.Length) <= options.RetentionBytes / 4))
            .Select(a => a.Entry);
    }

    private void Compress(FolderEntry entry)
    {
        // The last free bytes of a disk are for the trail itself.
        if (files.FreeBytes(options.Folder) < 2 * entry.Length)
        {
            throw new StorageFullException($"No room to compress {entry.Name}.");
        }

        var path = Path.Combine(options.Folder, entry.Name);
        var (finished, unfinished) = (path + TrailNames.Compressed, path + TrailNames.Compressed + ".tmp");
        files.Delete(unfinished);
        try
        {
            WriteCompressed(path, unfinished);
            files.Rename(unfinished, finished);
        }
        catch (IOException)
        {
            files.Delete(unfinished);
            throw;
        }

        files.SyncFolder(options.Folder);
        files.Delete(path);
    }

    private void WriteCompressed(string path, string to)
    {
        using (var target = files.Open(to, FileOpenMode.CreateNew))
        {
            using var source = new FileAsStream(files.Open(path, FileOpenMode.Read), writes: false);
            using var gzip = new GZipStream(new FileAsStream(target, writes: true), CompressionLevel.Optimal);
            source.CopyTo(gzip);
        }

        using (var target = files.Open(to, FileOpenMode.Existing))
        {
            target.Flush();
        }
    }

    /// <summary>The archives that are too old, or too many. Files that the trail has not named itself are left alone.</summary>
    /// <returns>Their names, the oldest first, and the number of their last line.</returns>
    public (IReadOnlyList<string> Names, long LastSeq) Expired()
    {
        var oldest = OldestKept();
        var entries = Entries();
        var bytes = entries.Where(e => TrailNames.HoldsLines(e.Name)).Sum(e => e.Length);
        var expired = new List<string>();
        var last = 0L;
        foreach (var (entry, archivedAt, lastSeq) in entries.Select(Archive).Where(a => a.LastSeq >= 0).OrderBy(a => a.LastSeq).ThenBy(a => a.Entry.Name, StringComparer.Ordinal))
        {
            if (bytes <= options.RetentionBytes && (archivedAt >= oldest || LatestEventOf(entry.Name) >= oldest))
            {
                break;
            }

            expired.Add(entry.Name);
            bytes -= entry.Length;
            last = lastSeq;
        }

        return (expired, last);
    }

    /// <summary>The event to write before <see cref="Delete"/>, so that a verification does not report the lines as removed.</summary>
    public static AuditEvent RetentionEvent(IReadOnlyList<string> names, long lastSeq) =>
        new(AuditType.TrailRetention, AuditOrigin.Broker, "AuditTrail:" + TrailNames.Current, "Delete")
        {
            Notes = [new("deleted_through", lastSeq.ToString(CultureInfo.InvariantCulture)), new("files", names.Count.ToString(CultureInfo.InvariantCulture))],
        };

    public void Delete(IReadOnlyList<string> names)
    {
        foreach (var name in names)
        {
            files.Delete(Path.Combine(options.Folder, name));
        }
    }

    /// <summary>Deletes the bytes of torn writes that are older than the retention.</summary>
    public void DeleteTornBytes()
    {
        var oldest = OldestKept();
        Delete([.. Entries().Where(e => TrailNames.TryReadTornBytes(e.Name, out var at) && at < oldest).Select(e => e.Name)]);
    }

    private DateTimeOffset OldestKept() => DateTimeOffset.FromUnixTimeMilliseconds(TimeOfDay.Of(time).EarliestMs).AddDays(-options.RetentionDays);

    // A release has named archives by the clock alone, which may have been years behind their events.
    private DateTimeOffset LatestEventOf(string name)
    {
        if (_read.Name != name)
        {
            var latest = DateTimeOffset.MinValue;
            using var lines = TrailLines.Open(files, Path.Combine(options.Folder, name));
            while (TrailFiles.TryNext(lines))
            {
                latest = TrailEnd.TimeOf(lines.Line.Span) is var at && at > latest ? at : latest;
            }

            _read = (name, latest);
        }

        return _read.Latest;
    }

    private static (FolderEntry Entry, DateTimeOffset ArchivedAt, long LastSeq) Archive(FolderEntry entry) =>
        TrailNames.TryReadArchive(entry.Name, out var at, out var last) ? (entry, at, last) : (entry, default, -1);

    private List<FolderEntry> Entries() => [.. files.List(options.Folder).Where(e => !e.IsFolder)];
}
