using FlyMQ.ShareGroups.Windows;

namespace FlyMQ.Broker.Tests.Sharing.Simulation;

/// <summary>A partition's log, and its dead letters.</summary>
internal sealed class SimulatedLog
{
    private readonly List<ShareBatch> _batches = [];

    public SortedDictionary<long, RecordFacts> Records { get; } = [];

    /// <summary>The offsets whose records compaction has taken. They stay in <see cref="Records"/>.</summary>
    public HashSet<long> Compacted { get; } = [];

    /// <summary>The offset that each letter names.</summary>
    public List<long> Letters { get; } = [];

    public long StartOffset { get; set; }

    public long EndOffset { get; private set; }

    /// <summary>Appends a batch or a marker. Some come after a gap, as compaction leaves them, so that pages are many.</summary>
    public void Append(Random random, long unixMs)
    {
        var first = EndOffset + (random.Next(4) == 0 ? random.Next(random.Next(4) == 0 ? 5000 : 300) : 0);
        var batch = new ShareBatch(first, first + random.Next(8), IsDeliverable: random.Next(8) > 0);
        for (var offset = first; batch.IsDeliverable && offset <= batch.Last; offset++)
        {
            var deliverAtMs = random.Next(3) == 0 ? unixMs + random.Next(3000) : 0;
            deliverAtMs = random.Next(40) == 0 ? random.Next(-2, 0) : deliverAtMs;
            Records[offset] = new(offset, unixMs, deliverAtMs, random.Next(5) == 0 ? null : (ulong)random.Next(6));
        }

        _batches.Add(batch);
        EndOffset = batch.Last + 1;
    }

    /// <summary>Takes some records of a batch that is not the last. A batch without any goes, or stays empty.</summary>
    public void Compact(Random random)
    {
        var index = random.Next(Math.Max(1, _batches.Count - 1));
        if (index >= _batches.Count - 1 || _batches[index] is not { IsDeliverable: true } batch)
        {
            return;
        }

        var takesAll = random.Next(2) == 0;
        Compacted.UnionWith(
            FactsOf(batch.First, batch.Last + 1)
                .Where(_ => takesAll || random.Next(2) == 0)
                .Select(facts => facts.Offset)
        );
        if (FactsOf(batch.First, batch.Last + 1).Length == 0)
        {
            _batches[index] = batch with { IsDeliverable = false, IsEmptied = true };
            _batches.RemoveRange(index, random.Next(2));
        }
    }

    public ShareBatch[] Read(long from, int batches) => [.. _batches.Where(batch => batch.Last >= from).Take(batches)];

    public RecordFacts[] FactsOf(long from, long until) =>
        [
            .. Records.Values.Where(facts =>
                facts.Offset >= from && facts.Offset < until && !Compacted.Contains(facts.Offset)
            ),
        ];
}
