using System.Runtime.CompilerServices;
using FlyMQ.Protocol.Messages.Coordinator;

namespace FlyMQ.Partitions.Sharing;

/// <summary>
/// Brings dead records back into a window, once for each letter. The head stores the ranges of letters that are used,
/// so a redrive can be repeated whatever became of its answer.
/// </summary>
/// <param name="loaded">The head that the load has returned.</param>
internal sealed class WindowRedrives(ShareHeadValue loaded, WindowPages pages, WindowChanges changes)
{
    /// <summary>Each store writes the ranges, so the oldest is forgotten. Those that touch count as one.</summary>
    public const int MaxRanges = 16;

    private long _version;

    /// <inheritdoc cref="ShareHeadValue.Redrives"/>
    public int Count { get; private set; } = loaded.Redrives;

    /// <summary>Each change makes another list.</summary>
    public List<ShareHeadValue.LetterRange> Used { get; private set; } = loaded.UsedLetters;

    /// <summary>Makes finished records available again, with all their deliveries, once that is stored.</summary>
    /// <param name="known">The offsets that the log still has, and that the window has read.</param>
    /// <param name="room">The records that the window may still take.</param>
    /// <param name="marks">Those of a record that joins the window.</param>
    public RedriveOutcome[] Redrive(LetterList asked, (long Start, long Next) known, int room, RecordMarks marks)
    {
        // A page tells only the newest redrive from the others, so one is stored at a time.
        var usedUntil = changes.StoredVersion < _version ? asked.Start : asked.End;
        var outcomes = new RedriveOutcome[asked.Letters.Count];
        foreach (var (i, (letter, offset)) in asked.Letters.Index())
        {
            ref var record = ref pages.Find(offset);
            var isInWindow = !Unsafe.IsNullRef(ref record);

            // A letter can be read before its record is finished. It has to be asked for again, like all after it.
            outcomes[i] =
                IsUsed(asked, letter, letter + 1) ? RedriveOutcome.Earlier
                : offset < known.Start ? RedriveOutcome.Deleted
                : letter >= usedUntil ? RedriveOutcome.Later
                : isInWindow && record.State is RecordState.Dying or RecordState.Finished ? RedriveOutcome.Later
                : isInWindow || offset >= known.Next ? RedriveOutcome.Unfinished
                : room-- > 0 ? RedriveOutcome.Redriven
                : RedriveOutcome.Later;
            if (outcomes[i] == RedriveOutcome.Later)
            {
                usedUntil = Math.Min(usedUntil, letter);
            }
            else if (outcomes[i] == RedriveOutcome.Redriven)
            {
                record = ref pages.Add(offset);
                record.Marks = RecordMarks.Redriven | marks;
                changes.NoteChange(ref record);
            }
        }

        pages.Reindex();
        if (asked.Start < usedUntil && !IsUsed(asked, asked.Start, usedUntil))
        {
            Use(asked, usedUntil);
        }

        return outcomes;
    }

    private static bool IsOf(LetterList asked, ShareHeadValue.LetterRange range) =>
        (range.TopicId, range.Partition) == (asked.Partition.TopicId, asked.Partition.Partition);

    private bool IsUsed(LetterList asked, long start, long end) =>
        Used.Exists(range => IsOf(asked, range) && range.Start <= start && end <= range.End);

    private void Use(LetterList asked, long end)
    {
        var touched = Used.FindAll(range => IsOf(asked, range) && range.Start <= end && asked.Start <= range.End);
        var joined = new ShareHeadValue.LetterRange
        {
            TopicId = asked.Partition.TopicId,
            Partition = asked.Partition.Partition,
            Start = touched.Select(range => range.Start).Append(asked.Start).Min(),
            End = touched.Select(range => range.End).Append(end).Max(),
        };
        Used = [.. Used.Except(touched).TakeLast(MaxRanges - 1), joined];
        Count++;
        changes.RequestStore();
        _version = changes.Version;
    }
}
