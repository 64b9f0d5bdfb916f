using FlyMQ.Base.Files;
using FlyMQ.Metadata.Commands;
using FlyMQ.Quorum.Raft;
using FlyMQ.Quorum.Raft.Log;
using static FlyMQ.Metadata.Tests.Raft.TestCluster;

namespace FlyMQ.Metadata.Tests.Raft;

public sealed class FormationTests
{
    [Fact]
    public async Task Two_new_nodes_say_that_they_wait_for_the_third()
    {
        await using var cluster = new TestCluster();
        await cluster.StartAsync(1, 2);
        var joined = cluster.BarrierAsync(1, 2);

        await UntilAsync(() => cluster.LogOf(1).Has("Node 1 waits for node 3. Node 3: nobody listens."));
        Assert.Equal((false, 0, 0), (joined.IsCompleted, cluster[1].Term, cluster[2].Term));

        await cluster.StartAsync(3);
        await joined;
        Assert.Null(cluster[1].WaitsFor);
    }

    [Theory]
    [InlineData(null)]
    [InlineData(LogFile.Name)]
    [InlineData(SnapshotFile.Name)]
    public async Task A_wiped_or_damaged_node_copies_the_metadata_and_votes_again(string? damaged)
    {
        await using var cluster = new TestCluster(options => options with { SnapshotEveryCommands = 5 });
        await cluster.FormAsync();
        await cluster.SetAsync(3, "a", "b", "c", "d", "e", "f");
        await UntilAsync(() => cluster.FilesOf(3).FileExists($"{Folder}/{SnapshotFile.Name}"));
        await cluster.StopAsync(3);
        if (damaged is null)
        {
            cluster.Wipe(3);
        }
        else
        {
            using var file = cluster.DiskOf(3).Open($"{Folder}/{damaged}", FileOpenMode.Existing, default);
            file.Write("damage"u8, 45);
        }

        await cluster.StartAsync(3);
        await cluster.BarrierAsync(3);
        Assert.Equal(damaged is not null, cluster.FilesOf(3).FileExists($"{Folder}.damaged/{LogFile.Name}"));

        // Node 2 needs its vote now.
        await cluster.StopAsync(1, 3);
        await cluster.StartAsync(3);
        await cluster.SetAsync(3, "g");
        Assert.Equal(["a", "b", "c", "d", "e", "f", "g"], cluster.KeysOf(3));
    }

    [Fact]
    public async Task A_node_with_the_folder_of_another_cluster_is_refused_and_disturbs_nobody()
    {
        await using var other = await FoundedAsync("theirs");
        await using var cluster = await FoundedAsync("ours");
        await other.StopAsync(3);
        await cluster.StopAsync(3);
        Copy(other.DiskOf(3), cluster.DiskOf(3));

        await cluster.StartAsync(3);
        var refusal = await Assert.ThrowsAsync<ClusterFormationException>(() => cluster.BarrierAsync(3));

        Assert.Contains(
            $"Node 1: its data folder belongs to cluster {cluster[1].Image.ClusterIdText}, not to {other[1].Image.ClusterIdText}.",
            refusal.Message,
            StringComparison.Ordinal
        );
        await cluster.SetAsync(1, "later");
        Assert.Equal(["later", "ours"], cluster.KeysOf(1));
    }

    [Fact, Trait("long", "quorum")]
    public async Task Two_empty_nodes_beside_a_used_one_wait_until_they_get_a_copy_of_its_folder()
    {
        await using var cluster = await FoundedAsync("kept");
        await cluster.StopAsync(1, 2, 3);
        cluster.Wipe(2);
        cluster.Wipe(3);

        await cluster.StartAsync(1, 2, 3);
        await UntilAsync(() =>
            cluster[2]
                .WaitsFor!.Contains(
                    "The nodes 2, 3 have none, and the data folder of node 1 has",
                    StringComparison.Ordinal
                )
        );
        Assert.Equal((0, 0), (cluster[2].Term, cluster[3].Term));

        await cluster.StopAsync(1, 2, 3);
        Copy(cluster.DiskOf(1), cluster.DiskOf(2));
        Copy(cluster.DiskOf(1), cluster.DiskOf(3));
        await cluster.StartAsync(1, 2, 3);
        Assert.Equal(["kept"], await cluster.AgreedKeysAsync());
    }

    [Fact]
    public async Task Nodes_that_have_all_lost_their_metadata_found_no_new_cluster()
    {
        var clusterId = Guid.NewGuid();
        await using var cluster = new TestCluster(options => options with { ClusterId = clusterId });
        await cluster.StartAsync(1, 2, 3);

        await UntilAsync(() => cluster[1].WaitsFor!.Contains("The nodes 1, 2, 3 have none", StringComparison.Ordinal));
        Assert.Equal(0, cluster[1].Term);
    }

    [Fact]
    public async Task A_single_nodes_folder_makes_no_observer_and_a_voters_folder_no_single_node()
    {
        var isAlone = true;
        await using var cluster = new TestCluster(options =>
            isAlone ? options with { Voters = options.Voters.Clear() } : options with { Address = options.Listen }
        );
        await cluster.StartAsync(4);
        await cluster.SetAsync(4, "alone");
        await cluster.StopAsync(4);

        isAlone = false;
        var refusal = await Assert.ThrowsAsync<ClusterFormationException>(() => cluster.StartAsync(4));
        Assert.Contains("holds the metadata of a single node", refusal.Message, StringComparison.Ordinal);
        await cluster.StartAsync(2);
        await cluster.StopAsync(2);

        isAlone = true;
        refusal = await Assert.ThrowsAsync<ClusterFormationException>(() => cluster.StartAsync(2));
        Assert.Contains("belongs to a cluster of the nodes 1, 2, 3", refusal.Message, StringComparison.Ordinal);
        await cluster.StartAsync(4);
        Assert.Equal(["alone"], cluster.KeysOf(4));
    }

    [Fact]
    public async Task Two_voters_are_refused()
    {
        await using var cluster = new TestCluster(options => options with { Voters = options.Voters.Remove(3) });
        var refusal = await Assert.ThrowsAsync<ArgumentException>(() => cluster.StartAsync(1));
        Assert.Contains("accepted: one voter or three", refusal.Message, StringComparison.Ordinal);
    }

    private static async Task<TestCluster> FoundedAsync(string key)
    {
        var cluster = new TestCluster();
        await cluster.FormAsync();
        Assert.True(
            (
                await cluster[1]
                    .ProposeAsync(new InitializeCluster(Guid.NewGuid(), Guid.NewGuid(), ClusterFeatures.Levels))
            ).IsOk
        );
        await cluster.SetAsync(1, key);
        await UntilAsync(() => Ids.All(id => cluster[id].Log.State.ClusterId != Guid.Empty));
        return cluster;
    }

    private static void Copy(IFiles from, IFiles to) =>
        AtomicFile.Write(to, $"{Folder}/{LogFile.Name}", AtomicFile.Read(from, $"{Folder}/{LogFile.Name}"));
}
