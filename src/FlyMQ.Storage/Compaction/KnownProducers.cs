using FlyMQ.Records;

namespace FlyMQ.Storage.Compaction;

/// <summary>
/// The batches from which a new replica learns the producers that the partition remembers. Without them it would refuse
/// their next batches, or store a retry twice.
/// </summary>
public sealed class KnownProducers
{
    private readonly long[] _lastOffsets;
    private readonly SortedDictionary<long, ProducerSnapshotEntry> _newest = [];

    /// <summary>The producers of which only uncommitted batches are remembered. A cut brings back their older ones.</summary>
    private readonly SortedSet<long> _uncommitted;

    /// <param name="snapshot">Each producer's newest batch comes last.</param>
    /// <param name="highWatermark">Read after the snapshot was taken.</param>
    public KnownProducers(IReadOnlyList<ProducerSnapshotEntry> snapshot, Offset highWatermark)
    {
        // Entries with a lower sequence describe transactions.
        var batches = snapshot.Where(entry => entry.LastSequence >= -1);
        _lastOffsets = [.. batches.Select(entry => entry.LastOffset.Value).Order()];
        foreach (var entry in batches)
        {
            _newest[entry.ProducerId] = entry;
        }

        _uncommitted =
        [
            .. _newest.Values.Where(entry => entry.LastOffset >= highWatermark).Select(entry => entry.ProducerId),
        ];
        _uncommitted.ExceptWith(
            batches.Where(entry => entry.LastOffset < highWatermark).Select(entry => entry.ProducerId)
        );
    }

    /// <summary>True for a batch that its producer may send again, or go on from.</summary>
    public bool Remembers(in RecordBatchHeader batch) =>
        batch.HasProducerId
        && (Array.BinarySearch(_lastOffsets, batch.LastOffset.Value) >= 0 || _uncommitted.Contains(batch.ProducerId));

    /// <summary>True for a marker that may be the only batch with its producer's epoch.</summary>
    public bool NeedsMarker(in RecordBatchHeader marker) =>
        _uncommitted.Contains(marker.ProducerId)
        || (
            _newest.TryGetValue(marker.ProducerId, out var newest)
            && newest.ProducerEpoch == marker.ProducerEpoch
            && newest.LastSequence < 0
        );
}
