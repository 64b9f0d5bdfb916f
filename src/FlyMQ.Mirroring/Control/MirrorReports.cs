using FlyMQ.Admin.Contracts;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Mirroring.Copying;
using FlyMQ.Partitions;
using FlyMQ.Partitions.Mirroring;

namespace FlyMQ.Mirroring.Control;

/// <param name="Partitions">Those that the node leads.</param>
/// <param name="Check">Null on all nodes but the controller.</param>
public sealed record MirrorNodeReport(IReadOnlyList<CopiedPartition> Partitions, CheckReport? Check = null);

/// <param name="Copied">The high watermark.</param>
/// <param name="Stable">Below it no transaction is open.</param>
/// <param name="SourceEnd">Null until this leader has heard the source, like <paramref name="LagMs"/>.</param>
/// <param name="Error">Why the last fetch has failed.</param>
/// <param name="Start">The first offset here. Earlier releases tell neither this nor what follows.</param>
/// <param name="IsCompared">See <see cref="MirrorFigures.IsCompared"/>.</param>
/// <param name="Producers">Only for a report that reads the logs.</param>
/// <param name="IsFollowing">See <see cref="MirrorFigures.IsFollowing"/>.</param>
public sealed record CopiedPartition(
    string Topic,
    int Partition,
    long Copied,
    long Stable,
    long? SourceEnd = null,
    long? LagMs = null,
    string? Error = null,
    long? Start = null,
    bool? IsCompared = null,
    bool? HasTransactions = null,
    IReadOnlyList<ProducerTail>? Producers = null,
    bool? IsFollowing = null
);

/// <summary>A <see cref="FlyMQ.Mirroring.MirrorCheck"/> for another node, which has another clock.</summary>
public sealed record CheckReport(
    IReadOnlyList<MirrorFinding> Problems,
    IReadOnlyList<MirrorFinding> Notes,
    IReadOnlyList<string> Groups,
    long? AgeMs = null
);

/// <summary>Collects what this node knows of a mirror.</summary>
public static class MirrorReports
{
    public const string StillWritten = "source_still_written";

    private const int MostUncopied = 100;

    /// <param name="topics">Null for all of the mirror's, and its check.</param>
    /// <param name="readsLogs">Also finds the producers' markers. A partition that cannot be read is left out.</param>
    public static MirrorNodeReport Of(
        MirrorsFeature feature,
        string name,
        IReadOnlyList<string>? topics,
        bool readsLogs = false
    )
    {
        var image = feature.Core.Node.Metadata.Image;
        if (!image.Mirrors.TryGetValue(name, out var mirror))
        {
            return new MirrorNodeReport([]);
        }

        List<CopiedPartition> led = [];
        var figures = (feature.Copying?.Figures() ?? []).DistinctBy(f => f.Id).ToDictionary(f => f.Id);
        var own = mirror.TopicIds.Select(id => image.TopicsById[id]);
        foreach (var topic in topics is null ? own : own.IntersectBy(topics, topic => topic.Name))
        {
            for (var i = 0; i < topic.Partitions.Length; i++)
            {
                if (
                    feature.Core.Partitions.Find(new(topic.Id, i)) is { View: { IsLeader: true } view } partition
                    && TryRead(readsLogs ? partition : null, topic.Mirror!.Savepoint, out var producers)
                )
                {
                    var known = figures.GetValueOrDefault(new(topic.Id, i));
                    led.Add(
                        new CopiedPartition(
                            topic.Name,
                            i,
                            view.HighWatermark.Value,
                            partition.HasTransactions
                                ? CopiedTransactions.StableIn(view).Value
                                : view.LastStableOffset.Value,
                            known?.SourceEnd >= 0 ? known.SourceEnd : null,
                            known?.LagMs >= 0 ? known.LagMs : null,
                            known?.Error,
                            view.LogStartOffset.Value,
                            known?.IsCompared ?? false,
                            partition.HasTransactions,
                            producers,
                            known?.IsFollowing ?? false
                        )
                    );
                }
            }
        }

        HideUnproven(led, feature, image);
        var checks = feature.Checks;
        List<MirrorFinding> written =
        [
            .. checks.UncopiedOf(mirror.Id).Take(MostUncopied).Select(t => UncopiedIn(t.Topic, t.Records)),
        ];
        if (topics is not null || checks.Of(mirror.Id) is not { } check)
        {
            return new MirrorNodeReport(led, topics is null && written.Count > 0 ? new(written, [], []) : null);
        }

        long? ageMs = check.AnsweredAt is { } at
            ? (long)feature.Core.Node.Time.GetElapsedTime(at).TotalMilliseconds
            : null;
        return new MirrorNodeReport(
            led,
            new CheckReport([.. check.Problems, .. written], check.Notes, check.Groups, ageMs)
        );
    }

    /// <summary>Offsets would follow records whose warning the controller has not got yet. This looks after the ends were read.</summary>
    private static void HideUnproven(List<CopiedPartition> led, MirrorsFeature feature, ClusterImage image)
    {
        foreach (var figures in feature.Copying?.Figures() ?? [])
        {
            if (
                figures.UnprovenFrom is { } end
                && image.TopicOrNull(figures.Id.TopicId) is { Name: var topic }
                && led.FindIndex(one => one.Topic == topic && one.Partition == figures.Id.Partition) is >= 0 and var at
            )
            {
                led[at] = led[at] with
                {
                    Copied = Math.Min(led[at].Copied, end),
                    Stable = Math.Min(led[at].Stable, end),
                };
            }
        }
    }

    private static MirrorFinding UncopiedIn(string topic, long records) =>
        new(
            StillWritten,
            $"The source has {records} record(s) in {topic} that were not copied before its promotion. "
                + "Move the producer that still writes there, and bring them over.",
            topic
        );

    private static bool TryRead(Partition? partition, MirrorSavepoint? savepoint, out List<ProducerTail>? producers)
    {
        try
        {
            producers = partition is { HasTransactions: true } ? ProducerTail.Of(partition, savepoint) : null;
            return true;
        }
        catch (IOException)
        {
            // The promotion names the partition as one that has not answered.
            producers = null;
            return false;
        }
    }
}
