using System.Collections.Immutable;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Mirroring.Control;

namespace FlyMQ.Mirroring.Rules;

/// <summary>
/// Decides which transactions a forced promotion keeps. One with a marker below the savepoint is whole, and so are its
/// producer's earlier ones. Their other markers may lie beyond it, and are told by their epochs and times. Pure.
/// </summary>
public static class WithdrawalRules
{
    /// <summary>
    /// Under version 1 of Kafka's transactions, each broker gives a marker its own time, and nothing else names the
    /// transaction. A savepoint's proof covers twice this much more, so that the line can be drawn in a pause.
    /// </summary>
    public static readonly TimeSpan MarkersSpread = TimeSpan.FromMilliseconds(100);

    private const string Unproven = "transactions_unproven";

    /// <param name="copying">All topics that the mirror still copies.</param>
    /// <param name="promoted">Those of them that are promoted now.</param>
    /// <param name="copied">With the producers of all partitions.</param>
    public static ImmutableArray<KeptTransactions> Decide(
        IReadOnlyList<TopicImage> copying,
        IReadOnlyList<TopicImage> promoted,
        CopiedEnds copied,
        Findings warnings
    )
    {
        var tails = copying.SelectMany(topic => TailsOf(topic, copied)).ToLookup(tail => tail.ProducerId);
        Dictionary<long, MarkerTime> lines = [];
        var close = 0;
        foreach (var producer in tails)
        {
            (lines[producer.Key], var isClose) = LineOf(producer);
            close += isClose ? 1 : 0;
        }

        // An earlier promotion at this savepoint has seen topics that are no longer in the mirror.
        var earlier = copying.Select(topic => topic.Mirror!.Savepoint?.Kept).FirstOrDefault(kept => kept is not null);
        lines = earlier?.ToDictionary(kept => kept.ProducerId, kept => kept.UpTo) ?? lines;
        foreach (var topic in promoted)
        {
            Warn(topic, [.. TailsOf(topic, copied)], lines, warnings);
        }

        WarnOfRestored(copying, copied, warnings);
        if (promoted.Any(topic => TailsOf(topic, copied).Any()))
        {
            WarnOfOthers(copying, promoted.Count, copied, close, warnings);
        }

        return earlier
            ??
            [
                .. from line in lines
                where tails[line.Key].Any(tail => tail.Later is [var first, ..] && !first.IsAfter(line.Value))
                orderby line.Key
                select new KeptTransactions(line.Key, line.Value),
            ];
    }

    /// <summary>For a forced promotion that withdraws nothing.</summary>
    public static void WarnOfKeeping(IEnumerable<TopicImage> topics, CopiedEnds copied, Findings warnings)
    {
        foreach (var topic in topics)
        {
            if (
                Enumerable.Range(0, topic.Partitions.Length).Any(p => copied.Of(topic.Name, p)?.HasTransactions == true)
            )
            {
                warnings.Note(Unproven, $"{topic.Name} may have parts of transactions.", topic.Name);
            }
        }
    }

    private static IEnumerable<ProducerTail> TailsOf(TopicImage topic, CopiedEnds copied) =>
        Enumerable.Range(0, topic.Partitions.Length).SelectMany(p => copied.Of(topic.Name, p)?.Producers ?? []);

    /// <summary>The last marker that stays, and whether the next follows so soon that both may end one transaction.</summary>
    private static (MarkerTime Line, bool IsClose) LineOf(IEnumerable<ProducerTail> tails)
    {
        var saved = tails.Select(tail => tail.Saved).Aggregate((a, b) => a.IsAfter(b) ? a : b);
        var spreadMs = (long)MarkersSpread.TotalMilliseconds;
        long[] times =
        [
            saved.TimestampMs,
            .. tails
                .SelectMany(tail => tail.Later)
                .Where(later => later.Epoch == saved.Epoch && later.IsAfter(saved))
                .Select(later => later.TimestampMs)
                .Order(),
        ];
        var (lastMs, pauseMs) = times
            .Select((ms, i) => (Ms: ms, PauseMs: i + 1 < times.Length ? times[i + 1] - ms : long.MaxValue))
            .TakeWhile(marker => marker.Ms - saved.TimestampMs <= spreadMs)
            .MaxBy(marker => marker.PauseMs);
        return (saved with { TimestampMs = lastMs }, pauseMs <= spreadMs);
    }

    private static void Warn(
        TopicImage topic,
        List<ProducerTail> tails,
        Dictionary<long, MarkerTime> lines,
        Findings warnings
    )
    {
        var savepoint = topic.Mirror!.Savepoint;
        if (savepoint is not { IsProven: true } && tails.Count > 0)
        {
            var summary =
                $"{topic.Name} may have parts of transactions, because the copy has not caught up with the source lately.";
            warnings.Note(Unproven, summary, topic.Name);
        }

        var withdrawn = savepoint is null
            ? 0
            : tails.Where(tail => tail.LastCommit.IsAfter(LineFor(tail))).DistinctBy(tail => tail.ProducerId).Count();
        if (withdrawn > 0)
        {
            var summary =
                $"The last committed transactions of {withdrawn} producer(s) in {topic.Name} are aborted, because other "
                + "partitions may lack their records. read_uncommitted still shows them, and groups repeat their input.";
            warnings.Note("transactions_withdrawn", summary, topic.Name);
        }

        if (tails.Exists(tail => tail.Open is { } open && LineFor(tail).IsAfter(open) && LacksMarker(tail)))
        {
            var summary = $"{topic.Name} has an open transaction that may have been committed in other partitions.";
            warnings.Note(Unproven, summary, topic.Name);
        }

        if (
            tails.Exists(tail =>
                tail.Later.Prepend(tail.Saved).Zip(tail.Later).Any(two => two.First.IsAfter(two.Second))
            )
        )
        {
            var summary =
                $"{topic.Name} may have parts of transactions, because the times of their markers have gone back at the source.";
            warnings.Note(Unproven, summary, topic.Name);
        }

        MarkerTime LineFor(ProducerTail tail) => lines.GetValueOrDefault(tail.ProducerId, MarkerTime.None);

        bool LacksMarker(ProducerTail tail) => LineFor(tail).IsAfter(tail.Later is [.., var last] ? last : tail.Saved);
    }

    private static void WarnOfRestored(IReadOnlyList<TopicImage> copying, CopiedEnds copied, Findings warnings)
    {
        foreach (var topic in copying)
        {
            var shorter = (topic.Mirror!.Savepoint ?? MirrorSavepoint.Empty)
                .Partitions.Where(saved => copied.Of(topic.Name, saved.Key)?.Copied < saved.Value.End)
                .ToList();
            if (shorter is [var first, ..])
            {
                var summary =
                    $"{StatusRules.Name(topic, first.Key, shorter.Count)} has lost offsets below {first.Value.End} that it had copied, as in a restore. "
                    + "Transactions that wrote to it may be there in part, and groups may stand beyond their input.";
                warnings.Note(Unproven, summary, topic.Name);
            }
        }
    }

    private static void WarnOfOthers(
        IReadOnlyList<TopicImage> copying,
        int promoted,
        CopiedEnds copied,
        int close,
        Findings warnings
    )
    {
        foreach (var topic in copying)
        {
            var silent = Enumerable
                .Range(0, topic.Partitions.Length)
                .Where(p => copied.Of(topic.Name, p) is null || topic.Mirror![p].Stop is not null)
                .ToList();
            if (silent is [var first, ..])
            {
                var summary =
                    $"{StatusRules.Name(topic, first, silent.Count)} has stopped or does not answer. Transactions that wrote to it may be there in part.";
                warnings.Note(Unproven, summary, topic.Name);
            }
        }

        if (close > 0)
        {
            warnings.Note(
                Unproven,
                $"The transactions of {close} producer(s) follow each other closely, and are told apart by the times of their markers. "
                    + "That is exact if the source is a FlyMQ after 0.2.0. From others, one transaction of each may be there in part."
            );
        }

        if (promoted < copying.Count)
        {
            warnings.Note(
                Unproven,
                "A transaction that also wrote to a topic which stays in the mirror may show there alone, if the copy goes on."
            );
        }
    }
}
