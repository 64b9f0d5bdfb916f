using FlyMQ.Coordination.Groups.Share;
using FlyMQ.Metadata;
using FlyMQ.Partitions;
using FlyMQ.Records;
using FlyMQ.ShareGroups.Leaders;
using FlyMQ.ShareGroups.Sessions;
using FlyMQ.ShareGroups.Windows;

namespace FlyMQ.ShareGroups.Reports;

/// <summary>
/// Tells administrators what this node knows of a share group's records. It loads no window and keeps none alive, so
/// looking at a queue changes nothing.
/// </summary>
public static class QueueReadings
{
    /// <summary>A group's positions, in the order of topics and partitions. For the owner of the group's shard.</summary>
    public static List<QueuePlace> PlacesOf(ShareGroup group, ClusterImage image) =>
        [
            .. group
                .Positions.Partitions.Select(p =>
                    image.TopicOrNull(p.Key.TopicId) is { } topic && p.Value.Head is { NextOffset: >= 0 } head
                        ? new QueuePlace(topic.Name, p.Key.Partition, head.StateEpoch, head.NextOffset)
                        : null
                )
                .OfType<QueuePlace>()
                .OrderBy(place => place.Topic, StringComparer.Ordinal)
                .ThenBy(place => place.Partition),
        ];

    /// <summary>A group's stored state in some places. For the owner of the group's shard. The result never changes.</summary>
    public static List<(QueuePlace Place, ShareState State)> StatesOf(
        ShareGroup group,
        QueueQuestion question,
        ClusterImage image
    ) =>
        [
            .. from place in question.Places
            let id = new TopicIdPartition(image.TopicOrNull(place.Topic)?.Id ?? Guid.Empty, place.Partition)
            let position = @group.Positions.Partitions.GetValueOrDefault(id)
            where position?.Head is { NextOffset: >= 0 }
            select (place, new ShareState(position.Head!, [.. position.Pages])),
        ];

    public static QueueReport OfStored(
        List<(QueuePlace Place, ShareState State)> stored,
        QueueQuestion question,
        ShareRules rules,
        DateTimeOffset now
    )
    {
        var time = new ShareTime(NowMs: 0, now.ToUnixTimeMilliseconds());
        Dictionary<int, ShareSession> nobody = [];
        List<QueuePart> parts = [];
        foreach (var (place, state) in stored)
        {
            var content = new QueueTally(place, question, time, nobody).Of(state, rules);
            question = After(content, question);
            parts.Add(new QueuePart(place.Topic, place.Partition, Log: null, content));
        }

        return new QueueReport(parts);
    }

    /// <summary>The places that this node leads.</summary>
    public static QueueReport OfLed(ShareServices services, string group, QueueQuestion question)
    {
        var sessions = services.Sessions.Of(group);
        List<QueuePart> parts = [];
        foreach (var place in question.Places)
        {
            if (services.Parts.Partitions.Find(place.Topic, place.Partition) is not { View.IsLeader: true } led)
            {
                continue;
            }

            var share = services.Shares.Find(new ShareKey(group, led.Id));
            var content = share is null ? null : ContentOf(share, place, question, sessions);
            question = content is null ? question : After(content, question);
            var log = LogOf(led, content?.NextOffset ?? place.NextOffset, place.CountFrom);
            parts.Add(new QueuePart(place.Topic, place.Partition, log, content));
        }

        var lastMs = sessions.Values.Select(session => session.Activity.LastMs).DefaultIfEmpty(-1).Max();
        var nowMs = services.Parts.Time.GetElapsedTime(0).TotalMilliseconds;
        return new QueueReport(parts, lastMs < 0 ? null : Math.Max(0, nowMs - lastMs) / 1000);
    }

    private static QueueLog LogOf(Partition led, long next, long? countFrom)
    {
        var view = led.View;
        long RecordsIn(long first, long last)
        {
            var start = Offset.Max(new Offset(first), view.LogStartOffset);
            var end = Offset.Min(new Offset(last), view.HighWatermark);
            return start < end ? end - start - led.SkippedBetween(start, end) : 0;
        }

        return new QueueLog(
            view.LogStartOffset.Value,
            RecordsIn(Math.Max(next, countFrom ?? 0), long.MaxValue),
            countFrom is { } from ? RecordsIn(next, from) - RecordsIn(from, next) : null
        );
    }

    /// <returns>Null if the share has no window, or one that has yet to learn of a reset.</returns>
    private static QueueContent? ContentOf(
        LedShare share,
        QueuePlace place,
        QueueQuestion question,
        Dictionary<int, ShareSession> sessions
    )
    {
        Func<QueueContent>? count = null;
        share.Change(window =>
        {
            if (window.Changes.StateEpoch == place.StateEpoch)
            {
                window.SkipDeleted(share.Partition.View.LogStartOffset.Value, share.Now());
                count = new QueueTally(place, question, share.Now(), sessions).Begin(window);
            }
        });
        return count is null ? null : count() with { LetterProblem = share.LetterProblem };
    }

    /// <summary>The question for the next place.</summary>
    private static QueueQuestion After(QueueContent content, QueueQuestion question) =>
        question with
        {
            Limit = question.Limit - content.Listed.Count,
            Dead = question.Dead is { } dead
                ? dead with
                {
                    Limit = dead.Limit - (content.Dead?.Listed.Count ?? 0),
                }
                : null,
        };
}
