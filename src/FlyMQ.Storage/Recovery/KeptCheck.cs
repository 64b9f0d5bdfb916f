using System.Globalization;
using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.Storage.Kept;
using FlyMQ.Storage.Segments;

namespace FlyMQ.Storage.Recovery;

/// <summary>Compares a log's files with what its checkpoint says of kept batches. Changes no file.</summary>
/// <param name="logs">The lengths of the log files.</param>
/// <param name="places">The lengths of the <c>.places</c> files.</param>
internal sealed class KeptCheck(SegmentFiles files, Dictionary<Offset, long> logs, Dictionary<Offset, long> places)
{
    /// <summary>The segments whose places are lost, each with the reason.</summary>
    public Dictionary<Offset, string> Faults { get; } = [];

    /// <summary>True if a segment's newest kept file is missing. The collector and readers find the loss of another.</summary>
    public bool LacksKeptFile { get; private set; }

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
        var lacksFile = fault is null && !files.Files.FileExists(files.Kept!.PathOf(kept.LastGeneration));
        if ((fault is not null || lacksFile || mayHaveGrown) && HasBatchAt(note.Base, kept.LastPosition))
        {
            return note with { Kept = null };
        }

        if (fault is not null)
        {
            Faults[note.Base] = fault;
        }

        LacksKeptFile |= lacksFile;
        return note;
    }

    private string? FaultOf(Offset segment, KeptSummary kept)
    {
        var path = files.PathOf(segment, LogFileNames.Places);
        if (!places.TryGetValue(segment, out var length))
        {
            return $"{path} is missing";
        }

        return length < kept.PlacesBytes
            ? string.Create(
                CultureInfo.InvariantCulture,
                $"{path} is damaged: it ends at byte {length}, and {kept.PlacesBytes} bytes of it were on disk"
            )
            : null;
    }

    private bool HasBatchAt(Offset segment, int position)
    {
        using var log = files.Files.Open(files.PathOf(segment, LogFileNames.Log), FileOpenMode.Read);
        Span<byte> header = stackalloc byte[RecordBatchHeader.Size];
        return log.Read(header, position) == header.Length && header.ContainsAnyExcept((byte)0);
    }
}
