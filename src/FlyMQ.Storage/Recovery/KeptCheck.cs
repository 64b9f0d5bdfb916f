using System.Globalization;
using FlyMQ.Files;
using FlyMQ.Records;
using FlyMQ.Storage.Kept;
using FlyMQ.Storage.Segments;

namespace FlyMQ.Storage.Recovery;

/// <summary>Compares a log's files with what its checkpoint says of kept batches. Changes no file.</summary>
/// <param name="logs">The lengths of the log files.</param>
/// <param name="places">The lengths of the <c>.places</c> files.</param>
internal sealed class KeptCheck(SegmentFiles files, Dictionary<Offset, long> logs, Dictionary<Offset, long> places)
{
    /// <summary>The segments whose kept batches cannot be found, each with the reason.</summary>
    public Dictionary<Offset, string> Faults { get; } = [];

    /// <returns>The line without the summaries of segments that have all their bytes, as those of a backup do.</returns>
    public LogCheckpoint Check(LogCheckpoint line, bool clean) =>
        line.Notes.All(note => note.Kept is null)
            ? line
            : line with
            {
                Notes =
                [
                    .. line.Notes.Select(note => Check(note, mayHaveGrown: !clean && note.Base == line.SegmentBase)),
                ],
            };

    // A segment from a backup may have got places of its own since the checkpoint.
    private SegmentNote Check(SegmentNote note, bool mayHaveGrown)
    {
        if (note.Kept is not { } kept || !logs.ContainsKey(note.Base))
        {
            return note;
        }

        var fault = FaultOf(note.Base, kept);
        if ((fault is not null || mayHaveGrown) && HasBatchAt(note.Base, kept.LastPosition))
        {
            return note with { Kept = null };
        }

        if (fault is not null)
        {
            Faults[note.Base] = fault;
        }

        return note;
    }

    private string? FaultOf(Offset segment, KeptSummary kept)
    {
        var path = files.PathOf(segment, LogFileNames.Places);
        if (!places.TryGetValue(segment, out var length))
        {
            return $"{path} is missing";
        }

        if (length < kept.PlacesBytes)
        {
            return string.Create(
                CultureInfo.InvariantCulture,
                $"{path} is damaged: it ends at byte {length}, and {kept.PlacesBytes} bytes of it were on disk"
            );
        }

        // One file shows a folder that was copied without its journal. Readers and the scrubber find the loss of another.
        var newest = files.Kept!.PathOf(kept.LastGeneration);
        return files.Files.FileExists(newest)
            ? null
            : $"{files.PathOf(segment, LogFileNames.Log)} has batches in {newest}, which is missing";
    }

    private bool HasBatchAt(Offset segment, int position)
    {
        using var log = files.Files.Open(files.PathOf(segment, LogFileNames.Log), FileOpenMode.Read);
        Span<byte> header = stackalloc byte[RecordBatchHeader.Size];
        return log.Read(header, position) == header.Length && header.ContainsAnyExcept((byte)0);
    }
}
