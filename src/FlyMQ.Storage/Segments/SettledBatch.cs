using FlyMQ.Records;
using FlyMQ.Storage.Kept;

namespace FlyMQ.Storage.Segments;

/// <summary>The part of a batch's header that the indexes need, and its place if it is kept.</summary>
public readonly record struct SettledBatch(Offset NextOffset, long MaxTimestampMs, long AppendedMs, int Length, KeptPlace Kept = default);
