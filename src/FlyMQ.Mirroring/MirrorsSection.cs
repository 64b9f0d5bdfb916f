using FlyMQ.Broker.Metrics;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Mirroring.Copying;

namespace FlyMQ.Mirroring;

/// <summary>The mirrored partitions that this node leads, and the controller's checks. A cluster without mirrors has no series.</summary>
internal sealed class MirrorsSection(MirrorsFeature feature) : IMetricsSection
{
    private static readonly MetricFamily LagRecords = new(
        "flymq_mirror_lag_records",
        MetricType.Gauge,
        "Records that the source is known to have and that are not copied, in the partitions that this node leads",
        "mirror",
        "topic"
    );
    private static readonly MetricFamily LagSeconds = new(
        "flymq_mirror_lag_seconds",
        MetricType.Gauge,
        "Age of the newest state of the source that is copied whole, in the partition that is furthest behind",
        "mirror",
        "topic"
    );
    private static readonly MetricFamily Bytes = new(
        "flymq_mirror_bytes_total",
        MetricType.Counter,
        "Bytes that this node has copied from the source",
        "mirror"
    );
    private static readonly MetricFamily Stopped = new(
        "flymq_mirror_stopped_partitions",
        MetricType.Gauge,
        "Partitions led here that copy no more",
        "mirror"
    );
    private static readonly MetricFamily Problems = new(
        "flymq_mirror_problems",
        MetricType.Gauge,
        "Partitions led here whose fetches fail, and on the controller what keeps topics, offsets or rules from following",
        "mirror"
    );
    private static readonly MetricFamily Paused = new(
        "flymq_mirror_paused",
        MetricType.Gauge,
        "1 while the mirror is paused",
        "mirror"
    );
    private static readonly MetricFamily Uncopied = new(
        "flymq_mirror_uncopied_records",
        MetricType.Gauge,
        "On the controller: records that the source has in promoted topics, beyond what was copied",
        "mirror"
    );

    public IReadOnlyList<MetricFamily> Families => [LagRecords, LagSeconds, Bytes, Stopped, Problems, Paused, Uncopied];

    public async ValueTask WriteAsync(ScrapeView scrape, IMetricSink page, CancellationToken cancellation)
    {
        var image = scrape.Image;
        if (image.Mirrors.IsEmpty)
        {
            return;
        }

        List<Led> led =
        [
            .. from figures in feature.Copying?.Figures() ?? []
            let topic = image.TopicOrNull(figures.Id.TopicId)
            where topic?.Mirror is { IsPromoting: false }
            select new Led(topic!, figures),
        ];
        var own = scrape.Topics.Own.Select(topic => topic.Name).ToHashSet(StringComparer.Ordinal);
        var topics = led.Where(p => !p.IsStopped)
            .GroupBy(
                p => (p.Mirror, Topic: own.Contains(p.Topic.Name) ? p.Topic.Name : TopicSnapshot.Other),
                p => p.Figures
            )
            .OrderBy(topic => topic.Key.Mirror, StringComparer.Ordinal)
            .ThenBy(topic => topic.Key.Topic, StringComparer.Ordinal)
            .ToList();
        await ByTopicAsync(LagRecords, all => all.Sum(p => Math.Max(0, p.SourceEnd - p.Copied))).ConfigureAwait(false);
        await ByTopicAsync(LagSeconds, all => Math.Max(0, all.Max(p => p.LagMs)) / 1000.0).ConfigureAwait(false);

        var ofMirror = led.ToLookup(p => p.Mirror);
        ByMirror(Bytes, mirror => feature.Copying?.CopiedBytes(mirror.Id) ?? 0);
        ByMirror(Stopped, mirror => ofMirror[mirror.Name].Count(p => p.IsStopped));
        ByMirror(Problems, mirror =>
            mirror.Settings.IsPaused
                ? 0
                : ofMirror[mirror.Name].Count(p => p is { IsStopped: false, Figures.Error: not null })
                    + (feature.Checks.Of(mirror.Id)?.ProblemCount ?? 0)
        );
        ByMirror(Paused, mirror => mirror.Settings.IsPaused ? 1 : 0);
        ByMirror(Uncopied, mirror => feature.Checks.UncopiedOf(mirror.Id).Sum(topic => topic.Records));

        void ByMirror(MetricFamily family, Func<MirrorImage, long> value)
        {
            page.Begin(family);
            foreach (var mirror in image.Mirrors.Values)
            {
                page.Sample(family, value(mirror), mirror.Name);
            }
        }

        async ValueTask ByTopicAsync(MetricFamily family, Func<IEnumerable<MirrorFigures>, double> value)
        {
            page.Begin(family);
            foreach (var topic in topics)
            {
                page.Sample(family, value(topic), topic.Key.Mirror, topic.Key.Topic);
                await page.FlushIfMuchAsync(cancellation).ConfigureAwait(false);
            }
        }
    }

    private sealed record Led(TopicImage Topic, MirrorFigures Figures)
    {
        public string Mirror => Topic.Mirror!.Mirror;

        public bool IsStopped => Topic.Mirror![Figures.Id.Partition].Stop is not null;
    }
}
