using System.Buffers;
using System.Globalization;
using System.Text;
using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.Storage.Compaction;
using FlyMQ.Storage.Kept;
using FlyMQ.Storage.Segments;

namespace FlyMQ.Storage.Recovery;

/// <summary>
/// The record of what is on disk in segments: one file, replaced whole (<c>log-checkpoint</c>). Everything up to journal record <see cref="CoveredSequence"/>
/// is settled and flushed; a replay begins with the journal file of <see cref="Generation"/>. Text: a line per log, a line per fence, inline snapshot and cleaned log, a checksum.
/// </summary>
/// <param name="Fences">
/// The reasons why logs are out of service for good: records from the journal could not be appended to their segments. The journal does not keep these records, so without
/// this note the next start would take such a log for complete.
/// </param>
internal sealed record StoreCheckpoint(
    long CoveredSequence, long Generation, IReadOnlyDictionary<TopicIdPartition, LogCheckpoint> Logs, IReadOnlyDictionary<TopicIdPartition, string> Fences)
{
    public const string FileName = "log-checkpoint", CleanShutdown = "clean-shutdown";
    private const string Version = "flymq-log-checkpoint 1", Fenced = "fenced ", Producers = "producers ", Cleaned = "cleaned ", JournalBegun = "journal begun";
    private const int CrcLine = 9;

    public static readonly StoreCheckpoint None = new(0, 1, new Dictionary<TopicIdPartition, LogCheckpoint>(), new Dictionary<TopicIdPartition, string>());

    /// <summary>The journal file of <see cref="Generation"/> was on disk. Without this, a start could not tell its loss from a journal that has had no record.</summary>
    public bool IsJournalBegun { get; init; }

    /// <summary>Durable when it returns.</summary>
    public static void Write(IFiles files, string dataDir, StoreCheckpoint checkpoint)
    {
        var path = Path.Combine(dataDir, FileName);
        AtomicFile.Write(files, path, Encode(checkpoint));
    }

    /// <exception cref="InvalidDataException">The file is there and is none of ours, or damaged.</exception>
    public static StoreCheckpoint Read(IFiles files, string dataDir)
    {
        var path = Path.Combine(dataDir, FileName);
        return files.FileExists(path) ? Decode(AtomicFile.Read(files, path), path) : None;
    }

    private static ReadOnlySpan<byte> Encode(StoreCheckpoint checkpoint)
    {
        var text = new StringBuilder();
        text.Append(CultureInfo.InvariantCulture, $"{Version}\n{checkpoint.CoveredSequence} {checkpoint.Generation} {checkpoint.Logs.Count}\n");
        foreach (var (id, log) in checkpoint.Logs)
        {
            text.Append(
                CultureInfo.InvariantCulture,
                $"{id.TopicId:N} {id.Partition} {log.StartOffset} {log.HighWatermark} {log.RecoveryPoint} {log.SegmentBase} {log.SegmentBytes} {log.Entries.Offsets} {log.Entries.Times} {log.SegmentFirstTimestampMs} {log.NoProducersBelow}{NotesOf(log)}");
            AppendSamples(text, log.Samples);
            text.Append('\n');
        }

        // After the logs, where versions that know neither fences nor inline snapshots do not look.
        foreach (var (id, reason) in checkpoint.Fences)
        {
            text.Append(CultureInfo.InvariantCulture, $"{Fenced}{id.TopicId:N} {id.Partition} {reason.ReplaceLineEndings(" ")}\n");
        }

        foreach (var (id, log) in checkpoint.Logs)
        {
            if (log.Producers is { } snapshot)
            {
                text.Append(CultureInfo.InvariantCulture, $"{Producers}{id.TopicId:N} {id.Partition} {snapshot.Offset} {Convert.ToBase64String(snapshot.Bytes)}\n");
            }

            if (log.Cleaner is { } cleaner)
            {
                text.Append(CultureInfo.InvariantCulture, $"{Cleaned}{id.TopicId:N} {id.Partition} {string.Join(':', cleaner.ToNumbers())}\n");
            }
        }

        if (checkpoint.IsJournalBegun)
        {
            text.Append(JournalBegun).Append('\n');
        }

        return WithChecksum(text);
    }

    // The text never becomes one string. It may have megabytes, and such garbage causes full collections.
    private static ReadOnlySpan<byte> WithChecksum(StringBuilder text)
    {
        var (bytes, encoder) = (new ArrayBufferWriter<byte>(text.Length + CrcLine), Encoding.UTF8.GetEncoder());
        foreach (var chunk in text.GetChunks())
        {
            encoder.Convert(chunk.Span, bytes, flush: false, out _, out _);
        }

        Encoding.UTF8.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{Crc32C.Compute(bytes.WrittenSpan):x8}\n"), bytes);
        return bytes.WrittenSpan;
    }

    // At the end of the line, so that versions without it can read the line. Records are counted again in checkpoints that they write.
    private static string NotesOf(in LogCheckpoint log) => log.Notes.Count == 0
        ? ""
        : " " + string.Join(',', log.Notes.Select(n => string.Create(CultureInfo.InvariantCulture, $"{n.Base}:{n.Records}:{n.UntimedAppendMs}:{n.MaxTimestampMs}:{n.Bytes}{KeptOf(n)}")));

    private static string KeptOf(SegmentNote note) => note.Kept is null ? "" : ":" + string.Join(':', KeptSummary.ToNumbers(note.Kept));

    // After the notes, for the same reason. A log with samples has a segment, and so it has notes.
    private static void AppendSamples(StringBuilder text, IReadOnlyList<IndexSample> samples)
    {
        for (var i = 0; i < samples.Count; i++)
        {
            var (batch, greatest) = samples[i];
            text.Append(CultureInfo.InvariantCulture, $"{(i == 0 ? ' ' : ',')}{batch.LastOffset}:{batch.Position}:{greatest.TimestampMs}:{greatest.LastOffset}");
        }
    }

    private static SegmentNote[] NotesIn(string text) =>
        [.. ItemsIn(text).Select(note => new SegmentNote(new Offset(note[0]), note[1], note.Length > 2 ? note[2] : -1, note.Length > 3 ? note[3] : -1, note.Length > 4 ? note[4] : -1, KeptSummary.From(note.AsSpan(Math.Min(5, note.Length)))))];

    private static IndexSample[] SamplesIn(string text) =>
        [.. ItemsIn(text).Select(sample => new IndexSample(new OffsetEntry((int)sample[0], (int)sample[1]), new TimeEntry(sample[2], (int)sample[3])))];

    private static IEnumerable<long[]> ItemsIn(string text) => text.Split(',').Select(item => Array.ConvertAll(item.Split(':'), n => long.Parse(n, CultureInfo.InvariantCulture)));

    private static StoreCheckpoint Decode(byte[] bytes, string path)
    {
        if (bytes.Length < CrcLine || !uint.TryParse(bytes.AsSpan(bytes.Length - CrcLine, 8), NumberStyles.HexNumber, CultureInfo.InvariantCulture, out var crc)
            || Crc32C.Compute(bytes.AsSpan(0, bytes.Length - CrcLine)) != crc)
        {
            throw new InvalidDataException($"{path} is damaged: its checksum does not match.");
        }

        var lines = Encoding.UTF8.GetString(bytes).Split('\n');
        if (lines[0] != Version)
        {
            throw new InvalidDataException($"{path} was written by another version of FlyMQ: it begins with \"{lines[0]}\", expected \"{Version}\".");
        }

        var head = lines[1].Split(' ');
        var logs = new Dictionary<TopicIdPartition, LogCheckpoint>();
        var count = int.Parse(head[2], CultureInfo.InvariantCulture);
        foreach (var line in lines.Skip(2).Take(count))
        {
            var parts = line.Split(' ');
            long At(int i) => long.Parse(parts[i], CultureInfo.InvariantCulture);
            logs[IdIn(parts)] = new LogCheckpoint(
                new Offset(At(2)), new Offset(At(3)), new Offset(At(4)), new Offset(At(5)), At(6), new IndexEntries((int)At(7), (int)At(8)), At(9), new Offset(At(10)),
                parts.Length > 11 ? NotesIn(parts[11]) : [], parts.Length > 12 ? SamplesIn(parts[12]) : [], Producers: null);
        }

        foreach (var parts in LinesOf(Producers, fields: 4))
        {
            var id = IdIn(parts);
            logs[id] = logs[id] with { Producers = new InlineSnapshot(new Offset(long.Parse(parts[2], CultureInfo.InvariantCulture)), Convert.FromBase64String(parts[3])) };
        }

        foreach (var parts in LinesOf(Cleaned, fields: 3))
        {
            logs[IdIn(parts)] = logs[IdIn(parts)] with { Cleaner = CleanerProgress.From(ItemsIn(parts[2]).First()) };
        }

        var fences = LinesOf(Fenced, fields: 3).ToDictionary(IdIn, parts => parts[2]);
        return new StoreCheckpoint(long.Parse(head[0], CultureInfo.InvariantCulture), long.Parse(head[1], CultureInfo.InvariantCulture), logs, fences) { IsJournalBegun = lines is [.., JournalBegun, _, _] };

        IEnumerable<string[]> LinesOf(string prefix, int fields) =>
            lines.Skip(2 + count).Where(line => line.StartsWith(prefix, StringComparison.Ordinal)).Select(line => line[prefix.Length..].Split(' ', fields));
    }

    private static TopicIdPartition IdIn(string[] parts) => new(Guid.ParseExact(parts[0], "N"), int.Parse(parts[1], CultureInfo.InvariantCulture));
}

/// <summary>One log's part in a <see cref="StoreCheckpoint"/>.</summary>
/// <param name="RecoveryPoint">Everything below is in segments and on disk.</param>
/// <param name="SegmentBase">The segment that holds the end, and how many bytes of it are on disk for sure.</param>
/// <param name="Entries">The number of entries of that segment's indexes that are on disk for sure.</param>
/// <param name="SegmentFirstTimestampMs">The timestamp of that segment's first batch, for rolling by time; −1 when it is empty.</param>
/// <param name="NoProducersBelow">No idempotent producer was known when the log ended here; 0 when nothing is said.</param>
/// <param name="Notes">
/// All segments, with facts that no file of theirs tells for sure; of the last segment, those about its <paramref name="SegmentBytes"/>. Older versions left out segments without such facts.
/// </param>
/// <param name="Samples">Some of the last segment's index entries after <paramref name="Entries"/>.</param>
/// <param name="Producers">A snapshot at or below <paramref name="RecoveryPoint"/> that is newer than the log's snapshot files; null when there is none.</param>
/// <param name="Cleaner">Null for a log that was never cleaned and has no gaps.</param>
public readonly record struct LogCheckpoint(
    Offset StartOffset, Offset HighWatermark, Offset RecoveryPoint, Offset SegmentBase, long SegmentBytes, IndexEntries Entries,
    long SegmentFirstTimestampMs, Offset NoProducersBelow, IReadOnlyList<SegmentNote> Notes, IReadOnlyList<IndexSample> Samples, InlineSnapshot? Producers,
    CleanerProgress? Cleaner = null)
{
    public static readonly LogCheckpoint Empty = new(Offset.Zero, Offset.Zero, Offset.Zero, Offset.Zero, 0, default, -1, Offset.Zero, [], [], null);

    /// <summary>
    /// Nobody needs what lies below: it is deleted, and producers are known without it. Whoever deletes segments goes by this, and so does the next start. A power loss may bring
    /// back any of their files and not others, and producers must not be read from a log with holes: their sequences would be out of date.
    /// </summary>
    /// <param name="newestSnapshot">The newest snapshot of producers that is on disk for sure; 0 when there is none.</param>
    public Offset SuperfluousBelow(Offset newestSnapshot) => Offset.Min(StartOffset, Offset.Max(newestSnapshot, NoProducersBelow));
}

/// <summary>A checkpoint's facts about one segment.</summary>
/// <param name="Base">The segment's base offset.</param>
/// <param name="Records">The number of records; −1 while they are not counted.</param>
/// <param name="UntimedAppendMs">The latest append of a batch without a timestamp, ms since 1970; −1 if there is none.</param>
/// <param name="MaxTimestampMs">The greatest timestamp of its batches; −1 if none has one, or it is not known.</param>
/// <param name="Bytes">The length of its file; −1 if it is not known. Offsets cannot show that a cleaned segment has lost its end.</param>
/// <param name="Kept">Null if it has no kept batches.</param>
public readonly record struct SegmentNote(Offset Base, long Records, long UntimedAppendMs, long MaxTimestampMs, long Bytes = -1, KeptSummary? Kept = null);
