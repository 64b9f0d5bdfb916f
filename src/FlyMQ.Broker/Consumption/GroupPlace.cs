using FlyMQ.Partitions;

namespace FlyMQ.Broker.Consumption;

/// <summary>The offset from which a group would go on in one partition. It may lie outside the log.</summary>
/// <param name="IsCommitted">False where the group has no offset, and would begin there.</param>
internal readonly record struct GroupPlace(Partition Partition, long Offset, bool IsCommitted);
