using System.Collections.Concurrent;
using FlyMQ.Quorum.Nodes;
using static FlyMQ.Metadata.Tests.Raft.MemoryNetwork;
using static FlyMQ.Metadata.Tests.Raft.TestCluster;

namespace FlyMQ.Metadata.Tests.Raft;

/// <summary>Disks that hang or are slow, and links that work in one direction, with the timeouts of a broker.</summary>
[Trait("long", "quorum")]
public sealed class HalfDeadVoterTests : IAsyncDisposable
{
    private static readonly TimeSpan SlowFlush = TimeSpan.FromSeconds(3);

    /// <summary>Longer than any node holds back from an election.</summary>
    private static readonly TimeSpan Quiet = TimeSpan.FromSeconds(6);

    private readonly TestCluster _cluster = new(options =>
        options with
        {
            ElectionTimeoutMinMs = 500,
            ElectionTimeoutMaxMs = 1000,
            RequestTimeoutMs = 400,
        }
    );

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Theory, InlineData(true), InlineData(false)]
    public async Task A_leader_whose_disk_hangs_or_is_slow_is_replaced(bool hangs)
    {
        var (leader, a, b) = await FormAsync();
        _cluster.FilesOf(leader).Hold(hangs);
        _cluster.FilesOf(leader).FlushTime = hangs ? default : SlowFlush;

        await _cluster.SetAsync(a, "first");

        Assert.Contains(_cluster[a].LeaderId, new int?[] { a, b });
        Assert.True(_cluster.LogOf(leader).Has("its disk has not finished a write"));
        Assert.NotEqual(leader, _cluster[leader].LeaderId);
        await StaysAsync(a);
        _cluster.FilesOf(leader).Hold(false);
        _cluster.FilesOf(leader).FlushTime = default;
        Assert.Equal(["first", "later"], await _cluster.AgreedKeysAsync());
    }

    // The first round of a term waits for both followers, because each rejects its request.
    [Fact]
    public async Task A_new_leader_does_not_wait_for_the_disk_of_the_old_one()
    {
        var (leader, a, _) = await FormAsync();
        var asked = new ConcurrentQueue<int>();
        _cluster.Network.Rule = m =>
        {
            if (m.Api == NodeApi.AppendEntries && m.From != leader)
            {
                asked.Enqueue(m.To);
            }

            return Fate.Deliver;
        };
        _cluster.FilesOf(leader).Hold();

        await _cluster.SetAsync(a, "first");

        Assert.InRange(asked.Count(to => to == leader), 1, 20 + asked.Count(to => to != leader));
    }

    [Fact]
    public async Task A_follower_whose_disk_hangs_delays_nobody_and_knows_when_its_leader_is_gone()
    {
        var (leader, a, hung) = await FormAsync();
        _cluster.FilesOf(hung).Hold();
        await _cluster.SetAsync(a, "first");
        await StaysAsync(a);
        Assert.Equal(leader, _cluster[hung].LeaderId);

        await _cluster.StopAsync(leader);
        await UntilAsync(() => _cluster[hung].LeaderId is null);

        await _cluster.StartAsync(leader);
        await _cluster.SetAsync(a, "without");
        _cluster.FilesOf(hung).Hold(false);
        Assert.Equal(["first", "later", "without"], await _cluster.AgreedKeysAsync());
    }

    [Fact]
    public async Task When_all_disks_are_slow_the_leader_stays_and_commits()
    {
        var (leader, a, _) = await FormAsync();
        var term = _cluster[leader].Term;
        Ids.ToList().ForEach(id => _cluster.FilesOf(id).FlushTime = SlowFlush);

        await _cluster.SetAsync(a, "first");
        await _cluster.SetAsync(leader, "second");

        Ids.ToList().ForEach(id => _cluster.FilesOf(id).FlushTime = default);
        Assert.Equal(["first", "second"], await _cluster.AgreedKeysAsync());
        Assert.Equal(term, _cluster[leader].Term);
    }

    [Theory, InlineData(4, true), InlineData(13, false)]
    public async Task When_all_disks_hang_the_quorum_keeps_or_regains_a_leader(int seconds, bool keeps)
    {
        var (leader, a, _) = await FormAsync();
        var term = _cluster[leader].Term;
        Ids.ToList().ForEach(id => _cluster.FilesOf(id).Hold());
        var set = _cluster.SetAsync(a, "first");
        await Task.Delay(TimeSpan.FromSeconds(seconds));

        Ids.ToList().ForEach(id => _cluster.FilesOf(id).Hold(false));
        await set;

        Assert.Equal(["first"], await _cluster.AgreedKeysAsync());
        Assert.True(!keeps || term == _cluster[leader].Term);
    }

    [Fact]
    public async Task An_idle_leader_whose_disk_hangs_steps_down_when_it_is_asked()
    {
        var (leader, a, b) = await FormAsync();
        _cluster.FilesOf(leader).Hold();

        await UntilAsync(() =>
        {
            ((IMetadataQuorum)_cluster[leader]).StepDown();
            return _cluster[a].LeaderId == a || _cluster[b].LeaderId == b;
        });

        await _cluster.SetAsync(a, "first");
        Assert.Null(_cluster[leader].LeaderId);
        _cluster.FilesOf(leader).Hold(false);
        Assert.Equal(["first"], await _cluster.AgreedKeysAsync());
    }

    [Fact]
    public async Task A_node_that_is_asked_to_step_down_still_leads_where_no_other_can()
    {
        var (leader, a, b) = await FormAsync();
        _cluster.Network.Rule = m => DropIf(m.Touches(b) || (m.Api == NodeApi.PreVote && m.From == a));
        await _cluster.StopAsync(leader);
        await _cluster.StartAsync(leader);

        var set = _cluster.SetAsync(a, "first");
        await UntilAsync(() =>
        {
            ((IMetadataQuorum)_cluster[leader]).StepDown();
            return set.IsCompleted;
        });

        await StaysAsync(a);
        Assert.Equal(["first", "later"], _cluster.KeysOf(a));
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task A_leader_that_nobody_can_call_is_replaced_and_stays_away(bool isSilent)
    {
        var (leader, a, b) = await FormAsync();
        _cluster.Network.Rule = m =>
            m.To != leader ? Fate.Deliver
            : isSilent ? Fate.Swallow
            : Fate.Drop;

        await _cluster.SetAsync(a, "first");

        Assert.Null(_cluster[leader].LeaderId);
        await StaysAsync(b);
        _cluster.Network.Rule = _ => Fate.Deliver;
        Assert.Equal(["first", "later"], await _cluster.AgreedKeysAsync());
    }

    // The engine steps down only when each round that it has queued for a follower has timed out. Held ones never do.
    [Fact]
    public async Task A_leader_that_can_call_nobody_is_replaced_before_its_rounds_have_timed_out()
    {
        var (leader, a, b) = await FormAsync();
        _cluster.Network.Rule = m =>
            m.From != leader ? Fate.Deliver
            : m.Api == NodeApi.AppendEntries ? Fate.Hold
            : Fate.Swallow;

        await UntilAsync(() => _cluster[a].LeaderId == a || _cluster[b].LeaderId == b);

        await _cluster.SetAsync(a, "first");
        Assert.True(_cluster.LogOf(leader).Has("it can call neither of the other voters"));
        await StaysAsync(b);
        _cluster.Network.Rule = _ => Fate.Deliver;
        Assert.Equal(["first", "later"], await _cluster.AgreedKeysAsync());
    }

    // The roles are 0 for the leader, and 1 and 2 for its followers. "10" cuts the calls of 1 to 0.
    [Theory, InlineData("10"), InlineData("01"), InlineData("12"), InlineData("10 01")]
    [InlineData("10 12"), InlineData("01 21"), InlineData("01 12 20")]
    public async Task A_cut_that_leaves_the_leader_a_follower_causes_no_election(string cuts)
    {
        var (leader, a, b) = await FormAsync();
        List<int> roles = [leader, a, b];
        _cluster.Network.Rule = m =>
            cuts.Split(' ').Contains($"{roles.IndexOf(m.From)}{roles.IndexOf(m.To)}") ? Fate.Swallow : Fate.Deliver;

        await StaysAsync(leader);

        _cluster.Network.Rule = _ => Fate.Deliver;
        Assert.Equal(["later"], await _cluster.AgreedKeysAsync());
    }

    [Fact]
    public async Task Voters_that_can_only_call_each_other_in_a_circle_elect_a_leader()
    {
        _cluster.Network.Rule = m => DropIf(m.To == (m.From % 3) + 1);
        await _cluster.StartAsVotersAsync(1, 2, 3);

        var leader = await _cluster.LeaderAsync();
        await _cluster.SetAsync(leader, "first");

        Assert.Equal(["first"], _cluster.KeysOf(leader));
    }

    private async Task<(int Leader, int A, int B)> FormAsync()
    {
        await _cluster.FormAsync();
        var leader = await _cluster.LeaderAsync();
        return (leader, Ids.Remove(leader)[0], Ids.Remove(leader)[1]);
    }

    /// <summary>No election takes place for a while, and the node can then commit the key "later".</summary>
    private async Task StaysAsync(int node)
    {
        await _cluster.BarrierAsync(node);
        var (leader, term) = (_cluster[node].LeaderId, _cluster[node].Term);
        await Task.Delay(Quiet);
        await _cluster.SetAsync(node, "later");
        Assert.Equal((leader, term), (_cluster[node].LeaderId, _cluster[node].Term));
    }
}
