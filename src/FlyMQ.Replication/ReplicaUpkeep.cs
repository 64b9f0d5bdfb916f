using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Control;
using FlyMQ.Partitions;
using FlyMQ.Partitions.Replication;
using FlyMQ.Records;
using FlyMQ.Storage;

namespace FlyMQ.Replication;

/// <summary>
/// What a node asks of the controller for its partitions: other in-sync sets where it leads, and to be left out where its
/// own log is damaged or its disk is full. It also reports the logs that an election has to compare. It only decides;
/// the caller proposes the commands.
/// </summary>
public sealed class ReplicaUpkeep(int nodeId, PartitionSet partitions, ILogStore logs, long maxLagMs, Func<Guid> newId)
{
    private const int PartitionsOfCommand = 2000;

    /// <summary>Two logs are enough for a comparison. The reports of further ones are awaited for so long.</summary>
    private const int ReportWaitMs = 1000;

    /// <inheritdoc cref="ControllerOptions.SlowReplicaMs"/>
    public int SlowReplicaMs { get; init; }

    /// <summary>Takes the partitions that this node has failed to open or to lead since the last call.</summary>
    public Func<IEnumerable<TopicIdPartition>> TakeUnserved { get; init; } = static () => [];

    /// <summary>Called when a replica waits for <see cref="GenerationUpkeep"/>.</summary>
    public Action AwaitsGeneration { get; init; } = static () => { };

    /// <summary>Called a few times a second. What has not been committed by then is asked for again.</summary>
    public List<MetadataCommand> Plan(ClusterImage image, long brokerEpoch)
    {
        List<PartitionChange> changes = [];
        List<ReportedLog> reports = [];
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

            if (ConfirmedLog.NextOf(partition) is not null)
            {
                AwaitsGeneration();
            }

            if (found is { } trouble && WithdrawReplicas.IsNeeded(image, id, nodeId, trouble))
            {
                troubled.Add((trouble, id));
            }
            else if (ReportOf(partition, image) is { } report)
            {
                reports.Add(report);
            }
            else if (partition.Leader?.CheckReplicas(maxLagMs, SlowReplicaMs) is { } proposal)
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
                        Disqualified = proposal.Disqualified,
                    }
                );
            }
        }

        return
        [
            .. from replicas in troubled.GroupBy(replica => replica.Trouble, replica => replica.Id)
            from piece in replicas.Chunk(PartitionsOfCommand)
            select new WithdrawReplicas(newId(), nodeId, replicas.Key, [.. piece]),
            .. reports
                .Chunk(PartitionsOfCommand)
                .Select(piece => new ReportLogs(newId(), nodeId, brokerEpoch, [.. piece])),
            .. TakeUnserved()
                .Select(id => ReplaceLeaders.OfUnserved(image, id, nodeId))
                .OfType<LeaderReplacement>()
                .Chunk(PartitionsOfCommand)
                .Select(piece => new ReplaceLeaders(newId(), [.. piece])),
            .. changes
                .Chunk(PartitionsOfCommand)
                .Select(piece => new AlterPartition(newId(), nodeId, brokerEpoch, [.. piece])),
        ];
    }

    /// <returns>Null unless an election waits for this replica's report.</returns>
    private ReportedLog? ReportOf(Partition partition, ClusterImage image)
    {
        if (
            partition.Follower is not { } role
            || image.PartitionOrNull(partition.Id) is not { HasLeader: false } state
            || state.UnverifiedOrNull(nodeId) is not { Log: null or { IsOverdue: false } } own
        )
        {
            return null;
        }

        partition.RequestUpkeep();
        var isOverdue = partition.MonotonicMs() - role.BeganAtMs >= ReportWaitMs;
        // Nothing is appended or cut once the partition has seen that it has no leader, and its last cut is over.
        if (role.Epoch != state.LeaderEpoch || partition.Cuts % 2 == 1 || (own.Log is not null && !isOverdue))
        {
            return null;
        }

        var (view, epoch) = (partition.View, partition.Log.LatestEpoch);
        if (partition.Log.FlushedOffset < view.EndOffset)
        {
            // What it has copied from the last leader could be lost again.
            return null;
        }

        var report = new LogReport(view.LogStartOffset, view.HighWatermark, view.EndOffset, epoch, isOverdue);
        return new ReportedLog(partition.Id, state.LeaderEpoch, report);
    }

    // A store that has failed fences all logs, but they have lost nothing. The whole node is fenced instead.
    private ReplicaTrouble? TroubleOf(IPartitionLog log) =>
        log.FenceReason is not null ? (logs.Failure is null ? ReplicaTrouble.Damaged : null)
        : logs.IsFullFor(log.Config) ? ReplicaTrouble.DiskFull
        : null;
}
