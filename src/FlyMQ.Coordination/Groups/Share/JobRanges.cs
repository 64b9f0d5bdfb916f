using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Coordinator;

namespace FlyMQ.Coordination.Groups.Share;

/// <summary>Cuts the stored state of a share group into ranges of offsets, which a mirror copies one by one. Pure.</summary>
public static class JobRanges
{
    /// <summary>A range ends with the cold page's offsets in which it reaches this size.</summary>
    public const int RangeBytes = 256 << 10;

    private const int HotOffsets = 256;

    /// <summary>The first offset that a page may list. The page of gone jobs lies beyond all others.</summary>
    public static long StartOf(long page) =>
        page switch
        {
            >= 0 => page * HotOffsets,
            SharePageValue.GoneNumber => long.MaxValue - 1,
            _ => (SharePageValue.GoneNumber - 1 - page) * SharePageValue.ColdOffsets,
        };

    /// <summary>The range that begins at an offset, as a <see cref="ShareJobsValue"/>.</summary>
    public static byte[] Read(SharePosition? position, long from)
    {
        var head = position?.Head ?? new ShareHeadValue { NextOffset = -1 };
        var range = new ShareJobsValue { Head = VersionPrefixed.Encode(head, version: 0), Until = long.MaxValue };
        var bytes = 0L;
        var blocks = (position?.Pages ?? [])
            .Where(page => StartOf(page.Number) >= from)
            .GroupBy(page => StartOf(page.Number) / SharePageValue.ColdOffsets)
            .OrderBy(block => block.Key);
        foreach (var block in blocks)
        {
            if (bytes >= RangeBytes)
            {
                range.Until = block.Key * SharePageValue.ColdOffsets;
                break;
            }

            foreach (var page in block)
            {
                range.Pages.Add(new() { Value = VersionPrefixed.Encode(page, version: 0) });
                bytes += range.Pages[^1].Value.Length;
            }
        }

        return VersionPrefixed.Encode(range, version: 0);
    }

    /// <summary>The jobs of a page that count under its head, and lie below an offset.</summary>
    public static SharePageValue Below(SharePageValue page, ShareHeadValue head, long offset) =>
        new()
        {
            Number = page.Number,
            MaxDelayMs = page.MaxDelayMs,
            Gone = page.Gone.FindAll(range => range.FirstOffset < offset),
            Cold =
                page.Figures().End <= offset
                    ? page.Cold
                    : ColdRuns.Pack([
                        .. ColdRuns.Unpack(page.Cold).Where(r => r.First < offset).Select(r => r.Within(0, offset)),
                    ]),
            Runs =
            [
                .. from run in page.Runs
                where run.Redrive <= head.Redrives && run.FirstOffset < offset
                select new SharePageValue.Run
                {
                    FirstOffset = run.FirstOffset,
                    Count = (short)Math.Min(run.Count, offset - run.FirstOffset),
                    Death = run.Death,
                    Deliveries = run.Deliveries,
                    IsRedriven = run.IsRedriven,
                    DueMs = run.DueMs,
                },
            ],
        };

    /// <summary>Whether a page from another cluster lists its jobs in order, and only those that belong to it.</summary>
    /// <exception cref="InvalidDataException">Its packed runs are damaged.</exception>
    public static bool IsSound(SharePageValue page)
    {
        if (page.Number is > long.MaxValue / (2 * HotOffsets) or < long.MinValue / (2 * SharePageValue.ColdOffsets))
        {
            return false;
        }

        var (isHot, isGone) = (page.Number >= 0, page.Number == SharePageValue.GoneNumber);
        if ((!isHot && page.Runs.Count > 0) || (!isGone && page.Gone.Count > 0) || (isHot && page.Cold.Length > 0))
        {
            return false;
        }

        var next = StartOf(page.Number);
        var end =
            next
            + (
                isHot ? HotOffsets
                : isGone ? 0
                : SharePageValue.ColdOffsets
            );
        var runs = isHot
            ? page.Runs.Select(run => (run.FirstOffset, (int)run.Count))
            : ColdRuns.Unpack(page.Cold).Select(run => (run.First, run.Count));
        foreach (var (first, count) in runs)
        {
            if (first < next || count <= 0 || count > end - first)
            {
                return false;
            }

            next = first + count;
        }

        return true;
    }
}
