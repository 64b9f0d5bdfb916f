using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.Storage.Segments;

namespace FlyMQ.Storage.Kept;

/// <summary>The kept batches of one segment: notes their places, and reads them. The settler writes, and any thread reads.</summary>
internal sealed class SegmentPlaces(Segment segment, SegmentFiles files) : IKeptBytes
{
    private volatile KeptSummary? _summary;
    private long _sweepsWhenUnlinked;

    /// <inheritdoc cref="Segment.Kept"/>
    public KeptSummary? Summary
    {
        get => _summary;
        set => _summary = value;
    }

    /// <summary>Called before the segment counts as unlinked. The next sweep may free its batches.</summary>
    public void NoteUnlinking() => _sweepsWhenUnlinked = files.Collector?.Sweeps ?? 0;

    /// <summary>Joins an open log file with its places. The result owns the file, which is closed on an error.</summary>
    public SegmentFile Join(IFile log, FileOpenMode mode)
    {
        var file = new SegmentFile(log, segment.LogPath, this);
        try
        {
            var kept = _summary;
            if (kept is not null || files.Files.FileExists(segment.PlacesPath))
            {
                var places = files.Files.Open(segment.PlacesPath, mode);
                Attach(file, places, kept?.Count);
                // New entries would hide the loss. A truncation may have come in between.
                if (places.Length < kept?.PlacesBytes && kept == _summary && !segment.IsUnlinked)
                {
                    throw new DamagedLogException(segment.PlacesPath, places.Length, isUnread: true);
                }
            }

            // The names may have gone between the two files, and the holes would pass for records.
            return segment.IsUnlinked ? throw Gone() : file;
        }
        catch (FileNotFoundException) when (segment.IsUnlinked)
        {
            file.Dispose();
            throw Gone();
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    /// <summary>Settler. Writes the places of batches that follow the segment's end.</summary>
    public void Keep(SegmentFile file, ReadOnlySpan<SettledBatch> batches)
    {
        var entries = new PlaceEntry[batches.Length];
        var position = segment.Size;
        for (var i = 0; i < batches.Length; position += batches[i++].Length)
        {
            entries[i] = new PlaceEntry(checked((int)position), batches[i].Length, batches[i].Kept);
        }

        if (!file.HasPlaces)
        {
            Attach(file, files.OpenOrCreate(segment.PlacesPath));
        }

        var (first, last) = (_summary?.FirstGeneration ?? entries[0].Place.Generation, entries[^1]);
        _summary = new KeptSummary(file.Keep(entries), last.Position, first, last.Place.Generation);
    }

    public void ReadAhead(IEnumerable<PlaceEntry> entries) => files.Kept!.ReadAhead(entries);

    public IFile? TryOpenToSend(long generation)
    {
        try
        {
            var kept = files.Files.SparesSentBytes
                ? files.Files.Open(files.Kept!.PathOf(generation), FileOpenMode.Read)
                : null;
            // After the open, for nothing is freed in a file that is open.
            if (!segment.IsUnlinked && !files.HasLeft)
            {
                return kept;
            }

            kept?.Dispose();
            return null;
        }
        catch (IOException)
        {
            return null;
        }
    }

    public bool TryRead(Span<byte> destination, KeptPlace place)
    {
        var path = files.Kept!.PathOf(place.Generation);
        int read;
        try
        {
            using var kept = files.Files.Open(path, FileOpenMode.Read);
            read = kept.Read(destination, place.Position);
        }
        catch (IOException e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            read = 0;
        }

        // After the read, which may have got zeros.
        if ((segment.IsUnlinked && files.Collector!.Sweeps != _sweepsWhenUnlinked) || files.IsSweptSinceLeaving)
        {
            throw Gone();
        }

        // Not for good: somebody may bring the file back.
        return read == destination.Length
            ? true
            : throw new DamagedLogException(
                path,
                place.Position + read,
                isUnread: true,
                $" It is missing or too short, and had batches of {segment.LogPath}."
            );
    }

    private RecordsGoneException Gone() => new($"{segment.LogPath} was deleted or cut off.");

    private void Attach(SegmentFile file, IFile places, int? count = null)
    {
        files.LogFiles.CountAnother();
        file.Attach(places, segment.Size, count, files.LogFiles.Unreserve);
    }
}
