namespace FlyMQ.Storage.Segments;

/// <summary>What memory holds of a segment's two indexes.</summary>
/// <param name="Offsets">The end of the offset index.</param>
/// <param name="Times">The end of the time index.</param>
/// <param name="ReplacesFiles">The files are lost or wrong, although a start takes them for whole. They are replaced as a whole.</param>
/// <param name="DamagedAt">The position of a damaged batch, which no entry can follow; −1 if there is none.</param>
/// <param name="IsUnread">The disk could not read that batch.</param>
internal sealed record IndexEnds(IndexEnd<OffsetEntry> Offsets, IndexEnd<TimeEntry> Times, bool ReplacesFiles = false, long DamagedAt = -1, bool IsUnread = false)
{
    /// <summary>Every checkpoint repeats the samples of every log, so they have to be few.</summary>
    private const int MaxSamples = 16;

    public IndexEntries Count => new(Offsets.Count, Times.Count);

    public int Bytes => Offsets.Bytes + Times.Bytes;

    /// <summary>True when entries can be appended to the files, and there are some.</summary>
    public bool CanBeWritten => !ReplacesFiles && DamagedAt < 0 && (Offsets.Count > Offsets.Written || Times.Count > Times.Written);

    /// <summary>Adds an entry to the time index, unless the last one says the same.</summary>
    /// <param name="greatest">The greatest timestamp so far; −1 when no batch has one.</param>
    public void AddTime(TimeEntry greatest)
    {
        if (greatest.TimestampMs > (Times.Last?.TimestampMs ?? -1))
        {
            Times.Add(greatest);
        }
    }

    /// <summary>Picks some of the entries that the files lack.</summary>
    /// <param name="intervalBytes">The least bytes of the log between two samples, and between the files' last entry and the first sample.</param>
    public IndexSample[] Sample(int intervalBytes)
    {
        var samples = new List<IndexSample>();
        var before = Offsets.Written > 0 ? Offsets.At(Offsets.Written - 1) : default;
        for (var i = Offsets.Written; i < Offsets.Count && samples.Count < MaxSamples; i++)
        {
            var entry = Offsets.At(i);
            if (entry.Position - before.Position >= intervalBytes && Times.TryFind(entry.LastOffset, static (time, last) => time.LastOffset <= last, out var greatest))
            {
                samples.Add(new IndexSample(entry, greatest ?? new TimeEntry(-1, 0)));
                before = entry;
            }
        }

        return [.. samples];
    }

    /// <summary>Adds the samples that lie after the last entry.</summary>
    public void Add(IReadOnlyList<IndexSample> samples)
    {
        foreach (var (batch, greatest) in samples)
        {
            if (Offsets.Last is not { } last || batch.Follows(last))
            {
                Offsets.Add(batch);
                AddTime(greatest);
            }
        }
    }

    /// <inheritdoc cref="IndexEnd{T}.After"/>
    public IndexEnds After(IndexEntries inFiles) => this with { Offsets = Offsets.After(inFiles.Offsets), Times = Times.After(inFiles.Times), ReplacesFiles = false };
}
