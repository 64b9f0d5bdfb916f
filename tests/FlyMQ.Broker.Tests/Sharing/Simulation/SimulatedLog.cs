using FlyMQ.Partitions.Sharing;

namespace FlyMQ.Broker.Tests.Sharing.Simulation;

/// <summary>A partition's log, and its dead letters.</summary>
internal sealed class SimulatedLog
{
    private readonly List<ShareBatch> _batches = [];

    public SortedDictionary<long, RecordFacts> Records { get; } = [];

    /// <summary>The offset that each letter names.</summary>
    public List<long> Letters { get; } = [];

    public long StartOffset { get; set; }

    public long EndOffset { get; private set; }

    /// <summary>Appends a batch or a marker. Some come after a gap, as compaction leaves them, so that pages are many.</summary>
    public void Append(Random random, long unixMs)
    {
        var first = EndOffset + (random.Next(4) == 0 ? random.Next(300) : 0);
        var batch = new ShareBatch(first, first + random.Next(8), IsDeliverable: random.Next(8) > 0);
        for (var offset = first; batch.IsDeliverable && offset <= batch.Last; offset++)
        {
            var deliverAtMs = random.Next(3) == 0 ? unixMs + random.Next(3000) : 0;
            Records[offset] = new(offset, unixMs, deliverAtMs, random.Next(5) == 0 ? null : (ulong)random.Next(6));
        }

        _batches.Add(batch);
        EndOffset = batch.Last + 1;
    }

    public ShareBatch[] Read(long from, int batches) => [.. _batches.Where(batch => batch.Last >= from).Take(batches)];

    public RecordFacts[] FactsOf(long from, long until) =>
        [.. Records.Values.Where(facts => facts.Offset >= from && facts.Offset < until)];
}
