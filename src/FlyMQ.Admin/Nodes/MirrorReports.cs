using FlyMQ.Broker;
using FlyMQ.Client.Admin;

namespace FlyMQ.Admin.Nodes;

/// <param name="Partitions">Those that the node leads.</param>
/// <param name="Check">Null on all nodes but the controller.</param>
internal sealed record MirrorNodeReport(IReadOnlyList<CopiedPartition> Partitions, CheckReport? Check = null);

/// <param name="Copied">The high watermark.</param>
/// <param name="Stable">Below it no transaction is open.</param>
/// <param name="SourceEnd">Null until this leader has heard the source, like <paramref name="LagMs"/>.</param>
/// <param name="Error">Why the last fetch has failed.</param>
internal sealed record CopiedPartition(
    string Topic,
    int Partition,
    long Copied,
    long Stable,
    long? SourceEnd = null,
    long? LagMs = null,
    string? Error = null
);

/// <summary>A <see cref="Broker.Mirroring.MirrorCheck"/> for another node, which has another clock.</summary>
internal sealed record CheckReport(
    IReadOnlyList<MirrorFinding> Problems,
    IReadOnlyList<MirrorFinding> Notes,
    IReadOnlyList<string> Groups,
    long? AgeMs = null
);

/// <summary>Collects what this node knows of a mirror.</summary>
internal static class MirrorReports
{
    /// <param name="topics">Null for all of the mirror's, and its check.</param>
    public static MirrorNodeReport Of(AdminBackend backend, string name, IReadOnlyList<string>? topics)
    {
        var image = backend.Parts.Metadata.Image;
        if (!image.Mirrors.TryGetValue(name, out var mirror))
        {
            return new MirrorNodeReport([]);
        }

        List<CopiedPartition> led = [];
        var figures = (backend.Broker.Mirroring?.Figures() ?? []).DistinctBy(f => f.Id).ToDictionary(f => f.Id);
        var own = mirror.TopicIds.Select(id => image.TopicsById[id]);
        foreach (var topic in topics is null ? own : own.IntersectBy(topics, topic => topic.Name))
        {
            for (var i = 0; i < topic.Partitions.Length; i++)
            {
                if (backend.Broker.Partitions.Find(new(topic.Id, i)) is { View: { IsLeader: true } view })
                {
                    var known = figures.GetValueOrDefault(new(topic.Id, i));
                    led.Add(
                        new CopiedPartition(
                            topic.Name,
                            i,
                            view.HighWatermark.Value,
                            view.LastStableOffset.Value,
                            known?.SourceEnd >= 0 ? known.SourceEnd : null,
                            known?.LagMs >= 0 ? known.LagMs : null,
                            known?.Error
                        )
                    );
                }
            }
        }

        if (topics is not null || backend.Broker.MirrorChecks.Of(mirror.Id) is not { } check)
        {
            return new MirrorNodeReport(led);
        }

        long? ageMs = check.AnsweredAt is { } at ? (long)backend.Parts.Time.GetElapsedTime(at).TotalMilliseconds : null;
        return new MirrorNodeReport(led, new CheckReport(check.Problems, check.Notes, check.Groups, ageMs));
    }
}
