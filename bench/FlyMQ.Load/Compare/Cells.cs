using System.Globalization;
using FlyMQ.Records;

namespace FlyMQ.Load.Compare;

/// <summary>All that can be measured, in the order of the table.</summary>
internal static class Cells
{
    // 63 records of 1 KiB, or 590 of 100 bytes, make a request of 64 KiB.
    public static readonly Settings Sustained = new("", "", 1, 1, Connections: 8, InFlight: 5, Acks: -1, BatchRecords: 63, RecordBytes: 1024, 0, 0);

    private static readonly Settings Small = Sustained with { BatchRecords = 590, RecordBytes = 100 };
    private static readonly Settings Idempotent = Sustained with { Partitions = 1000, IsIdempotent = true };
    private static readonly Settings Paced = Sustained with { BatchRecords = 10_000 / FixedRate.BatchesPerSecond };

    public static readonly IReadOnlyList<Cell> All =
    [
        .. Produce("1kib", "1 KiB", Sustained),
        .. Produce("100b", "100 B", Small),
        new ProduceCell("idempotent", "idempotent producers, 1 KiB, 1,000 partitions", false, Idempotent),
        new ProduceCell("small", "acks=all, 1 KiB in a request, 16 partitions", true, Sustained with { Partitions = 16, BatchRecords = 1 }),
        new ProduceCell("lz4", "acks=all, 1 KiB, lz4 to a quarter, 100 partitions", false, Sustained with { Partitions = 100, Compression = CompressionType.Lz4 }),
        new ConsumeCell("consume", "consume again and again what was just written, 1 KiB, 8 partitions", true, Sustained with { Partitions = 8 }),
        new FirstReadCell("first-read", "one consumer reads once what was written at full speed, 1 KiB, 8 partitions", false, Sustained with { Partitions = 8 }),
        new RateCell("rate", "10,000 records/s, 1 KiB, 1 partition, end to end", true, Paced),
        new BareRateCell("bare-rate", "10,000 records/s flushed without a broker", Paced),
        new DiskCell("disk", "the disk alone, 1 MiB flushed at a time", true),
        new BareCell("bare-1p", "journal and segments without a broker, 1 file", 1),
        new BareCell("bare-1000p", "journal and segments without a broker, 1,000 files", 1000),
        new NoJournalCell("no-journal-1p", "segments flushed without a journal or a broker, 1 file", 1, Sustained),
        new NoJournalCell("no-journal-1000p", "segments flushed without a journal or a broker, 1,000 files", 1000, Sustained),
        new KillCell("kill", "ready after kill -9 under load, 1,000 partitions", true, Sustained with { Partitions = 1000 }),
        new KillCell("kill-idempotent", "ready after kill -9 under idempotent producers, 1,000 partitions", false, Idempotent),
        new StartCell("start", "start to the first acknowledged record, then idle", true, Sustained),
    ];

    private static IEnumerable<Cell> Produce(string name, string records, Settings load) =>
        from acks in new short[] { -1, 1 }
        from partitions in new[] { 1, 10, 100, 1000 }
        let acksName = acks == -1 ? "all" : "1"
        select new ProduceCell(
            string.Create(CultureInfo.InvariantCulture, $"{name}-acks-{acksName}-{partitions}p"),
            string.Create(CultureInfo.InvariantCulture, $"acks={acksName}, {records}, {partitions:N0} partition{(partitions == 1 ? "" : "s")}"),
            // The first and the last tell most of it.
            quick: acks == -1 ? load == Sustained || partitions == 1000 : load == Sustained && partitions == 1000,
            load with { Partitions = partitions, Acks = acks });
}
