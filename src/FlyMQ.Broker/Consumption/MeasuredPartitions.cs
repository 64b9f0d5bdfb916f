using FlyMQ.Partitions;

namespace FlyMQ.Broker.Consumption;

/// <summary>
/// Says which node exports a partition's records, offsets and lags, so that a sum over nodes is right.
/// </summary>
public static class MeasuredPartitions
{
    extension(Partition partition)
    {
        /// <summary>True on the partition's leader, and on its only replica.</summary>
        public bool IsMeasuredHere => !partition.IsReplicated || partition.View.IsLeader;
    }
}
