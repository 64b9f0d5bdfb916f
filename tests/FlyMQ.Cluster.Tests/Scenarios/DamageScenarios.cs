using System.Buffers.Binary;
using FlyMQ.Cluster.Tests.Model;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Cluster.Tests.Scenarios;

/// <summary>Disks that lose or change records.</summary>
public sealed class DamageScenarios : Scenario
{
    [Theory]
    [InlineData("flip a bit of the first segment")]
    [InlineData("flip a bit of the last segment")]
    [InlineData("shorten the last segment")]
    [InlineData("shorten the first segment inside a batch")]
    [InlineData("shorten the first segment after a batch")]
    [InlineData("empty the second segment")]
    [InlineData("remove a segment")]
    [InlineData("remove the log")]
    [InlineData("damage the checkpoint")]
    [InlineData("wipe the folder")]
    public void A_damaged_replica_does_not_lead_and_copies_again_while_the_others_delete_nothing(string harm)
    {
        ProduceRequest[] written = [Begin(), .. Enumerable.Range(0, 15).Select(_ => Commit(A))];
        Fence(C);
        Fence(B);
        A.Process.Enter(A.Process.Logs.Store.CheckpointOnce);
        A.Kill();
        Assert.Equal("leader 1, isr [1], eligible [2]", Roles);

        Harm(A, harm);
        Restart(A);
        Unfence(A);

        Assert.Equal("leader none, isr [], eligible [2], incomplete [1]", Roles);
        Finish(written);
        Assert.Equal(0, World[Happening.Truncation]);
        Assert.All(Cluster.Nodes, node => Assert.Equal(Offset.Zero, Of(node).View.LogStartOffset));
    }

    [Fact]
    public void A_replica_that_has_lost_its_folder_beside_another_one_copies_again()
    {
        ProduceRequest[] written =
        [
            Begin(new ClusterSettings { Partitions = 2 }),
            .. Enumerable.Range(0, 15).Select(_ => Commit(A)),
        ];
        A.Process.Enter(A.Process.Logs.Store.CheckpointOnce);
        written = [.. written, Commit(A)];
        Fence(C);
        Fence(B);
        A.Kill();

        Harm(A, "remove the log");
        Restart(A);
        Unfence(A);

        Until(() => Roles == "leader none, isr [], eligible [2], incomplete [1]");
        Finish(written);
        Assert.DoesNotContain(A.Disk.Paths, path => path.Contains("waiting-", StringComparison.Ordinal));
    }

    [Fact]
    public void A_replica_with_damaged_producer_snapshots_knows_its_producers_from_the_log()
    {
        ProduceRequest[] written = [Begin(), .. Enumerable.Range(0, 15).Select(_ => Commit(A))];
        Fence(C);
        Fence(B);
        A.Process.Stop();
        Until(() => !A.IsRunning);

        Assert.NotEmpty(A.FilesOf(0, ".snapshot"));
        Array.ForEach(A.FilesOf(0, ".snapshot"), A.FlipBit);
        Restart(A);
        Unfence(A);
        Unfence(B);
        Until(() => Of(A).Replicas.InSync == 2);

        Assert.All(written, write => Assert.Equal(EndOf(write), EndOf(Commit(A, write.Batch))));
        Finish(written);
    }

    [Theory]
    [InlineData("shorten the last segment")]
    [InlineData("wipe the folder")]
    public void The_last_replica_in_sync_is_not_elected_after_it_has_lost_records(string harm)
    {
        var first = Begin(new ClusterSettings { MaxLagMs = 1000 });
        HoldFetchesOf(B);
        var second = Commit(A);
        Assert.Equal("leader 1, isr [1 3]", Roles);
        HoldFetchesOf(C);
        Write(A);
        Until(() => Of(A).Replicas.InSync == 1);
        Write(A);
        Assert.Equal(ErrorCode.NotEnoughReplicas, AnswerTo(Send(A)));
        Assert.Equal(EndOf(second), Of(A).View.HighWatermark);

        A.Process.Enter(A.Process.Logs.Store.CheckpointOnce);
        A.Kill();
        Harm(A, harm);
        Restart(A);
        Unfence(A);

        Assert.Equal("leader 3, isr [3], incomplete [1]", Roles);
        Finish(first, second);
    }

    [Fact]
    public void A_leader_with_a_full_disk_hands_over_and_comes_back_when_it_has_room()
    {
        var first = Begin();

        A.Disk.Capacity = Node.ReserveBytes * 3 / 4;
        Until(() => Of(B).View.IsLeader);
        var second = Commit(B);

        World.Run(2000);
        Assert.Equal("leader 2, isr [2 3]", Roles);
        Assert.Equal(EndOf(first), Of(A).View.EndOffset);
        Finish(first, second);
    }

    [Fact]
    public void An_unclean_election_loses_what_its_leader_lacks_and_the_replicas_become_equal()
    {
        var first = Begin();
        Fence(C);
        HoldFetchesOf(C);
        Commit(A);
        Fence(B);
        Fence(A);
        A.Kill();
        B.Kill();
        Unfence(C);
        Assert.Equal("leader none, isr [1], eligible [2]", Roles);

        Ledger.GiveUpFrom(EndOf(first));
        Elect(unclean: true);
        var other = Write(C);

        Assert.Equal("leader 3, isr [3]", Roles);
        Finish(first, other);
        Assert.Equal(2, World[Happening.Truncation]);
    }

    private static void Harm(Node node, string harm)
    {
        var segments = node.FilesOf(0, ".log");
        Action act = harm switch
        {
            "flip a bit of the first segment" => () => node.FlipBit(segments[0]),
            "flip a bit of the last segment" => () => node.FlipBit(segments[^1]),
            "shorten the last segment" => () => node.Shorten(segments[^1], bytes => bytes.Length - 1),
            "shorten the first segment inside a batch" => () => node.Shorten(segments[0], bytes => bytes.Length - 1),
            "shorten the first segment after a batch" => () => node.Shorten(segments[0], SizeOfFirstBatch),
            "empty the second segment" => () => node.Shorten(segments[1], _ => 0),
            "remove a segment" => () => node.Disk.Delete(segments[1]),
            "remove the log" => () => node.RemoveLog(0),
            "damage the checkpoint" => () => node.FlipBit(Storage.LogStore.FilesIn(Node.DataDir).Checkpoint),
            "wipe the folder" => node.Wipe,
            _ => throw new ArgumentOutOfRangeException(nameof(harm)),
        };
        act();
    }

    private static int SizeOfFirstBatch(byte[] segment) =>
        RecordBatchHeader.LogOverhead + BinaryPrimitives.ReadInt32BigEndian(segment.AsSpan(8));
}
