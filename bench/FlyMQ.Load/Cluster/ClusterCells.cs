using FlyMQ.Load.Compare;

namespace FlyMQ.Load.Cluster;

/// <summary>All that is measured of three nodes, in the order of the table.</summary>
internal static class ClusterCells
{
    // Kafka works on one request of a connection at a time, so it needs many connections to fill its fetches.
    public static readonly Settings Large = Cells.Sustained with { Connections = 24 };

    // A batch each 5 ms is the default linger of Kafka's producer.
    public static readonly Settings Paced = Cells.Sustained with { BatchesPerSecond = 200, BatchRecords = 50 };

    public static IReadOnlyList<Cell> All =>
        [
            new ClusterRateCell("rate", "10,000 records/s, end to end", Paced),
            new ClusterProduceCell(
                "small",
                "1 KiB batches, 18 partitions",
                Large with
                {
                    Partitions = 18,
                    BatchRecords = 1,
                }
            )
            {
                HasFlushingKafka = true,
            },
            new ClusterProduceCell("1p", "64 KiB batches, 1 partition", Large),
            new ClusterProduceCell("100p", "64 KiB batches, 100 partitions", Large with { Partitions = 100 })
            {
                HasFlushingKafka = true,
            },
            new BareCell("bare", "journal and segments without a broker, one copy", 1),
            new ClusterProduceCell("1000p", "64 KiB batches, 1,000 partitions", Large with { Partitions = 1000 }),
            new ProducerPerformanceCell("java", "Java producer: idempotence, lz4, TLS", Large with { Partitions = 12 }),
            new CatchUpCell("catch-up", "an empty replica catches up", Large with { Partitions = 12 }),
        ];
}
