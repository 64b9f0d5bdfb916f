using FlyMQ.Coordination.Groups;
using FlyMQ.Coordination.Transactions;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Coordinator;

namespace FlyMQ.Coordination.Offsets;

/// <summary>
/// The offsets of a shard's groups that wait for the marker of their transaction (KIP-98, KIP-447). Touched by the
/// shard's owner only.
/// </summary>
public sealed class PendingOffsets(MemoryAccount memory)
{
    /// <summary>The memory of a pending offset in both tables, without its texts.</summary>
    private const int EntryBytes = 800;

    private readonly Dictionary<long, Transaction> _ofProducer = new(SeededComparer<long>.Instance);

    /// <summary>The producers that have an offset pending, by group and partition.</summary>
    private readonly Dictionary<string, Dictionary<(string Topic, int Partition), List<long>>> _ofGroup = new(
        StringComparer.Ordinal
    );

    public long MemoryBytes { get; private set; }

    public IEnumerable<TransactionalRecord> Records =>
        _ofProducer.Values.SelectMany(
            transaction => transaction.Offsets.Values,
            (transaction, offset) => new TransactionalRecord(transaction.Producer, offset)
        );

    public static long SizeOf(string group, string topic, OffsetCommitValue value) =>
        EntryBytes + (sizeof(char) * ((long)group.Length + topic.Length + value.Metadata.Length));

    public bool Has(string group) => _ofGroup.ContainsKey(group);

    public bool Has(string group, string topic, int partition) =>
        _ofGroup.GetValueOrDefault(group)?.ContainsKey((topic, partition)) == true;

    /// <summary>The latest commit time among the pending offsets of a partition; null without any.</summary>
    public long? LatestTimestamp(string group, string topic, int partition) =>
        _ofGroup.GetValueOrDefault(group)?.GetValueOrDefault((topic, partition)) is { } producers
            ? LatestTimestamp(producers, (group, topic, partition))
            : null;

    public void Add(ProducerIdentity producer, OffsetRecord offset)
    {
        var key = (offset.Group, offset.Topic, offset.Partition);
        Remove(producer.Id, key);
        if (!_ofProducer.TryGetValue(producer.Id, out var transaction))
        {
            _ofProducer.Add(producer.Id, transaction = new Transaction());
        }

        if (!_ofGroup.TryGetValue(offset.Group, out var ofGroup))
        {
            _ofGroup.Add(offset.Group, ofGroup = []);
        }

        if (!ofGroup.TryGetValue((offset.Topic, offset.Partition), out var producers))
        {
            ofGroup.Add((offset.Topic, offset.Partition), producers = []);
        }

        transaction.Producer = producer;
        transaction.Offsets.Add(key, offset);
        producers.Add(producer.Id);
        Charge(offset, 1);
    }

    /// <summary>Ends a producer's transaction, and gives its offsets.</summary>
    public List<OffsetRecord> Take(long producerId)
    {
        List<OffsetRecord> offsets =
        [
            .. _ofProducer.GetValueOrDefault(producerId)?.Offsets.Values.AsEnumerable() ?? [],
        ];
        offsets.ForEach(offset => Remove(producerId, (offset.Group, offset.Topic, offset.Partition)));
        return offsets;
    }

    /// <summary>A partition's offset was deleted. No earlier transaction brings it back.</summary>
    public void Forget(string group, string topic, int partition)
    {
        while (_ofGroup.GetValueOrDefault(group)?.GetValueOrDefault((topic, partition)) is [.., var producerId])
        {
            Remove(producerId, (group, topic, partition));
        }
    }

    public void Forget(string group)
    {
        foreach (var (topic, partition) in _ofGroup.GetValueOrDefault(group)?.Keys.ToList() ?? [])
        {
            Forget(group, topic, partition);
        }
    }

    public void Clear()
    {
        foreach (var record in Records)
        {
            Charge((OffsetRecord)record.Inner, -1);
        }

        _ofProducer.Clear();
        _ofGroup.Clear();
    }

    private long LatestTimestamp(List<long> producers, (string Group, string Topic, int Partition) key) =>
        producers.Max(producerId => _ofProducer[producerId].Offsets[key].Value!.CommitTimestamp);

    private void Remove(long producerId, (string Group, string Topic, int Partition) key)
    {
        if (
            !_ofProducer.TryGetValue(producerId, out var transaction)
            || !transaction.Offsets.Remove(key, out var offset)
        )
        {
            return;
        }

        Charge(offset, -1);
        transaction.Offsets.ShrinkIfSparse();
        if (transaction.Offsets.Count == 0)
        {
            _ofProducer.Remove(producerId);
            _ofProducer.ShrinkIfSparse();
        }

        var ofGroup = _ofGroup[key.Group];
        var producers = ofGroup[(key.Topic, key.Partition)];
        producers.Remove(producerId);
        if (producers.Count == 0 && ofGroup.Remove((key.Topic, key.Partition)) && ofGroup.Count == 0)
        {
            _ofGroup.Remove(key.Group);
            _ofGroup.ShrinkIfSparse();
        }

        ofGroup.ShrinkIfSparse();
    }

    private void Charge(OffsetRecord offset, int sign)
    {
        var bytes = sign * SizeOf(offset.Group, offset.Topic, offset.Value!);
        MemoryBytes += bytes;
        memory.Change(bytes, offset.Payer);
    }

    private sealed class Transaction
    {
        public ProducerIdentity Producer { get; set; }

        public Dictionary<(string Group, string Topic, int Partition), OffsetRecord> Offsets { get; } = [];
    }
}
