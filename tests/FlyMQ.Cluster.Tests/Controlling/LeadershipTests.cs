using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;

namespace FlyMQ.Cluster.Tests.Controlling;

public class LeadershipTests
{
    [Fact]
    public void Replicas_that_leave_below_the_minimum_stay_eligible_until_it_is_reached_again()
    {
        var scene = new MetadataScene();

        Assert.Equal("leader 2, isr [2 3]", scene.Fence(1));
        Assert.Equal("leader 3, isr [3], eligible [2]", scene.Fence(2));
        Assert.Equal("leader none, isr [3], eligible [2]", scene.Fence(3));
        Assert.Equal("leader none, isr [3], eligible [2]", scene.Unfence(1));
        Assert.Equal("leader 2, isr [2], eligible [3]", scene.Unfence(2));
        Assert.Equal("leader 2, isr [1 2]", scene.Apply(scene.Asking(2, 1)));
    }

    [Fact]
    public void The_topic_and_the_brokers_settings_decide_who_stays_eligible()
    {
        var scene = new MetadataScene(minInSync: 1);

        Assert.Equal("leader 1, isr [1]", scene.Apply(scene.Asking(1)));
        scene.Apply(scene.Asking(1, 2, 3));
        scene.Set(ConfigResource.AllBrokers, "min.insync.replicas", "2");
        Assert.Equal("leader 1, isr [1], eligible [2 3]", scene.Apply(scene.Asking(1)));
        scene.Set(ConfigResource.Topic("orders"), "min.insync.replicas", "7");
        Assert.Equal("leader 1, isr [1 2], eligible [3]", scene.Apply(scene.Asking(1, 2)));
        Assert.Equal("leader 1, isr [1 2 3]", scene.Apply(scene.Asking(1, 2, 3)));
    }

    [Fact]
    public void A_new_process_leads_in_a_new_epoch_and_one_with_a_new_folder_does_not_lead()
    {
        var scene = new MetadataScene();
        scene.Apply(scene.Asking(1));
        var epoch = scene.State.LeaderEpoch;
        scene.Fence(2);
        scene.Fence(3);

        Assert.Equal("leader none, isr [1], eligible [2 3]", scene.Apply(scene.Registration(1)));
        Assert.Equal("leader 1, isr [1], eligible [2 3]", scene.Unfence(1));
        Assert.True(scene.State.LeaderEpoch > epoch);
        scene.Apply(scene.Registration(1) with { DirectoryId = Guid.NewGuid() });
        Assert.Equal("leader none, isr [], eligible [2 3], incomplete [1]", scene.Unfence(1));
        Assert.Equal("leader 3, isr [3], eligible [2], incomplete [1]", scene.Unfence(3));
        Assert.Equal("leader 3, isr [1 3]", scene.Apply(scene.Asking(3, 1)));
    }

    [Fact]
    public void A_process_that_may_have_lost_records_stays_electable_only_as_the_last()
    {
        var scene = new MetadataScene();
        scene.Fence(3);

        Assert.Equal("leader 2, isr [2]", scene.Apply(scene.Registration(1) with { MayHaveLostRecords = true }));
        Assert.Equal("leader none, isr [2]", scene.Apply(scene.Registration(2) with { MayHaveLostRecords = true }));
        Assert.Equal("leader 2, isr [2]", scene.Unfence(2));
    }

    [Fact]
    public void A_request_of_a_former_process_leader_or_isr_changes_no_member()
    {
        var scene = new MetadataScene();
        var (ofFirstIsr, ofFirstLeader, ofFirstProcess) = (scene.Asking(1), scene.Asking(1), scene.Asking(1));

        scene.Fence(3);
        Assert.Equal("InvalidUpdateVersion: leader 1, isr [1 2]", scene.Apply(ofFirstIsr));
        scene.Fence(1);
        Assert.Equal("FencedLeaderEpoch: leader 2, isr [2], eligible [1]", scene.Apply(ofFirstLeader));
        scene.Apply(scene.Registration(1));
        Assert.Equal("StaleBrokerEpoch: leader 2, isr [2], eligible [1]", scene.Apply(ofFirstProcess));
    }

    [Fact]
    public void A_request_that_was_refused_for_a_fenced_replica_cannot_take_effect_later()
    {
        var scene = new MetadataScene();
        scene.Fence(3);
        var (request, copy) = (scene.Asking(1, 2, 3), scene.Asking(1, 2, 3));

        Assert.Equal("IneligibleReplica: leader 1, isr [1 2]", scene.Apply(request));
        scene.Unfence(3);
        Assert.Equal("InvalidUpdateVersion: leader 1, isr [1 2]", scene.Apply(copy));
    }

    [Fact]
    public void A_replica_with_a_full_disk_leaves_only_an_isr_that_can_do_without_it()
    {
        var scene = new MetadataScene();

        Assert.Equal("leader 2, isr [2 3]", scene.Withdraw(1, ReplicaTrouble.DiskFull));
        Assert.Equal("leader 2, isr [2 3]", scene.Withdraw(2, ReplicaTrouble.DiskFull));
        Assert.False(WithdrawReplicas.IsNeeded(scene.Image, MetadataScene.Id, 2, ReplicaTrouble.DiskFull));
    }

    [Fact]
    public void A_damaged_replica_leaves_unless_it_is_the_last_with_all_committed_records()
    {
        var scene = new MetadataScene();

        Assert.Equal("leader 2, isr [2 3], incomplete [1]", scene.Withdraw(1, ReplicaTrouble.Damaged));
        Assert.False(WithdrawReplicas.IsNeeded(scene.Image, MetadataScene.Id, 1, ReplicaTrouble.Damaged));
        Assert.Equal("leader 2, isr [2], incomplete [1 3]", scene.Withdraw(3, ReplicaTrouble.Lost));
        Assert.Equal("leader 2, isr [2], incomplete [1 3]", scene.Withdraw(2, ReplicaTrouble.Damaged));
        Assert.Equal("leader none, isr [], incomplete [1 2 3]", scene.Withdraw(2, ReplicaTrouble.Lost));
    }

    [Fact]
    public void An_only_replica_goes_on_with_what_it_has_and_a_stranger_withdraws_nothing()
    {
        var scene = new MetadataScene(2, 1);

        Assert.Equal("leader 1, isr [1]", scene.Withdraw(1, ReplicaTrouble.Lost));
        Assert.Equal("leader 1, isr [1]", scene.Withdraw(2, ReplicaTrouble.Lost));
    }

    [Fact]
    public void An_unclean_election_waits_for_a_replica_that_has_lost_nothing()
    {
        var scene = new MetadataScene();
        scene.Withdraw(1, ReplicaTrouble.Lost);
        Assert.Equal("ElectionNotNeeded: leader 2, isr [2 3], incomplete [1]", scene.Elect(unclean: true));
        scene.Set(ConfigResource.AllBrokers, "min.insync.replicas", "1");
        scene.Fence(3);
        scene.Fence(2);

        Assert.Equal("EligibleLeadersNotAvailable: leader none, isr [2], incomplete [1]", scene.Elect(unclean: true));
        Assert.Equal("leader none, isr [2], incomplete [1]", scene.Unfence(3));
        Assert.Equal("leader 3, isr [3], incomplete [1]", scene.Elect(unclean: true));
    }

    [Fact]
    public void An_unclean_election_takes_any_replica_when_all_have_lost_records()
    {
        var scene = new MetadataScene();
        Array.ForEach([1, 2, 3], broker => scene.Withdraw(broker, ReplicaTrouble.Lost));

        Assert.Equal("leader 1, isr [1], incomplete [2 3]", scene.Elect(unclean: true));
    }

    [Fact]
    public void The_preferred_replica_is_elected_once_it_is_in_sync()
    {
        var scene = new MetadataScene();
        scene.Fence(1);
        scene.Unfence(1);

        Assert.Equal("PreferredLeaderNotAvailable: leader 2, isr [2 3]", scene.Elect(unclean: false));
        scene.Apply(scene.Asking(2, 3, 1));
        Assert.Equal("leader 1, isr [1 2 3]", scene.Elect(unclean: false));
    }
}
