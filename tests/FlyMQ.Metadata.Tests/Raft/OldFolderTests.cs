using FlyMQ.Metadata.Commands;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Quorum.Raft;
using FlyMQ.Quorum.Raft.Log;
using FlyMQ.Quorum.Raft.Voting;
using static FlyMQ.Metadata.Tests.Raft.TestCluster;

namespace FlyMQ.Metadata.Tests.Raft;

/// <summary>Node 3 starts from an old copy of its folder. Without the guard, a test expects the harm.</summary>
public sealed class OldFolderTests
{
    private static readonly FolderGeneration Copied = new(Guid.NewGuid(), 1);

    [Fact]
    public void A_folder_is_old_only_if_the_cluster_has_seen_a_later_start_of_it()
    {
        var second = Copied.Next(Copied);
        var registered = FolderGeneration.Of(Copied.DirectoryId, second.ToIncarnation(Guid.NewGuid()));

        Assert.Equal(Copied with { Count = 2 }, registered);
        Assert.True(Copied.IsOlderThan(registered));
        Assert.Equal(3, (Copied with { Count = 0 }).Next(registered).Count);
        Assert.False(second.IsOlderThan(registered));
        // A crash before the registration, or a recovery from a voter that had missed it.
        Assert.False(second.IsOlderThan(Copied));
        Assert.False(new FolderGeneration(Guid.NewGuid(), 0).IsOlderThan(registered));
        // The last start was one of an earlier release.
        Assert.False(Copied.IsOlderThan(FolderGeneration.Of(Copied.DirectoryId, Guid.NewGuid())));
    }

    [Theory, Trait("long", "quorum")]
    [InlineData(true, false), InlineData(true, true), InlineData(false, false)]
    public async Task A_backup_does_not_help_a_node_that_is_behind_to_win(bool isOn, bool isFromLastRun)
    {
        await using var cluster = With(isOn);
        var restore = await BackupAsync(cluster);
        await (isFromLastRun ? AdvanceWhileRunningAsync(cluster, 3) : RegisterNextStartAsync(cluster, 3));
        await LeaveNodeTwoBehindAsync(cluster);
        await cluster.StopAsync(1, 3);
        restore();

        await cluster.StartAsync(2, 3);
        await UntilAsync(() => isOn ? cluster[3].HasOldFolder : cluster[3].LeaderId is not null);
        await cluster.SetAsync(2, isOn ? [] : ["fork"]);
        // Its next start must not forget that.
        await UntilAsync(() => cluster[3].Log.DurableState.IsVoter != isOn);
        await cluster.LosePowerAsync(3);
        await cluster.StartAsync(3, 1);

        Assert.Equal([isOn ? "acknowledged" : "fork"], await KeysAsync(cluster, isOn));
    }

    [Theory, InlineData(true), InlineData(false), Trait("long", "quorum")]
    public async Task A_snapshot_of_a_running_node_is_noticed_by_the_end_of_its_log(bool isOn)
    {
        await using var cluster = With(isOn);
        var restore = await BackupAsync(cluster);
        await LeaveNodeTwoBehindAsync(cluster);
        await cluster.BarrierAsync(3);
        await cluster.StopAsync(3);
        restore();

        await cluster.StartAsync(2, 3);
        await cluster.BarrierAsync(3);

        Assert.Equal(isOn, cluster[3].HasOldFolder);
        Assert.Equal(isOn, cluster.LogOf(3).Has("The data folder is an old copy: node 1 has seen entry"));
        Assert.True(!isOn || await cluster.AgreedKeysAsync() is ["acknowledged"]);
    }

    [Theory, InlineData(true), InlineData(false), Trait("long", "quorum")]
    public async Task A_snapshot_that_nobody_notices_votes_only_for_the_longest_log(bool isOn)
    {
        await using var cluster = With(isOn);
        var restore = await BackupAsync(cluster);
        await LeaveNodeTwoBehindAsync(cluster);
        await cluster.StopAsync(1, 3);
        restore();

        // Node 1 alone has the entry, and is the last to stand.
        var refused = 0;
        cluster.Network.Rule = m =>
            DropIf(m is { Api: NodeApi.PreVote, From: 1 } && (!isOn || Interlocked.Increment(ref refused) < 8));
        await cluster.StartAsync(1, 2, 3);

        Assert.Equal(isOn ? ["acknowledged"] : [], await KeysAsync(cluster, isOn));
    }

    [Theory, InlineData(true), InlineData(false), Trait("long", "quorum")]
    public async Task A_node_casts_no_vote_in_a_term_that_began_before_its_start(bool isOn)
    {
        await using var cluster = With(isOn);
        await cluster.FormAsync();
        cluster.Network.Rule = m => DropIf(m.Api != NodeApi.Standing);
        await cluster.StopAsync(1, 2, 3);
        await cluster.StartAsync(2);
        var term = cluster[2].Term + 5;
        await cluster[2].Log.RaiseTermAsync(term);

        await cluster.StartAsync(3);
        await UntilAsync(() => cluster.EngineOf(3).Standing == Standing.Voter);
        var answer = await cluster.AskAsync(2, 3, NodeApi.Vote, new VoteRequest(term, new LogPosition(1000, term - 1)));

        Assert.Equal(isOn ? 0 : 1, answer.Value);
    }

    [Fact]
    public async Task Two_voters_form_a_quorum_after_all_have_lost_power()
    {
        await using var cluster = With(isOn: true);
        await cluster.FormAsync();
        await LeaveNodeTwoBehindAsync(cluster);
        await cluster.LosePowerAsync(1, 3);

        await cluster.StartAsync(2, 3);
        await cluster.BarrierAsync(2, 3);

        Assert.Equal(["acknowledged"], cluster.KeysOf(2));
        Assert.False(cluster[2].HasOldFolder || cluster[3].HasOldFolder);
    }

    [Theory, InlineData(true), InlineData(false), Trait("long", "quorum")]
    public async Task A_snapshot_waits_for_the_third_voter_if_the_other_was_away_when_it_was_taken(bool isOn)
    {
        await using var cluster = With(isOn, generation: 3);
        await LeaveNodeTwoAwayForMinutesAsync(cluster);
        await cluster.StopAsync(3);
        var restore = cluster.Backup(3);
        await cluster.StartAsync(3);
        await cluster.SetAsync(3, "acknowledged");
        await cluster.StopAsync(1, 3);
        restore();

        await cluster.StartAsync(2, 3);
        await UntilAsync(() => isOn ? WaitsForThird(cluster) : cluster[3].LeaderId is not null);
        await cluster.SetAsync(2, isOn ? [] : ["fork"]);
        await cluster.StartAsync(1);

        Assert.Equal(
            ["before", isOn ? "acknowledged" : "fork"],
            (await KeysAsync(cluster, isOn)).OrderBy(k => k != "before")
        );
    }

    [Fact]
    public async Task A_voter_that_waits_for_a_lost_one_goes_on_when_that_is_replaced()
    {
        await using var cluster = With(isOn: true, generation: 3);
        await LeaveNodeTwoAwayForMinutesAsync(cluster);
        await cluster.LosePowerAsync(1, 3);
        await cluster.StartAsync(2, 3);
        await UntilAsync(() => WaitsForThird(cluster));
        Assert.Equal(Standing.Unknown, cluster.EngineOf(3).Standing);

        cluster.Wipe(1);
        await cluster.StartAsync(1);

        Assert.Equal(["before"], await cluster.AgreedKeysAsync());
    }

    [Fact, Trait("long", "quorum")]
    public async Task A_voter_that_has_caught_up_with_the_third_can_tell_for_it()
    {
        await using var cluster = With(isOn: true, generation: 3);
        await LeaveNodeTwoAwayForMinutesAsync(cluster);
        await cluster.LosePowerAsync(3);
        cluster.Network.Rule = m => DropIf(m.From == 1 || m.To == 1);
        await cluster.StartAsync(2, 3);
        await UntilAsync(() => WaitsForThird(cluster));

        cluster.Network.Rule = m => DropIf(m is { From: 1, To: 3 } or { From: 3, To: 1 });

        await UntilAsync(() => cluster.EngineOf(3).Standing == Standing.Voter);
    }

    [Fact, Trait("long", "quorum")]
    public async Task Backups_that_were_taken_node_by_node_start_with_the_newest_metadata()
    {
        await using var cluster = new TestCluster(options => options with { Generation = Copied });
        await cluster.FormAsync();
        List<Action> restores = [];
        foreach (var id in Ids)
        {
            await cluster.SetAsync(id, $"before {id}");
            await cluster.StopAsync(id);
            restores.Add(cluster.Backup(id));
            await cluster.StartAsync(id);
            await cluster.BarrierAsync(id);
            await RegisterNextStartAsync(cluster, id);
        }

        await cluster.StopAsync(1, 2, 3);
        restores.ForEach(restore => restore());
        await cluster.StartAsync(3, 2, 1);

        Assert.Equal(["before 1", "before 2", "before 3"], await cluster.AgreedKeysAsync());
        Assert.Equal([true, true, false], Ids.Select(id => cluster[id].HasOldFolder));
    }

    // Without the guard a term may have had two leaders, and the nodes need not agree.
    private static async Task<string[]> KeysAsync(TestCluster cluster, bool isOn)
    {
        await cluster.BarrierAsync(2);
        return isOn ? await cluster.AgreedKeysAsync() : cluster.KeysOf(2);
    }

    private static async Task RegisterNextStartAsync(TestCluster cluster, int id)
    {
        var incarnation = Copied.Next(default).ToIncarnation(Guid.NewGuid());
        var command = new RegisterBroker(Guid.NewGuid(), id, incarnation, [], null, StartFenced: true);
        Assert.True((await cluster[id].ProposeAsync(command with { DirectoryId = Copied.DirectoryId })).IsOk);
    }

    private static bool WaitsForThird(TestCluster cluster) =>
        cluster[3].WaitsFor?.Contains("Node 2 has been away too long", StringComparison.Ordinal) == true;

    private static async Task LeaveNodeTwoAwayForMinutesAsync(TestCluster cluster)
    {
        await cluster.FormAsync();
        await cluster.BarrierAsync(2);
        await cluster.StopAsync(2);
        await AdvanceWhileRunningAsync(cluster, 3, to: 3);
        await cluster.SetAsync(3, "before");
    }

    private static async Task AdvanceWhileRunningAsync(TestCluster cluster, int id, int to = 2)
    {
        var start = new RegisterBroker(Guid.NewGuid(), id, Copied.ToIncarnation(Guid.NewGuid()), [], null, true);
        var epoch = (await cluster[id].ProposeAsync(start with { DirectoryId = Copied.DirectoryId })).Value;
        var command = new AdvanceGeneration(Guid.NewGuid(), id, epoch, Copied with { Count = to });
        Assert.True((await cluster[id].ProposeAsync(command)).IsOk);
    }

    private static TestCluster With(bool isOn, int generation = 1) =>
        new(options =>
            options with
            {
                Generation = options.NodeId == 3 ? Copied with { Count = generation } : default,
                Guards = isOn ? Guards.All : Guards.All & ~Guards.Old,
            }
        );

    private static async Task<Action> BackupAsync(TestCluster cluster)
    {
        await cluster.FormAsync();
        await cluster.StopAsync(3);
        var restore = cluster.Backup(3);
        await cluster.StartAsync(3);
        await cluster.BarrierAsync(3);
        return restore;
    }

    private static async Task LeaveNodeTwoBehindAsync(TestCluster cluster)
    {
        await cluster.BarrierAsync(2);
        await cluster.StopAsync(2);
        await cluster.SetAsync(1, "acknowledged");
    }
}
