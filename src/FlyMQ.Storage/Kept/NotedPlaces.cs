using FlyMQ.Storage.Recovery;
using FlyMQ.Storage.Segments;

namespace FlyMQ.Storage.Kept;

/// <summary>The <c>.places</c> files that should exist, by their paths. Somebody may bring a lost one back.</summary>
internal sealed class NotedPlaces : Dictionary<string, KeptSummary>
{
    public void Add(PartitionLog log)
    {
        if (log.FrozenAt is { } line)
        {
            Add(log.Folder, line);
        }

        foreach (var segment in log.State.Segments)
        {
            if (segment.Kept is { } kept)
            {
                this[segment.PlacesPath] = kept;
            }
        }
    }

    /// <summary>Adds what a checkpoint says of a log, without the segments that it allows to delete.</summary>
    public void Add(string folder, LogCheckpoint line)
    {
        foreach (var note in NotesOf(line))
        {
            this[Path.Combine(folder, LogFileNames.Of(note.Base, LogFileNames.Places))] = note.Kept!;
        }
    }

    /// <summary>The segments with kept batches, without those that the checkpoint allows to delete.</summary>
    public static IEnumerable<SegmentNote> NotesOf(LogCheckpoint line) =>
        line.Notes.Where(
            (note, i) =>
                note.Kept is not null && (i + 1 == line.Notes.Count || line.Notes[i + 1].Base > line.StartOffset)
        );
}
