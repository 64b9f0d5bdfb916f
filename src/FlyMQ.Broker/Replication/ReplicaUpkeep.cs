using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Partitions;
using FlyMQ.Partitions.Replication;
using FlyMQ.Records;
using FlyMQ.Storage;

namespace FlyMQ.Broker.Replication;

/// <summary>
/// What a node asks of the controller for its partitions: other in-sync sets where it leads, and to be left out where its
/// own log is damaged or its disk is full. It only decides; the caller proposes the commands.
/// </summary>
internal sealed class ReplicaUpkeep(
    int nodeId,
    PartitionSet partitions,
    ILogStore logs,
    long maxLagMs,
    Func<Guid> newId
)
{
    private const int PartitionsOfCommand = 2000;

    /// <summary>Called a few times a second. What has not been committed by then is asked for again.</summary>
    public List<MetadataCommand> Plan(ClusterImage image, long brokerEpoch)
    {
        List<PartitionChange> changes = [];
        List<(ReplicaTrouble Trouble, TopicIdPartition Id)> troubled = [];
        if (logs.IsFullForAny())
        {
            // No partition hears of a full disk.
            foreach (var partition in partitions.Each())
            {
                partition.RequestUpkeep();
            }
        }

        foreach (var partition in partitions.TakeDueForUpkeep())
        {
            var (id, found) = (partition.Id, TroubleOf(partition.Log));
            if (found is not null)
            {
                partition.RequestUpkeep();
            }

            if (found is { } trouble && WithdrawReplicas.IsNeeded(image, id, nodeId, trouble))
            {
                troubled.Add((trouble, id));
            }
            else if (partition.CheckReplicas(maxLagMs) is { } proposal)
            {
                changes.Add(
                    new PartitionChange(
                        id.TopicId,
                        id.Partition,
                        proposal.LeaderEpoch,
                        proposal.PartitionEpoch,
                        proposal.Isr
                    )
                    {
                        BrokerEpochs = proposal.BrokerEpochs,
                    }
                );
            }
        }

        return
        [
            .. from replicas in troubled.GroupBy(replica => replica.Trouble, replica => replica.Id)
            from piece in replicas.Chunk(PartitionsOfCommand)
            select new WithdrawReplicas(newId(), nodeId, replicas.Key, [.. piece]),
            .. changes
                .Chunk(PartitionsOfCommand)
                .Select(piece => new AlterPartition(newId(), nodeId, brokerEpoch, [.. piece])),
        ];
    }

    // A store that has failed fences all logs, but they have lost nothing. The whole node is fenced instead.
    private ReplicaTrouble? TroubleOf(IPartitionLog log) =>
        log.FenceReason is not null ? (logs.Failure is null ? ReplicaTrouble.Damaged : null)
        : logs.IsFullFor(log.Config) ? ReplicaTrouble.DiskFull
        : null;
}
