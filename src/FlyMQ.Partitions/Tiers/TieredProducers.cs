using System.Buffers;
using FlyMQ.Partitions.Producers;
using FlyMQ.Partitions.Transactions;
using FlyMQ.Records;
using FlyMQ.Storage;

namespace FlyMQ.Partitions.Tiers;

/// <summary>
/// Carries the producers of one manifest on to the next, through the batches of an upload. It leaves transactions out:
/// all that begin below the tiered end are decided, and the ranges' indexes list the aborted ones.
/// </summary>
public sealed class TieredProducers(ProducerOptions options, IReadOnlyList<ProducerSnapshotEntry> known, long nowMs)
{
    private const short TransactionalBit = 0x10;

    private readonly ProducerStates _states = ProducerStates.Recover(
        options,
        new ProducerRoom(),
        new RecoveredProducers(Offset.Zero, known, []),
        nowMs
    );

    /// <summary>The upload should end, because a backlog may have more producers than a partition has at one time.</summary>
    public bool IsFull => _states.Count >= 2 * options.MaxProducers;

    public void Apply(ReadOnlyMemory<byte> batch, in RecordBatchHeader header)
    {
        var marker = StoredMarker.Of(new ReadOnlySequence<byte>(batch), header);
        var plain = header with { Attributes = (short)(header.Attributes & ~TransactionalBit) };
        _states.Apply(plain, header.BaseOffset, network: null, nowMs, marker);
    }

    /// <summary>Has the producers that wrote last, if there are too many.</summary>
    public List<ProducerSnapshotEntry> Snapshot() =>
        [
            .. _states
                .Snapshot()
                .GroupBy(entry => entry.ProducerId, Protocol.SeededComparer<long>.Instance)
                .OrderBy(entries => (entries.Last().TimestampMs, entries.Last().LastOffset.Value))
                .TakeLast(options.MaxProducers)
                .SelectMany(entries => entries),
        ];
}
