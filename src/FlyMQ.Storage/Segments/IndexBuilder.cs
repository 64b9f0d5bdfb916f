using FlyMQ.Base.Files;

namespace FlyMQ.Storage.Segments;

/// <summary>Builds the entries that the index files lack, from the headers of the log.</summary>
internal static class IndexBuilder
{
    private const int MinIntervalBytes = 4096;

    /// <summary>A large segment gets entries with more bytes between them, so that they need little memory until they are in the files.</summary>
    private const int MaxEntries = 8192;

    /// <summary>Adds the samples, and entries for all batches after the last entry. A damaged batch ends them: readers still find the batches before it.</summary>
    /// <param name="segment">The segment.</param>
    /// <param name="log">The segment's log file.</param>
    /// <param name="ends">The entries that the files have.</param>
    /// <param name="samples">Some of the entries that follow, from a checkpoint.</param>
    /// <returns>Null when the last entry or the last sample is not that of a batch.</returns>
    public static IndexEnds? Complete(Segment segment, IFile log, IndexEnds ends, IReadOnlyList<IndexSample> samples)
    {
        // The file has no checksum, and readers believe an entry that is in memory.
        if (samples.Count > 0 && ends.Offsets.Last is { } last && !HasBatch(segment, log, last))
        {
            return null;
        }

        ends.Add(samples);
        return AddFromHeaders(segment, log, ends);
    }

    private static bool HasBatch(Segment segment, IFile log, OffsetEntry entry)
    {
        try
        {
            return entry.Position > 0 && HeaderReader.Find(segment, log, entry.Position, static _ => true)?.Header.NextOffset == segment.BaseOffset + entry.LastOffset + 1;
        }
        catch (DamagedLogException)
        {
            return false;
        }
    }

    private static IndexEnds? AddFromHeaders(Segment segment, IFile log, IndexEnds ends)
    {
        var size = segment.Size;
        var known = ends.Offsets.Last ?? default;
        var (position, sinceEntry) = ((long)known.Position, 0L);
        var interval = Math.Max(MinIntervalBytes, (size - position) / MaxEntries);
        var greatest = ends.Times.Last ?? new TimeEntry(-1, 0);
        if (known.Position > 0 && known.Position >= size)
        {
            return null;
        }

        var headers = new HeaderReader(segment, log, size);
        try
        {
            while (position < size)
            {
                var header = headers.HeaderAt(position);
                var last = (int)(header.NextOffset - segment.BaseOffset - 1);
                if (position > 0 && position == known.Position && last != known.LastOffset)
                {
                    return null;
                }

                greatest = header.MaxTimestamp > greatest.TimestampMs ? new TimeEntry(header.MaxTimestamp, last) : greatest;
                if (sinceEntry >= interval)
                {
                    ends.Offsets.Add(new OffsetEntry(last, (int)position));
                    ends.AddTime(greatest);
                    sinceEntry = 0;
                }

                sinceEntry += header.SizeInBytes;
                position += header.SizeInBytes;
            }
        }
        catch (DamagedLogException e) when (position == 0 || position != known.Position)
        {
            ends = ends with { DamagedAt = e.Position, IsUnread = e.IsUnread };
        }
        catch (DamagedLogException)
        {
            // Either the entry is wrong or the batch is damaged. Whoever begins at the segment's start will know.
            return null;
        }
        finally
        {
            headers.Dispose();
        }

        ends.AddTime(greatest);
        return ends;
    }
}
