using FlyMQ.Records;

namespace FlyMQ.Partitions;

/// <summary>A transaction that has records in a partition and no marker. Readers of committed records wait for it.</summary>
/// <param name="TransactionalId">Empty if the transaction began before this node led the partition.</param>
public readonly record struct OpenTransaction(long ProducerId, string TransactionalId, Offset FirstOffset, long AgeMs);
