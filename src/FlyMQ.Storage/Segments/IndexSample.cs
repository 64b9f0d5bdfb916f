namespace FlyMQ.Storage.Segments;

/// <summary>
/// One of the index entries that the files lack, as a checkpoint keeps it. A start after a crash takes a few samples for all these entries, and reads only the batch headers after the last one
/// (docs/decisions/0016).
/// </summary>
/// <param name="Batch">The entry of the offset index.</param>
/// <param name="Greatest">The greatest timestamp up to and including that batch; −1 when there is none. Each sample needs its own, because a truncation may make any of them the last.</param>
public readonly record struct IndexSample(OffsetEntry Batch, TimeEntry Greatest);
