using FlyMQ.Coordination.Groups.Share;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Mirroring.Control;
using FlyMQ.Mirroring.Source;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Coordinator;

namespace FlyMQ.Mirroring.Groups;

/// <summary>Turns a source's share groups into what their coordinators here take. Pure.</summary>
/// <param name="topics">Those that are copied, by name.</param>
internal sealed class ShareCopy(ClusterImage image, MirrorImage mirror, IReadOnlyDictionary<string, TopicImage> topics)
{
    /// <summary>Smaller ranges share a decision.</summary>
    private const int SmallBytes = 2 << 10,
        RangesOfDecision = 200;

    // A topic of dead letters may be promoted before or after the topic of its jobs.
    private ILookup<Guid, TopicImage> CopiesById =>
        field ??= image
            .Topics.Values.SelectMany(topic => topic.OriginIds, (topic, id) => (topic, id))
            .ToLookup(each => each.id, each => each.topic);

    /// <summary>Packs ranges of different partitions into decisions of bounded size.</summary>
    public static IEnumerable<MirroredGroup> Decisions(string group, IEnumerable<MirroredShare> shares) =>
        shares
            .GroupBy(share => share.Jobs?.Length > SmallBytes)
            .SelectMany(alike => alike.Chunk(alike.Key ? 1 : RangesOfDecision))
            .Select(some => new MirroredGroup(group, [], some));

    /// <summary>A position that may only move back, or begin at the partition's start.</summary>
    public MirroredShare Held(SourceGroup group, SourceOffset start, CopiedPartition led) =>
        Of(group, start) with
        {
            From = start.Offset,
            Start = led.Start ?? 0,
        };

    /// <summary>One range of a position, as far as the copy has its records.</summary>
    public MirroredShare Range(SourceGroup group, SourceOffset start, CopiedPartition led, int index)
    {
        var jobs = group.Jobs.GetValueOrDefault((start.Topic, start.Partition))
            ?? new SourceJobs(new ShareHeadValue(), [new ShareJobsValue { Until = long.MaxValue }]);
        var share = Of(group, start);
        var next = Math.Min(share.NextOffset, led.Copied);
        var letters = new ShareHeadValue
        {
            UnlistedBelow = jobs.Head.UnlistedBelow,
            UsedLetters =
            [
                .. from used in jobs.Head.UsedLetters
                from topic in CopiesById[used.TopicId].Take(1)
                let end = Math.Min(used.End, CopiedEndOf(topic, used.Partition))
                where used.Start < end
                select new ShareHeadValue.LetterRange
                {
                    TopicId = topic.Id,
                    Partition = used.Partition,
                    Start = used.Start,
                    End = end,
                },
            ],
        };
        letters.TakeCompactedPart(next == share.NextOffset ? jobs.Head : new());
        var range = new ShareJobsValue
        {
            Head = VersionPrefixed.Encode(letters, version: 0),
            Until = jobs.Ranges[index].Until,
            Pages =
            [
                .. from page in jobs.Ranges[index].Pages
                let kept = JobRanges.Below(
                    VersionPrefixed.Decode<SharePageValue>(page.Value.AsMemory()),
                    jobs.Head,
                    next
                )
                where !kept.IsEmpty()
                select new ShareJobsValue.Page { Value = VersionPrefixed.Encode(kept, version: 0) },
            ],
        };
        return share with
        {
            NextOffset = next,
            From = index == 0 ? 0 : jobs.Ranges[index - 1].Until,
            Jobs = VersionPrefixed.Encode(range, version: 0),
        };
    }

    // From there on the letters of a promoted topic are others than the source's.
    private long CopiedEndOf(TopicImage topic, int partition) =>
        topic.Mirror is { IsPromoting: false }
            ? long.MaxValue
            : mirror.Promoted.GetValueOrDefault(topic.Name)?.Ends.ElementAtOrDefault(partition) ?? 0;

    private MirroredShare Of(SourceGroup group, SourceOffset start) =>
        new(
            start.Topic,
            topics[start.Topic].Id,
            start.Partition,
            group.ReadAtMs,
            group.Jobs.GetValueOrDefault((start.Topic, start.Partition))?.Head.NextOffset ?? start.Offset,
            From: 0
        );
}
