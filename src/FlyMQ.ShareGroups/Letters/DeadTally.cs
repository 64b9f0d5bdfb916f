using FlyMQ.Protocol.Messages.Coordinator;
using FlyMQ.ShareGroups.Reports;
using FlyMQ.ShareGroups.Windows;

namespace FlyMQ.ShareGroups.Letters;

/// <summary>Counts the dead jobs of one partition, and lists some. Pure.</summary>
internal static class DeadTally
{
    /// <param name="limit">The most that are listed.</param>
    /// <returns>Null without any.</returns>
    public static DeadContent? Of(
        IEnumerable<SharePageValue> cold,
        IEnumerable<SharePageValue.GoneRange> gone,
        QueuePlace place,
        Death reason,
        int limit
    )
    {
        var (choice, from) = (new DeadChoice(Discards: false, Reason: reason), place.CountFrom ?? 0);
        var ranges = gone.Where(range => choice.Matches(range.Death, range.DiedMs) && range.FirstOffset >= from)
            .ToList();
        var count = ranges.Sum(range => range.Count);
        List<DeadRange> listed = [];
        foreach (var page in cold)
        {
            var figures = page.Figures();
            var lists = listed.Count < limit && figures.End > place.ListFrom;
            if (figures.Dead == 0 || (!lists && reason == Death.None && figures.FirstDead >= from))
            {
                count += figures.Dead;
                continue;
            }

            foreach (var run in ColdRuns.Unpack(page.Cold).Where(run => choice.Matches(run.Death, run.TimeMs)))
            {
                count += run.Within(from, long.MaxValue).Count;
                for (
                    var offset = Math.Max(run.First, place.ListFrom);
                    offset < run.End && listed.Count < limit;
                    offset++
                )
                {
                    listed.Add(new DeadRange(offset, offset, 1, (Death)run.Death, run.TimeMs, run.Deliveries));
                }
            }
        }

        var lost =
            from range in ranges
            where range.FirstOffset >= place.ListFrom
            select new DeadRange(range.FirstOffset, range.LastOffset, range.Count, (Death)range.Death, range.DiedMs);
        return count == 0
            ? null
            : new DeadContent(count, [.. listed.Concat(lost).OrderBy(one => one.First).Take(limit)]);
    }
}
