using FlyMQ.Cluster.Tests.Model;
using FlyMQ.Metadata;

namespace FlyMQ.Cluster.Tests.Scenarios;

/// <summary>A leader lacks committed records, and no election has noticed it.</summary>
public sealed class LastDefenceScenarios : Scenario
{
    [Fact]
    public void Followers_keep_what_is_committed_and_stay_out()
    {
        var last = LeadWithOldFolder();

        World.Run(5000);

        Assert.All([B, C], node => Assert.True(Of(node).Follower!.KeepsLostRecords));
        Assert.All([B, C], node => Assert.Equal(EndOf(last), Of(node).View.EndOffset));
        Assert.DoesNotContain(State.Isr, id => id != A.Id);
    }

    [Fact]
    public void One_of_them_leads_with_all_records_once_that_leader_is_stopped()
    {
        var last = LeadWithOldFolder();

        A.Kill();
        Fence(A);
        A.Wipe();

        Assert.Equal(B.Id, State.Leader);
        Cluster.Recover();
        Assert.All(Cluster.Nodes, node => Assert.Equal(EndOf(last), Of(node).View.HighWatermark));
    }

    [Fact]
    public void They_give_it_up_when_the_topic_allows_unclean_elections()
    {
        var last = LeadWithOldFolder();

        Cluster.Set(ConfigResource.Topic(SimulatedCluster.TopicName), "unclean.leader.election.enable", "true");

        Until(() => State.Isr.Length == 3);
        Assert.All([B, C], node => Assert.False(Of(node).Follower!.KeepsLostRecords));
        Assert.True(Of(B).View.EndOffset < EndOf(last));
    }

    /// <returns>The last batch that the leader lacks.</returns>
    private ProduceRequest LeadWithOldFolder()
    {
        Begin(new ClusterSettings { Fault = PlantedFault.UncleanStopUntold, ChecksElectable = false });
        A.TakeSnapshot();
        var last = Commit(A);
        Until(() => Cluster.Nodes.All(node => Of(node).View.HighWatermark == EndOf(last)));
        Array.ForEach([C, B], Fence);
        A.Kill();
        A.RestoreSnapshot();
        Restart(A);
        Array.ForEach([A, B, C], Unfence);
        Assert.Equal(A.Id, State.Leader);
        Until(() => Of(B).Follower!.KeepsLostRecords);
        return last;
    }
}
