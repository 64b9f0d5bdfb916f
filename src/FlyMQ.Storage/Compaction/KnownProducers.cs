using FlyMQ.Records;

namespace FlyMQ.Storage.Compaction;

/// <summary>
/// The batches from which a new replica learns the producers that the partition remembers. Without them it would refuse
/// their next batches, or store a retry twice.
/// </summary>
internal sealed class KnownProducers
{
    private readonly long[] _lastOffsets;
    private readonly SortedDictionary<long, ProducerSnapshotEntry> _newest = [];

    /// <param name="snapshot">Each producer's newest batch comes last.</param>
    public KnownProducers(IReadOnlyList<ProducerSnapshotEntry> snapshot)
    {
        // Entries with a lower sequence describe transactions.
        var batches = snapshot.Where(entry => entry.LastSequence >= -1);
        _lastOffsets = [.. batches.Select(entry => entry.LastOffset.Value).Order()];
        foreach (var entry in batches)
        {
            _newest[entry.ProducerId] = entry;
        }
    }

    /// <summary>True for a batch that its producer may send again.</summary>
    public bool Remembers(in RecordBatchHeader batch) =>
        batch.HasProducerId && Array.BinarySearch(_lastOffsets, batch.LastOffset.Value) >= 0;

    /// <summary>True for a marker that may be the only batch with its producer's epoch.</summary>
    public bool NeedsMarker(in RecordBatchHeader marker) =>
        _newest.TryGetValue(marker.ProducerId, out var newest)
        && newest.ProducerEpoch == marker.ProducerEpoch
        && newest.LastSequence < 0;
}
