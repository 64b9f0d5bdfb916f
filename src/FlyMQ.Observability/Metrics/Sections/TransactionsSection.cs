using System.Globalization;
using FlyMQ.Broker;
using FlyMQ.Broker.Metrics;

namespace FlyMQ.Observability.Metrics.Sections;

/// <summary>The transactions that this node has ended, and those that hold back the readers of its partitions.</summary>
public sealed class TransactionsSection(KafkaBroker broker) : IMetricsSection
{
    /// <summary>Only old transactions get a series of their own, and only so many. Each would be a new one.</summary>
    private const int BlockingAfterMs = 10_000,
        MaxBlocking = 20;

    private static readonly MetricFamily Ended =
            new(
                "flymq_transactions_total",
                MetricType.Counter,
                "Transactions that this node's coordinator has ended",
                "outcome"
            ),
        TimedOut =
            new(
                "flymq_transactions_timed_out_total",
                MetricType.Counter,
                "Transactions that were aborted because their time was over"
            ),
        Open =
            new(
                "flymq_transactions_open",
                MetricType.Gauge,
                "Producers with an open transaction in a partition that this node leads"
            ),
        Oldest =
            new(
                "flymq_transaction_oldest_age_seconds",
                MetricType.Gauge,
                "The age of the oldest open transaction in a partition that this node leads"
            ),
        Blocking =
            new(
                "flymq_transaction_blocking_seconds",
                MetricType.Gauge,
                "The age of the transaction that readers of committed records wait for in a partition",
                "topic",
                "partition",
                "producer_id",
                "transactional_id"
            ),
        Memory =
            new(
                "flymq_transaction_memory_bytes",
                MetricType.Gauge,
                "The memory of this coordinator's transactional ids, and of their open transactions",
                "use"
            ),
        MemoryLimit =
            new(
                "flymq_transaction_memory_limit_bytes",
                MetricType.Gauge,
                "The memory above which new ids, or new transactions, have to wait",
                "use"
            );

    public IReadOnlyList<MetricFamily> Families => [Ended, TimedOut, Memory, MemoryLimit, Open, Oldest, Blocking];

    public ValueTask WriteAsync(ScrapeView scrape, IMetricSink page, CancellationToken cancellation)
    {
        page.Begin(Ended);
        page.Sample(Ended, broker.Transactions.Committed, "committed");
        page.Sample(Ended, broker.Transactions.Aborted, "aborted");
        page.One(TimedOut, broker.Transactions.TimedOut);

        var memory = broker.TransactionMemory;
        page.Begin(Memory);
        page.Sample(Memory, memory.Ids.Used, "ids");
        page.Sample(Memory, memory.Open.Used, "open");
        page.Begin(MemoryLimit);
        page.Sample(MemoryLimit, memory.Ids.Limit, "ids");
        page.Sample(MemoryLimit, memory.Open.Limit, "open");

        var held = broker
            .Partitions.Each()
            .Select(partition => (Partition: partition, Open: partition.OpenTransactions()))
            .Where(one => one.Open.Count > 0)
            .ToList();
        var all = held.SelectMany(one => one.Open).ToList();
        page.One(Open, all.DistinctBy(open => open.ProducerId).Count());
        page.One(Oldest, (all.Max(open => (long?)open.AgeMs) ?? 0) / 1000.0);

        page = new SparseSink(page);
        page.Begin(Blocking);
        var blocking = held.Select(one => (one.Partition, First: one.Open.MinBy(open => open.FirstOffset)))
            .Where(one => one.First.AgeMs >= BlockingAfterMs)
            .OrderByDescending(one => one.First.AgeMs);
        foreach (var (partition, first) in blocking.Take(MaxBlocking))
        {
            page.Sample(
                Blocking,
                first.AgeMs / 1000.0,
                partition.Topic,
                partition.Id.Partition.ToString(CultureInfo.InvariantCulture),
                first.ProducerId.ToString(CultureInfo.InvariantCulture),
                first.TransactionalId
            );
        }

        return ValueTask.CompletedTask;
    }
}
