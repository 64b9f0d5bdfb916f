namespace FlyMQ.Broker.Consumption;

/// <param name="Group">The group's id; <see cref="GroupLabels.Other"/> for all groups that are counted together.</param>
/// <param name="Partitions">The partitions of this node for which the group has committed an offset, and others in which it has records to read (<see cref="GroupPlaces"/>).</param>
/// <param name="Uncommitted">The number of partitions that its members read and that it has no offset of.</param>
public sealed record GroupLag(string Group, IReadOnlyList<PartitionLag> Partitions, int Uncommitted);
