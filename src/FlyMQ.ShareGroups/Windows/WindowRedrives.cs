using System.Runtime.CompilerServices;
using FlyMQ.Protocol.Messages.Coordinator;

namespace FlyMQ.ShareGroups.Windows;

/// <summary>
/// Brings back the records that dead letters name. Clients can write letters too, so the list of dead jobs decides wherever
/// the group has kept one. Any other letter counts once: the head stores the ranges of those that are used, so a redrive can be repeated whatever
/// became of its answer.
/// </summary>
/// <param name="loaded">The head that the load has returned.</param>
public sealed class WindowRedrives(ShareHeadValue loaded, WindowState state, JobFates fates)
{
    /// <summary>Each store writes the ranges. Beyond this number, a new one swallows the others of its partition.</summary>
    public const int MaxRanges = 256;

    private long _version,
        _unlistedBelow = loaded.UnlistedBefore(loaded.NextOffset);

    /// <inheritdoc cref="ShareHeadValue.Redrives"/>
    public int Count { get; private set; } = loaded.Redrives;

    /// <summary>Each change makes another list.</summary>
    public List<ShareHeadValue.LetterRange> Used { get; private set; } = loaded.UsedLetters;

    /// <summary>The offset below which a job can have died without being listed.</summary>
    public long UnlistedBelow(long nextOffset) =>
        state.Rules.ListsDead ? Math.Min(_unlistedBelow, nextOffset) : nextOffset;

    /// <summary>Keeps <see cref="UnlistedBelow"/> through a change of the rules.</summary>
    public void NoteUnlisted(long nextOffset) => _unlistedBelow = UnlistedBelow(nextOffset);

    /// <summary>Makes finished records available again, with all their deliveries, once that is stored.</summary>
    /// <param name="known">The offsets that the log still has, and that the window has read.</param>
    /// <param name="room">The records that the window may still take.</param>
    public RedriveOutcome[] Redrive(LetterList asked, (long Start, long Next) known, int room)
    {
        // A page tells only the newest redrive from the others, so one is stored at a time.
        var usedUntil = state.Changes.StoredVersion < _version ? asked.Start : asked.End;
        var unlistedBelow = state.Rules.ListsDead ? UnlistedBelow(known.Next) : long.MaxValue;
        HashSet<long> listed =
        [
            .. asked.Listed,
            .. from one in asked.Letters where one.Record >= unlistedBelow select one.Letter,
        ];
        var cold = state.Cold.RunsAt(asked.Letters.Select(one => one.Record)).ToDictionary(job => job.First);
        HashSet<long> redriven = [];
        var outcomes = new RedriveOutcome[asked.Letters.Count];
        foreach (var (i, (letter, offset)) in asked.Letters.Index())
        {
            var (isListed, isCold) = (listed.Contains(letter), cold.TryGetValue(offset, out var job));
            ref var record = ref state.Hot.Find(offset);
            RecordState? hot = Unsafe.IsNullRef(ref record) ? null : record.State;

            // A letter can be read before its record is finished. It has to be asked for again, like all after it.
            outcomes[i] = (isListed, hot) switch
            {
                (false, _) when IsUsed(asked, letter, letter + 1) => RedriveOutcome.Earlier,
                _ when redriven.Contains(offset) => RedriveOutcome.Earlier,
                _ when offset < known.Start => RedriveOutcome.Deleted,
                (false, _) when letter >= usedUntil => RedriveOutcome.Later,
                _ when isCold => job.IsDead ? RedriveOutcome.Redriven : RedriveOutcome.Unfinished,
                (_, RecordState.Dying) or (false, RecordState.Finished) => RedriveOutcome.Later,
                (_, RecordState.Waiting or RecordState.Acquired) => RedriveOutcome.Unfinished,
                _ when offset >= known.Next => RedriveOutcome.Unfinished,
                (true, _) => RedriveOutcome.Earlier,
                _ => room-- > 0 ? RedriveOutcome.Redriven : RedriveOutcome.Later,
            };
            if (outcomes[i] == RedriveOutcome.Later)
            {
                usedUntil = Math.Min(usedUntil, letter);
            }
            else if (outcomes[i] == RedriveOutcome.Redriven && isCold)
            {
                state.Cold.Put(DeadJobs.Redriven(job));
                redriven.Add(offset);
            }
            else if (outcomes[i] == RedriveOutcome.Redriven)
            {
                record = ref state.Hot.Add(offset);
                record.Marks = RecordMarks.Redriven;
                fates.ForgetFacts(ref record);
                state.Changes.NoteChange(ref record);
            }
        }

        state.Flush();
        var hasUnlisted = asked.Letters.Any(one => !listed.Contains(one.Letter));
        if (hasUnlisted && asked.Start < usedUntil && !IsUsed(asked, asked.Start, usedUntil))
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
        var touched = Used.FindAll(range =>
            IsOf(asked, range) && (Used.Count >= MaxRanges || (range.Start <= end && asked.Start <= range.End))
        );
        var joined = new ShareHeadValue.LetterRange
        {
            TopicId = asked.Partition.TopicId,
            Partition = asked.Partition.Partition,
            Start = touched.Select(range => range.Start).Append(asked.Start).Min(),
            End = touched.Select(range => range.End).Append(end).Max(),
        };
        Used = [.. Used.Except(touched), joined];
        Count++;
        state.Changes.RequestStore();
        _version = state.Changes.Version;
    }
}
