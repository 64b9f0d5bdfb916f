using FlyMQ.Broker.Consumption;
using FlyMQ.Broker.Metrics;
using FlyMQ.ShareGroups.Windows;

namespace FlyMQ.ShareGroups.Reports;

/// <summary>The records of share groups in the partitions that this node leads.</summary>
internal sealed class ShareGroupsSection(ShareServices sharing, QueueRisks risks) : IMetricsSection
{
    private static readonly MetricFamily Records =
            new(
                "flymq_share_records",
                MetricType.Gauge,
                "Unfinished records that this node has read for a share group",
                "group",
                "state"
            ),
        Events =
            new(
                "flymq_share_record_events_total",
                MetricType.Counter,
                "What has happened to records of a share group",
                "group",
                "event"
            ),
        Dead =
            new(
                "flymq_share_dead_jobs",
                MetricType.Gauge,
                "Jobs that a share group has given up, and nobody has redriven or discarded",
                "group",
                "topic"
            ),
        Headroom =
            new(
                "flymq_share_retention_headroom_seconds",
                MetricType.Gauge,
                "Time until retention may delete a job that is unfinished or dead",
                "group",
                "topic"
            ),
        Age =
            new(
                "flymq_share_oldest_job_age_seconds",
                MetricType.Gauge,
                "Time since that job arrived at the broker",
                "group",
                "topic"
            ),
        Memory = new("flymq_share_memory_bytes", MetricType.Gauge, "The memory of those unfinished records"),
        MemoryLimit =
            new(
                "flymq_share_memory_limit_bytes",
                MetricType.Gauge,
                "The memory above which this node reads no further ahead"
            );

    private static readonly (ShareEvent Event, string Label)[] Labels =
    [
        (ShareEvent.Accepted, "accepted"),
        (ShareEvent.Released, "released"),
        (ShareEvent.Rejected, "rejected"),
        (ShareEvent.LockEnded, "lock_ended"),
        (ShareEvent.Redelivered, "redelivered"),
        (ShareEvent.DeliveryLimit, "delivery_limit"),
        (ShareEvent.Expired, "expired"),
        (ShareEvent.Deleted, "deleted"),
        (ShareEvent.UnreadableDelay, "unreadable_delay"),
        (ShareEvent.UnreadableBatch, "unreadable_batch"),
        (ShareEvent.Compacted, "compacted"),
        (ShareEvent.DelayCut, "delay_cut"),
    ];

    public IReadOnlyList<MetricFamily> Families => [Records, Events, Dead, Headroom, Age, Memory, MemoryLimit];

    internal QueueRisks Risks => risks;

    public async ValueTask WriteAsync(ScrapeView scrape, IMetricSink page, CancellationToken cancellation)
    {
        var queues = await risks.TakeAsync(scrape.WithStandings, scrape.Image, cancellation).ConfigureAwait(false);
        var groups = sharing.Shares.All.ToLookup(share => sharing.LabelOf(share.Key.Group) ?? GroupLabels.Other);
        page.Begin(Records);

        // A node without share groups reports zeros, so that the sum over a cluster has a value.
        foreach (var group in groups.Select(shares => shares.Key).DefaultIfEmpty(GroupLabels.Other))
        {
            var totals = default(WindowTotals);
            foreach (var share in groups[group])
            {
                totals.Add(share.Totals);
            }

            page.Sample(Records, totals.Available, group, "available");
            page.Sample(Records, totals.Delayed, group, "delayed");
            page.Sample(Records, totals.Acquired, group, "acquired");
            page.Sample(Records, totals.Dying, group, "dying");
        }

        page.Begin(Events);
        foreach (var (group, counters) in sharing.Outcomes.Collect(sharing.Shares.All))
        {
            foreach (var (counted, label) in Labels)
            {
                page.Sample(Events, counters[counted], group, label);
            }
        }

        WriteRisks(new SparseSink(page), queues);
        page.One(Memory, sharing.Parts.Memory.Used);
        page.One(MemoryLimit, sharing.Parts.Memory.Limit);
    }

    private static void WriteRisks(IMetricSink page, List<QueueRisk> queues)
    {
        Write(Dead, risk => risk.Dead);
        Write(Headroom, risk => risk.HeadroomSeconds);
        Write(Age, risk => risk.AgeSeconds);

        void Write(MetricFamily family, Func<QueueRisk, double?> valueOf)
        {
            page.Begin(family);
            foreach (var risk in queues)
            {
                if (valueOf(risk) is { } value)
                {
                    page.Sample(family, value, risk.Group, risk.Topic);
                }
            }
        }
    }
}
