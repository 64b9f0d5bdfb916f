using FlyMQ.Admin.Contracts;
using FlyMQ.Base.Text;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Mirroring.Control;

namespace FlyMQ.Mirroring.Rules;

/// <summary>Joins the image and the nodes' reports to the status of a mirror. Pure.</summary>
public static class StatusRules
{
    /// <param name="security">How the mirror logs in, without secrets.</param>
    public static MirrorStatus Of(MirrorImage mirror, ClusterImage image, CopiedEnds ends, string security)
    {
        var (settings, findings) = (mirror.Settings, new Findings());
        List<MirroredTopicInfo> topics =
        [
            .. mirror
                .TopicIds.Select(id => image.TopicsById[id])
                .OrderBy(topic => topic.Name, StringComparer.Ordinal)
                .Select(topic => TopicOf(topic, settings.IsPaused, ends, findings)),
        ];
        NoteSettings(mirror, topics, findings);
        List<MirrorFinding> problems = [.. ends.Check?.Problems ?? [], .. findings.Problems];
        var state =
            topics.Count == 0 && mirror.IsPromoted ? "promoted"
            : settings.IsPaused ? "paused"
            : problems.Count > 0 ? "failing"
            : "copying";
        var info = new MirrorInfo(
            mirror.Name,
            state,
            settings.Bootstrap,
            security,
            mirror.SourceClusterId,
            settings.TopicPattern,
            settings.GroupPattern ?? "",
            settings.CopiesAcls,
            settings.CopiesQuotas,
            settings.ThrottleBytesPerSecond,
            settings.IsPaused,
            topics.Count,
            SumOf(topics.Select(topic => topic.LagRecords)),
            MaxOf(topics.Select(topic => topic.LagSeconds)),
            Schemas: settings.CopiesSchemas,
            SchemasFrom: settings.RegistryUrl,
            Users: settings.CopiesUsers
        );
        return new MirrorStatus(
            info,
            topics,
            [.. mirror.Ended.Keys],
            ends.Check?.Groups ?? [],
            state == "promoted" ? problems.FindAll(problem => problem.Reason == MirrorReports.StillWritten) : problems,
            [.. findings.Notes, .. ends.Check?.Notes ?? []],
            ends.Check?.AgeMs / 1000.0,
            ends.Missing,
            StaysBehind: ClusterStates.StayingBehind(settings)
        );
    }

    /// <summary>The stops and warnings that the leaders of a topic have stored. The first of each speaks for all.</summary>
    public static void AddStored(TopicImage topic, Findings findings)
    {
        var partitions = topic.Mirror!.Partitions;
        if (partitions.Where(p => p.Value.Stop is not null).ToList() is [var first, ..] stopped)
        {
            var summary = $"{Name(topic, first.Key, stopped.Count)} has stopped. {first.Value.Stop!.Text}";
            findings.Problem("partition_stopped", summary, topic.Name);
        }

        if (partitions.Where(p => p.Value.Warning is not null).ToList() is [var warned, ..] all)
        {
            findings.Note(
                "copy_may_differ",
                $"{Name(topic, warned.Key, all.Count)}: {warned.Value.Warning}",
                topic.Name
            );
        }
    }

    /// <summary>For example "Partition 3 of orders (and 2 more)".</summary>
    public static string Name(TopicImage topic, int first, int count) =>
        $"Partition {first} of {topic.Name}{(count > 1 ? $" (and {count - 1} more)" : "")}";

    private static void NoteSettings(MirrorImage mirror, List<MirroredTopicInfo> topics, Findings findings)
    {
        if (mirror.IsPromoted)
        {
            return;
        }

        PatternHints.Add(mirror.Settings, findings);
        if (mirror.Settings.IsPaused)
        {
            findings.Note("paused", "The lag in records leaves out what the source has taken since the pause.");
        }

        var pattern = TextPattern.ForTopics(mirror.Settings.TopicPattern)!;
        foreach (var topic in topics.Where(topic => topic.State != "promoting" && !pattern.IsMatch(topic.Name)))
        {
            findings.Note(
                "outside_pattern",
                $"{topic.Name} matches the pattern no more, and is copied until you promote or delete it.",
                topic.Name
            );
        }
    }

    private static MirroredTopicInfo TopicOf(TopicImage topic, bool isPaused, CopiedEnds ends, Findings findings)
    {
        List<MirroredPartitionInfo> partitions =
        [
            .. from index in Enumerable.Range(0, topic.Partitions.Length)
            let led = ends.Of(topic.Name, index)
            // While the source is not heard, nobody knows that it has nothing more.
            let isHeard = led?.Error is null && topic.Mirror![index].Stop is null
            select new MirroredPartitionInfo(
                index,
                led?.Copied,
                led?.SourceEnd,
                led?.SourceEnd is { } end && (isHeard || end > led.Copied) ? Math.Max(0, end - led.Copied) : null,
                led?.LagMs / 1000.0,
                topic.Mirror![index].Stop?.Text,
                led?.Error
            ),
        ];
        AddStored(topic, findings);
        if (partitions.FindAll(p => p is { Stopped: null, Error: not null }) is [var failed, ..] failing && !isPaused)
        {
            findings.Problem(
                "fetch_failed",
                $"{Name(topic, failed.Partition, failing.Count)}: {failed.Error}",
                topic.Name
            );
        }

        if (partitions.FindAll(p => p.CopiedOffset is null) is [var silent, ..] offline)
        {
            var summary = $"{Name(topic, silent.Partition, offline.Count)} has no leader here that answers.";
            findings.Problem("partition_offline", summary, topic.Name);
        }

        var state =
            topic.Mirror!.IsPromoting ? "promoting"
            : partitions.Exists(p => p.Stopped is not null) ? "stopped"
            : isPaused ? "paused"
            : partitions.Exists(p => p.Error is not null || p.CopiedOffset is null) ? "failing"
            : "copying";
        return new MirroredTopicInfo(
            topic.Name,
            state,
            SumOf(partitions.Select(p => p.LagRecords)),
            MaxOf(partitions.Select(p => p.LagSeconds)),
            partitions
        );
    }

    // Null is unknown, and so is a sum with it.
    private static long? SumOf(IEnumerable<long?> lags) => lags.Aggregate((long?)0, (sum, lag) => sum + lag);

    private static double? MaxOf(IEnumerable<double?> lags) =>
        lags.Aggregate((double?)0, (max, lag) => max is null || lag is null ? null : Math.Max(max.Value, lag.Value));
}
