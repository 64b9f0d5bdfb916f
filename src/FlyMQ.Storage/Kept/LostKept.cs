using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.Storage.Segments;

namespace FlyMQ.Storage.Kept;

/// <summary>The last batch of a log whose kept file is missing or too short.</summary>
/// <param name="Position">The end of that batch in its segment.</param>
/// <param name="Below">The offset of the next batch.</param>
/// <param name="Path">The kept file.</param>
internal sealed record LostKept(Segment Segment, long Position, Offset Below, string Path)
{
    /// <summary>Reads the log's places from its end. Any thread.</summary>
    /// <returns>Null if all kept files are there.</returns>
    /// <exception cref="IOException">Places cannot be read.</exception>
    public static LostKept? FindIn(PartitionLog log)
    {
        Segment[] segments;
        Offset end;
        lock (log.State.Gate)
        {
            (segments, end) = (log.State.Segments, log.State.TailStartOffset);
        }

        for (var i = segments.Length - 1; i >= 0 && end > log.StartOffset; end = segments[i--].BaseOffset)
        {
            if (FindIn(segments[i], end, log.Files) is { } lost)
            {
                return lost;
            }
        }

        return null;
    }

    private static LostKept? FindIn(Segment segment, Offset end, SegmentFiles files)
    {
        // A segment without its places is known as lost already.
        if (segment.Kept is not { } kept || !files.Files.FileExists(segment.PlacesPath) || !segment.TryRetain())
        {
            return null;
        }

        try
        {
            using var places = files.Files.Open(segment.PlacesPath, FileOpenMode.Read);
            (long Generation, long Length) file = default;
            for (var index = kept.Count - 1; index >= 0; index--)
            {
                if (PlaceEntry.Read(places, index) is not { Place: var place } entry)
                {
                    continue;
                }

                file = place.Generation == file.Generation ? file : (place.Generation, LengthOf(place.Generation));
                // The file of a batch that was cut off or replaced meanwhile is rightly gone.
                if (
                    file.Length < (long)place.Position + entry.Length
                    && PlaceEntry.Read(places, index) == entry
                    && !segment.IsUnlinked
                    && !files.HasLeft
                )
                {
                    var below = segment.Headers(entry.End).Select(h => h.BaseOffset).DefaultIfEmpty(end).First();
                    return new LostKept(segment, entry.End, below, files.Kept!.PathOf(place.Generation));
                }
            }

            return null;
        }
        finally
        {
            segment.Release();
        }

        long LengthOf(long generation)
        {
            try
            {
                using var opened = files.Files.Open(files.Kept!.PathOf(generation), FileOpenMode.Read);
                return opened.Length;
            }
            catch (IOException e) when (e is FileNotFoundException or DirectoryNotFoundException)
            {
                return 0;
            }
        }
    }
}
