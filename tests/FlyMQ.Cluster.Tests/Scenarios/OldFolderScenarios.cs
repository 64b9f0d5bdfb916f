using System.Collections.Immutable;
using FlyMQ.Cluster.Tests.Model;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.Storage.Compaction;

namespace FlyMQ.Cluster.Tests.Scenarios;

public sealed class OldFolderScenarios : Scenario
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_log_of_an_old_backup_catches_up_unless_it_is_compacted_and_has_to_be_copied_anew(bool isCompacted)
    {
        var first = Begin(new ClusterSettings { Keys = 200, Compaction = isCompacted ? new CompactionConfig() : null });
        C.CopiesFolderAtExit = true;
        C.Process.Stop();
        Until(() => !C.IsRunning);
        Restart(C);
        var second = Commit(A);

        C.Kill();
        C.RestoreSnapshot();
        Finish(first, second);

        Assert.Equal((1, isCompacted ? 1 : 0), (World[Happening.WithdrawalOfOld], World[Happening.Discard]));
    }

    [Fact]
    public void A_backup_from_before_a_start_on_a_full_disk_does_not_lead_without_a_comparison()
    {
        var first = Begin(new ClusterSettings());
        C.CopiesFolderAtExit = true;
        C.Process.Stop();
        Until(() => !C.IsRunning);
        C.Disk.Capacity = C.Disk.UsedBytes;
        Restart(C);
        C.Disk.Capacity = long.MaxValue;
        Unfence(C);
        Until(() => State.Isr.Length == 3);
        var second = Commit(A);

        Array.ForEach(Cluster.Nodes, node => node.Kill());
        C.RestoreSnapshot();
        Array.ForEach([A, B], Restart);
        Assert.Equal([C.Id], State.Isr);
        Restart(C);

        Assert.NotNull(State.UnverifiedOrNull(C.Id));
        Finish(first, second);
    }

    [Fact]
    public void The_others_hear_of_a_cleaning_only_when_a_snapshot_from_before_it_would_be_recognised()
    {
        List<ProduceRequest> writes = [Begin(new ClusterSettings { Keys = 3, Compaction = new CompactionConfig() })];
        C.TakeSnapshot();
        Quorum.HoldsProposalsOf.Add(C.Id);
        writes.AddRange(Enumerable.Range(0, 30).Select(_ => Commit(A)));
        Until(() => Cluster.Nodes.All(node => Of(node).Log.CleanUpTo > Offset.Zero));
        World.Run(2000);
        Assert.Equal([Offset.Zero, Offset.Zero], (Offset[])[CleanOnOthers(A), CleanOnOthers(B)]);

        Quorum.HoldsProposalsOf.Clear();
        Until(() => CleanOnOthers(A) > Offset.Zero && CleanOnOthers(B) > Offset.Zero);
        C.Kill();
        C.RestoreSnapshot();
        Finish(writes);

        Assert.Equal((1, 1), (World[Happening.WithdrawalOfOld], World[Happening.Discard]));
    }

    [Fact]
    public void A_snapshot_from_before_a_replica_has_left_and_come_back_is_recognised()
    {
        var first = Begin();
        C.TakeSnapshot();
        foreach (
            var replicas in (ImmutableArray<int>[])
                [
                    [1, 2],
                    [1, 2, 3],
                ]
        )
        {
            Assert.Equal(ErrorCode.None, Cluster.Move(0, replicas));
            Until(() => !State.IsMoving && State.Isr.Length == replicas.Length);
        }

        C.Kill();
        C.RestoreSnapshot();
        Finish(first);

        Assert.Equal(1, World[Happening.WithdrawalOfOld]);
    }

    [Fact]
    public void A_snapshot_that_still_has_the_log_of_an_old_folder_is_recognised_too()
    {
        var first = Begin(new ClusterSettings { Keys = 200, Compaction = new CompactionConfig() });
        C.TakeSnapshot();
        C.Kill();
        Restart(C);
        C.Kill();
        C.RestoreSnapshot();
        HoldFetchesOf(C);
        Restart(C);
        World.Run(2000);

        C.TakeSnapshot();
        ReleaseFetchesOf(C);
        Unfence(C);
        Until(() => State.Isr.Contains(C.Id));
        C.Kill();
        C.RestoreSnapshot();
        Finish(first);

        Assert.Equal((2, 2), (World[Happening.WithdrawalOfOld], World[Happening.Discard]));
    }

    private static Offset CleanOnOthers(Node node) => ((ILogListener)Of(node)).CleaningLimits()!.Value.CleanOnOthers;
}
