using System.Buffers;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Cluster.Tests.Model;

/// <summary>What has to hold after every step of a broker and after every command.</summary>
internal sealed class Invariants(SimulatedCluster cluster)
{
    private readonly World _world = cluster.World;
    private readonly Dictionary<(int Partition, int Epoch), int> _leaders = [];
    private readonly ArrayBufferWriter<byte> _bytes = new();

    public void Check(BrokerProcess process)
    {
        if (!process.IsReady || cluster.Quorum.HasGoneBack)
        {
            return;
        }

        var hasCommitted = false;
        foreach (var ledger in cluster.Ledgers)
        {
            var end = ledger.End;
            if (process.Local.Open[ledger.Partition] is { } partition)
            {
                CheckReplica(process, partition, ledger);
            }

            hasCommitted |= ledger.End > end;
            CheckElectable(process, ledger);
        }

        if (hasCommitted)
        {
            CheckAllElectable();
        }
    }

    /// <summary>Leader epochs are used again.</summary>
    public void ForgetLeaders() => _leaders.Clear();

    /// <summary>Reads every replica again from its start. They have the ledger's bytes, and so each other's.</summary>
    public void CheckContents()
    {
        foreach (var process in cluster.Processes)
        {
            foreach (var ledger in cluster.Ledgers.Where(ledger => cluster.Hosts(process, ledger)))
            {
                var partition = process.Local.Open[ledger.Partition]!;
                var log = (SlowLog)partition.Log;
                (log.CheckedBelow, log.IsDamaged) = (Offset.Zero, false);
                CheckReplica(process, partition, ledger);
                if (log.EndOffset != ledger.End || log.CheckedBelow != ledger.End)
                {
                    ledger.Fail(
                        $"Lost: node {process.Machine} ends at {log.EndOffset}, and the ledger at {ledger.End}."
                    );
                }

                if (partition.View.LastStableOffset != ledger.End)
                {
                    ledger.Fail($"Stuck: node {process.Machine} is stable below {partition.View.LastStableOffset}.");
                }

                TableCheck.Run(process, ledger);
            }
        }
    }

    /// <summary>Hands what was read to a ledger.</summary>
    public Offset Show(BrokerProcess process, Ledger ledger, IRecordsSource records, Offset from)
    {
        using (records)
        {
            _bytes.ResetWrittenCount();
            records.CopyTo(_bytes);
        }

        return ledger.Show(process.Machine, _bytes.WrittenMemory, from);
    }

    public void OnCommitted(ClusterImage before, MetadataCommand command, CommandResult result)
    {
        var (was, now) = (before.TopicOrNull(cluster.OwnTopicId), cluster.Quorum.Image.TopicOrNull(cluster.OwnTopicId));
        CheckSender(before, command, hasChanged: !ReferenceEquals(was, now));
        if (result.Items.Any(item => item.Error == ErrorCode.IneligibleReplica))
        {
            _world.Count(Happening.IneligibleReplica);
        }

        foreach (var (index, state) in now?.Partitions.Index() ?? [])
        {
            Assert.Equal(state.Leader, _leaders.GetValueOrDefault((index, state.LeaderEpoch.Value), state.Leader));
            _leaders[(index, state.LeaderEpoch.Value)] = state.Leader;
            Assert.True(!state.HasLeader || state.Isr.Contains(state.Leader), "A leader is not in its ISR.");
            Assert.True(
                !state.HasLeader || cluster.Quorum.Image.Brokers[state.Leader].IsActive,
                "A fenced broker leads."
            );
            Assert.Empty(state.Isr.Union(state.Eligible).Union(state.Incomplete).Except(state.Replicas));
            Assert.Empty(state.Isr.Intersect(state.Eligible));
            Assert.Empty(state.Unverified.Select(replica => replica.Id).Except(state.Eligible));
            Assert.Empty(state.Isr.Union(state.Eligible).Intersect(state.Incomplete));
            if (was?.Partitions[index] is { } former && !ReferenceEquals(former, state))
            {
                Assert.True(state.PartitionEpoch > former.PartitionEpoch, "A change has kept the partition epoch.");
                CountChange(command, former, state);
            }
        }

        CheckAllElectable();
    }

    // A fenced or replaced process changes nothing.
    private void CheckSender(ClusterImage before, MetadataCommand command, bool hasChanged)
    {
        var (id, epoch) = command switch
        {
            AlterPartition altering => (altering.BrokerId, altering.BrokerEpoch),
            ChangeBrokerState changing => (changing.BrokerId, changing.BrokerEpoch),
            _ => (-1, -1),
        };
        if (
            before.BrokerOrNull(id) is { } broker
            && (broker.Epoch != epoch || (broker.Fenced && command is AlterPartition))
        )
        {
            _world.Count(Happening.CommandOfFormerProcess);
            Assert.False(hasChanged, $"A fenced or replaced process of node {id} has changed a partition.");
            Assert.Same(broker, cluster.Quorum.Image.Brokers[id]);
        }
    }

    private void CountChange(MetadataCommand command, PartitionImage former, PartitionImage state)
    {
        Happening? happening = command switch
        {
            _ when former.HasLeader && !state.Replicas.Contains(former.Leader) => Happening.LeaderMovedAway,
            ReassignPartitions { Partitions: [{ Target: null }] } => Happening.MoveCancelled,
            _ when former.IsMoving && !state.IsMoving => Happening.MoveCompleted,
            ReportLogs when state.HasLeader => Happening.ElectionByComparison,
            AlterPartition when state.Incomplete.Length > former.Incomplete.Length => Happening.Disqualification,
            DemoteBroker => Happening.Demotion,
            ReplaceLeaders => Happening.UnreachableLeaderReplaced,
            _ when former.Eligible.Contains(state.Leader) => Happening.ElectionFromEligible,
            ElectLeaders { Unclean: false } => Happening.PreferredElection,
            AlterPartition when state.Isr.Length < former.Isr.Length => Happening.IsrShrink,
            AlterPartition when state.Isr.Length > former.Isr.Length => Happening.IsrGrowth,
            WithdrawReplicas { Trouble: ReplicaTrouble.Lost } => Happening.WithdrawalOfLost,
            WithdrawReplicas { Trouble: ReplicaTrouble.Old } => Happening.WithdrawalOfOld,
            WithdrawReplicas { Trouble: ReplicaTrouble.Damaged } => Happening.WithdrawalOfDamaged,
            WithdrawReplicas { Trouble: ReplicaTrouble.DiskFull } => Happening.WithdrawalOfFull,
            _ => null,
        };
        if (happening is { } counted)
        {
            _world.Count(counted);
        }
    }

    private void CheckReplica(BrokerProcess process, Partition partition, Ledger ledger)
    {
        var (node, view, log) = (process.Machine, partition.View, (SlowLog)partition.Log);
        if (view.IsLeader && _leaders[(ledger.Partition, view.LeaderEpoch.Value)] != node)
        {
            ledger.Fail($"Node {node} leads in epoch {view.LeaderEpoch}, which is another node's.");
        }

        if (partition.Follower is { KeepsLostRecords: true } && cluster.Settings.Fault == PlantedFault.None)
        {
            ledger.Fail($"Node {node} refuses to follow a leader that is complete.");
        }

        if (log.IsDamaged ??= log.FenceReason is not null)
        {
            return;
        }

        var tieredEnd = cluster.Tiers?.PointerOf(ledger)?.End ?? Offset.Zero;
        if (log.StartOffset > Offset.Max(ledger.MayStartAt, tieredEnd) || view.LogStartOffset > ledger.MayStartAt)
        {
            ledger.Fail(
                $"Lost: node {node} starts at {view.LogStartOffset} ({log.StartOffset}), and only {ledger.MayStartAt} was allowed."
            );
        }

        // While a cut ends, the view is behind the log.
        var upTo = Offset.Min(view.HighWatermark, log.EndOffset);
        log.CheckedBelow = Offset.Max(log.CheckedBelow, log.StartOffset);
        while (log.CheckedBelow < upTo)
        {
            var read = log.Read(
                log.CheckedBelow,
                log.EndOffset,
                upTo == log.EndOffset ? int.MaxValue : 1,
                atLeastOneBatch: true
            );
            if (read.Records is null)
            {
                ledger.Fail($"Lost: node {node} reads nothing at {log.CheckedBelow}: {read.Fault}, {log.FenceReason}");
            }

            log.CheckedBelow = Show(process, ledger, read.Records!, log.CheckedBelow);
        }
    }

    private void CheckAllElectable()
    {
        foreach (var process in cluster.Processes)
        {
            foreach (var ledger in cluster.Ledgers)
            {
                CheckElectable(process, ledger);
            }
        }
    }

    // Every replica that may be elected has all committed records on its disk.
    private void CheckElectable(BrokerProcess process, Ledger ledger)
    {
        var (node, end) = (process.Machine, ledger.End);
        if (
            !cluster.Settings.ChecksElectable
            || !process.IsReady
            || process.Node.Process != process
            || end == ledger.RestoredEnd
        )
        {
            return;
        }

        if (cluster.Quorum.Image.PartitionOrNull(cluster.OwnIdOf(ledger.Partition))?.IsComplete(node) != true)
        {
            return;
        }

        var log = process.Local.Open[ledger.Partition]?.Log;
        if (
            log is null
            || log.FlushedOffset < end
            || (log.StartOffset < end && log.EpochAt(end - 1) != ledger.LastEpoch)
        )
        {
            ledger.Fail(
                $"Electable: node {node} may lead and lacks offset {end - 1} of epoch {ledger.LastEpoch}. "
                    + $"It has flushed [{log?.FlushedOffset}], and its epoch there is [{log?.EpochAt(end - 1)}]."
            );
        }
    }
}
