using FlyMQ.Records;

namespace FlyMQ.Storage.Logs;

/// <param name="Control">All bytes of a control batch, until the next batch is read. Empty for any other.</param>
public readonly record struct CheckedBatch(RecordBatchHeader Header, ReadOnlyMemory<byte> Control);
