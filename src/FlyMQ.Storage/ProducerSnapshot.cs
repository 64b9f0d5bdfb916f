using FlyMQ.Records;

namespace FlyMQ.Storage;

/// <summary>The state of a partition's producers.</summary>
/// <param name="Offset">The snapshot covers the batches below this offset.</param>
/// <param name="Producers">An entry for each batch that is remembered.</param>
public readonly record struct ProducerSnapshot(Offset Offset, IReadOnlyList<ProducerSnapshotEntry> Producers);
