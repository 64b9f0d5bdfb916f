using FlyMQ.Verification.Clusters;
using FlyMQ.Verification.Model;

namespace FlyMQ.Verification.Tests;

/// <summary>What the checker allows a cluster, and what it still finds there.</summary>
public sealed class ClusterCheckerTests
{
    private readonly Scene _scene = new(isCluster: true);

    public ClusterCheckerTests() => Partition.SeeLeader(new Route(1, 0), toldBy: 1);

    private PartitionLedger Partition => _scene.Partition;

    [Theory]
    [InlineData(true, true, true)]
    [InlineData(true, false, false)]
    [InlineData(false, true, false)]
    public void Only_acks_1_may_be_lost_and_only_with_its_leader(bool isAcks1, bool leaderChanges, bool isAllowed)
    {
        Partition.Acknowledge(Send(7, isAcks1 ? Promise.KeptByLeader : Promise.Kept), 0);
        if (leaderChanges)
        {
            ChangeLeader();
        }

        _scene.Read(0, 3, Scene.BytesAt(Send(8), 0));
        _scene.Finds(isAllowed ? [] : [Wrong.Lost]);
        Assert.Equal(isAllowed ? 3 : 0, _scene.Tally.LostWithLeader);
    }

    [Fact]
    public void High_watermark_may_go_back_only_with_a_new_leader()
    {
        var batch = Send(7);
        _scene.Read(0, 3, Scene.BytesAt(batch, 0));
        ChangeLeader();
        _scene.Read(0, 0);
        _scene.Read(0, 3, Scene.BytesAt(batch, 0));
        _scene.Finds();
        _scene.Read(0, 0);
        _scene.Finds(Wrong.EndWentBack);
    }

    [Fact]
    public void New_leader_whose_log_ends_before_an_acknowledged_record_is_found()
    {
        Partition.Acknowledge(Send(7), 0);
        ChangeLeader();
        Partition.SeeBounds(Partition.Observe(_scene.Life), 0, 0);
        _scene.Finds(Wrong.EndWentBack);
    }

    [Fact]
    public void New_leader_that_shows_another_record_is_found()
    {
        _scene.Read(0, 3, Scene.BytesAt(Send(7), 0));
        ChangeLeader();
        _scene.Read(0, 3, Scene.BytesAt(Send(8), 0));
        _scene.Finds(Wrong.Changed);
    }

    [Fact]
    public void New_leader_that_brings_deleted_records_back_is_found()
    {
        var batch = Send(7);
        _scene.Read(0, 3, Scene.BytesAt(batch, 0));
        var random = new Random(1);
        var offset = Enumerable.Range(0, 1000).Select(_ => Partition.ChooseDeletion(random)).First(o => o is not null);
        Partition.Deleted(offset!.Value, offset.Value);
        ChangeLeader();
        _scene.Read(0, 3, Scene.BytesAt(batch, 0));
        _scene.Finds(Wrong.StartWentBack);
    }

    [Fact]
    public void Two_leaders_of_one_epoch_are_found()
    {
        Partition.SeeLeader(new Route(2, 0), toldBy: 3);
        _scene.Finds(Wrong.Leader);
    }

    [Theory, InlineData("equal"), InlineData("short"), InlineData("long"), InlineData("damaged"), InlineData("epoch")]
    public void Replica_that_differs_is_found(string third)
    {
        var (first, second) = (Scene.BytesAt(Send(7), 0), Scene.BytesAt(Send(8), 3));
        _scene.Read(0, 6, first, second);
        byte[] log = [.. first, .. second];
        byte[] other = third switch
        {
            "short" => first,
            "long" => [.. log, .. Scene.BytesAt(Send(9), 6)],
            _ => [.. log],
        };
        other[^5] ^= (byte)(third == "damaged" ? 1 : 0);
        // The leader epoch is outside the checksum.
        other[15] ^= (byte)(third == "epoch" ? 1 : 0);
        ReplicaComparison.Compare(Partition, [log, log, other], new LoadContext(_scene.Findings, _scene.Tally));
        Assert.Equal(third == "equal" ? [] : [Wrong.Replica], _scene.Findings.Counts.Keys);
    }

    private SentBatch Send(int producer, Promise promise = Promise.Once) =>
        _scene.Send(Partition.OpenLane(producer, promise));

    private void ChangeLeader() => Partition.SeeLeader(new Route(2, 1), toldBy: 2);
}
