using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Quorum.Raft;
using static FlyMQ.Metadata.Tests.Raft.TestCluster;

namespace FlyMQ.Metadata.Tests.Raft;

/// <summary>One voter becomes three, and further nodes follow without a vote.</summary>
public sealed class GrowthTests : IAsyncDisposable
{
    private readonly TestCluster _cluster;
    private bool _isAlone;

    public GrowthTests() =>
        _cluster = new TestCluster(options =>
            options with
            {
                Voters = _isAlone ? options.Voters.Clear() : options.Voters,
                SnapshotEveryCommands = 5,
                Address = options.Listen,
            }
        );

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task A_single_node_grows_into_three_that_go_on_without_it()
    {
        await RunAloneAsync(2, "a", "b");
        await _cluster.FormAsync();
        await _cluster.LosePowerAsync(2);
        await _cluster.SetAsync(1, "c");
        await _cluster.StartAsync(2);

        Assert.Equal(["a", "b", "c"], await _cluster.AgreedKeysAsync());
    }

    [Fact]
    public async Task A_single_node_may_run_alone_again_until_it_has_handed_out_a_copy()
    {
        await RunAloneAsync(1, "a");
        await _cluster.StartAsync(1, 2);
        await WaitsForAsync(1, "node 3");
        await _cluster.StopAsync(1);
        await RunAloneAsync(1, "b");

        _cluster.Network.Rule = message => DropIf(message is { Api: NodeApi.CopyImage, From: 3 });
        await _cluster.StartAsync(1, 3);
        await UntilAsync(() => _cluster[2].Log.State.IsVoter);
        await _cluster.LosePowerAsync(1, 2, 3);
        var refusal = await Assert.ThrowsAsync<ClusterFormationException>(() => RunAloneAsync(1, "c"));
        Assert.Contains("belongs to a cluster of the nodes 1, 2, 3", refusal.Message, StringComparison.Ordinal);

        (_isAlone, _cluster.Network.Rule) = (false, _ => DropIf(false));
        await _cluster.FormAsync();
        Assert.Equal(["a", "b"], await _cluster.AgreedKeysAsync());
    }

    [Fact]
    public async Task A_node_that_is_wiped_after_an_election_takes_no_copy_of_the_seed()
    {
        await RunAloneAsync(1, "a");
        _cluster.Network.Rule = message => DropIf(message.From == 1 && _cluster.Running(1)?.Log.State.IsSeed == true);
        await _cluster.StartAsync(1, 2, 3);
        await _cluster.SetAsync(2, "b");
        await _cluster.StopAsync(3);
        _cluster.Wipe(3);
        await _cluster.StartAsync(3);
        await WaitsForAsync(3, "to copy the metadata of node 1");
        Assert.Empty(_cluster.KeysOf(3));

        _cluster.Network.Rule = _ => DropIf(false);
        Assert.Equal(["a", "b"], await _cluster.AgreedKeysAsync());
    }

    [Fact]
    public async Task An_observer_follows_and_proposes_through_snapshots_and_elections()
    {
        await _cluster.FormAsync();
        await FoundAsync(1);
        await _cluster.StartAsync(4);
        await _cluster.BarrierAsync(4);
        await _cluster[4]
            .ProposeAsync(new RegisterBroker(Guid.NewGuid(), 4, Guid.NewGuid(), [], null, StartFenced: true));

        _cluster.Network.Rule = message => DropIf(message.Touches(4));
        string[] missed = [.. Enumerable.Range(10, 30).Select(n => $"{n}")];
        await _cluster.SetAsync(1, missed);
        await UntilAsync(() => _cluster[4].LeaderId is null);
        var leader = await _cluster.LeaderAsync();
        await _cluster.StopAsync(leader);
        _cluster.Network.Rule = _ => DropIf(false);
        await _cluster.SetAsync(4, "own");

        Assert.Equal([.. missed, "own"], _cluster.KeysOf(4));
        var voter = (leader % 3) + 1;
        await _cluster.BarrierAsync(voter);
        Assert.Equal(
            ImageCodec.Encode(_cluster[voter].Image).ToArray(),
            ImageCodec.Encode(_cluster[4].Image).ToArray()
        );
        using var late = new CancellationTokenSource(Patience);
        QuorumStatus? status;
        while (
            (status = await _cluster[4].DescribeAsync(late.Token)) is null
            || status.Replicas[^1].LastIndex != status.CommitIndex
        )
        {
            await Task.Delay(10, late.Token);
        }

        Assert.Equal([(1, true), (2, true), (3, true), (4, false)], status.Replicas.Select(r => (r.NodeId, r.IsVoter)));
    }

    [Fact]
    public async Task A_recovered_voter_seeds_empty_nodes_and_ignores_the_old_ones()
    {
        await _cluster.FormAsync();
        await FoundAsync(3);
        await _cluster.SetAsync(3, "kept");
        await _cluster.StartAsync(4);
        await _cluster.BarrierAsync(4);
        await _cluster.LosePowerAsync(3);
        await _cluster.SetAsync(4, "lost");
        var options = new RaftOptions
        {
            NodeId = 3,
            Folder = Folder,
            Files = _cluster.DiskOf(3),
            Listen = new(0, 0),
        };
        using (var recovery = ClusterRecovery.Open(options))
        {
            Assert.Equal([1, 2], recovery.Lost);
            recovery.Commit(Guid.NewGuid(), alone: false);
        }

        await _cluster.StartAsync(3);
        await WaitsForAsync(3, "two nodes with empty data folders");
        await _cluster.StopAsync(1, 2);
        _cluster.Wipe(1);
        _cluster.Wipe(2);
        await _cluster.StartAsync(1, 2);
        await _cluster.SetAsync(1, "new");

        string? failure = null;
        await UntilAsync(() => _cluster.Failures.TryDequeue(out failure));
        Assert.Matches("^node 4: .*Start this node again", failure);
        Assert.Equal(["kept", "new"], await _cluster.AgreedKeysAsync());
    }

    [Fact]
    public async Task A_node_stops_at_a_metadata_version_that_it_does_not_know()
    {
        _isAlone = true;
        await _cluster.StartAsync(1);
        var result = await _cluster[1]
            .ProposeAsync(new FinalizeMetadataVersion(Guid.NewGuid(), MetadataVersions.Latest + 1));

        Assert.False(result.IsOk);
        await UntilAsync(() => !_cluster.Failures.IsEmpty);
        Assert.Contains("Start a later release", Assert.Single(_cluster.Failures), StringComparison.Ordinal);
    }

    private Task WaitsForAsync(int node, string text) =>
        UntilAsync(() => _cluster[node].WaitsFor!.Contains(text, StringComparison.Ordinal));

    private async Task FoundAsync(int node)
    {
        var founding = new InitializeCluster(Guid.NewGuid(), Guid.NewGuid(), ClusterFeatures.Levels);
        Assert.True((await _cluster[node].ProposeAsync(founding)).IsOk);
    }

    private async Task RunAloneAsync(int node, params string[] keys)
    {
        _isAlone = true;
        await _cluster.StartAsync(node);
        await FoundAsync(node);
        await _cluster.SetAsync(node, keys);
        await _cluster.StopAsync(node);
        _isAlone = false;
    }
}
