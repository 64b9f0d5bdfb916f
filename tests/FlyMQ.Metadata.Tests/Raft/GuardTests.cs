using DotNext.Net.Cluster;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Quorum.Raft;
using FlyMQ.Quorum.Raft.Log;
using static FlyMQ.Metadata.Tests.Raft.MemoryNetwork;
using static FlyMQ.Metadata.Tests.Raft.TestCluster;

namespace FlyMQ.Metadata.Tests.Raft;

/// <summary>Each test runs with its guard and without it, and expects the harm in the second run.</summary>
public sealed class GuardTests
{
    private static readonly string[] Ten = [.. Enumerable.Range(0, 10).Select(i => $"k{i}")];

    [Theory, InlineData(true), InlineData(false)]
    public async Task A_leader_appends_nothing_in_a_term_that_it_has_not_won(bool isOn)
    {
        await using var cluster = With(Guards.Term, isOn);
        cluster.Network.Rule = m => DropIf(m is { Api: NodeApi.PreVote, From: 2 });
        await cluster.StartAsVotersAsync(1, 2);
        await cluster.BarrierAsync(1, 2);
        await UntilAsync(() => cluster[1].Progress.Applied == cluster[1].Log.LastIndex);

        // Node 1 hangs in a round of heartbeats, so it goes on leading.
        var hangs = false;
        cluster.Network.Rule = m =>
        {
            var isHeld = m is { Api: NodeApi.AppendEntries, To: 2 } && cluster[1].LeaderId == 1;
            hangs |= isHeld;
            return isHeld ? Fate.Hold : DropIf(m is { Api: NodeApi.PreVote, From: 2 });
        };
        await UntilAsync(() => hangs && cluster[1].LeaderId == 1);
        var last = new LogPosition(cluster[1].Log.LastIndex, cluster[1].Term);

        // The engine has raised the term for node 3's message, and has not stopped leading yet.
        await cluster[1].Log.RaiseTermAsync(last.Term + 1);
        _ = cluster[1].ProposeAsync(Set("stale")).AsTask();
        await HarmAsync(isOn, UntilAsync(() => cluster[1].Log.LastIndex > last.Index));
        cluster.Network.Rule = _ => Fate.Drop;
        var entry = Entry(last.Term + 1, "real");
        Assert.True(await cluster.AppendAsync(1, last.Term + 1, last, last.Index + 1, entry));
        await UntilAsync(() => cluster[1].Progress.Applied > last.Index);

        Assert.Equal([isOn ? "real" : "stale"], cluster.KeysOf(1));
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task A_late_copy_of_a_request_cuts_nothing(bool isOn)
    {
        await using var cluster = With(Guards.Duplicate, isOn);
        await cluster.StartAsVotersAsync(1);
        var entries = Ten.Select(key => Entry(1, key)).ToArray();

        // Two copies commit all ten. Then their leader dies.
        Assert.True(await cluster.AppendAsync(1, term: 1, default, commitIndex: 0, entries));
        Assert.True(await cluster.AppendAsync(1, term: 1, default, commitIndex: 0, entries[..5]));
        await cluster.StartAsVotersAsync(2);
        await cluster.BarrierAsync(2);

        Assert.Equal(isOn ? Ten : Ten[..5], cluster.KeysOf(2));
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task No_copy_counts_before_it_is_on_disk(bool isOn)
    {
        await using var cluster = With(Guards.Flush, isOn);
        await cluster.StartAsVotersAsync(1);
        Assert.True(await cluster.AppendAsync(1, term: 1, default, commitIndex: 0));
        cluster.FilesOf(1).Hold();

        var confirmed = cluster.AppendAsync(1, term: 1, default, commitIndex: 0, Entry(1, "k"));
        var isConfirmed = await HarmAsync(isOn, confirmed);
        await cluster.LosePowerAsync(1);
        await cluster.StartAsync(1);

        Assert.Equal((!isOn, 0), (isConfirmed, cluster[1].Log.LastIndex));
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task A_leader_does_not_count_its_own_copy_before_it_is_on_disk(bool isOn)
    {
        await using var cluster = With(Guards.Flush, isOn);
        cluster.Network.Rule = m => DropIf(m is { Api: NodeApi.PreVote, From: 2 });
        await cluster.StartAsVotersAsync(1, 2);
        await cluster.BarrierAsync(1, 2);
        await cluster.SetAsync(1, "before");
        Task<CommandResult> proposal;
        bool isAcknowledged;
        do
        {
            // On a busy machine the leader may lose its term, and it needs its disk to win another.
            cluster.FilesOf(1).Hold(false);
            await cluster.LeaderAsync();
            cluster.FilesOf(1).Hold();
            proposal = cluster[1].ProposeAsync(Set("k")).AsTask();
            isAcknowledged = await HarmAsync(isGuarded: true, proposal);
        } while (!isOn && !isAcknowledged);

        Assert.Equal(!isOn, isAcknowledged);
        cluster.FilesOf(1).Hold(false);
        Assert.True((await proposal).IsOk);
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task A_wiped_node_does_not_elect_one_that_lacks_what_it_had_acknowledged(bool isOn)
    {
        await using var cluster = With(Guards.Wiped, isOn);
        await cluster.FormAsync();
        await cluster.StopAsync(3);
        await cluster.SetAsync(1, "acknowledged");
        await cluster.StopAsync(1, 2);
        cluster.Wipe(2);

        await cluster.StartAsync(2, 3);
        await (isOn ? UntilAsync(() => cluster.LogOf(2).Has("Node 2 waits for node 1.")) : cluster.BarrierAsync(2, 3));
        // Without the guard node 1 stays away. Its term may have had a second leader, so it need never agree again.
        await cluster.StartAsync(isOn ? [1] : []);

        Assert.Equal(isOn ? ["acknowledged"] : [], isOn ? await cluster.AgreedKeysAsync() : cluster.KeysOf(3));
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task A_read_during_an_election_sees_what_the_last_leader_acknowledged(bool isOn)
    {
        await using var cluster = With(Guards.Read, isOn);
        cluster.Network.Rule = m => DropIf(m.Api == NodeApi.PreVote);
        await cluster.StartAsVotersAsync(1, 2);
        var entries = Ten.Select(key => Entry(1, key)).ToArray();
        Assert.True(await cluster.AppendAsync(1, term: 1, default, commitIndex: 0, entries));
        Assert.True(await cluster.AppendAsync(2, term: 1, default, commitIndex: 0, entries));

        // Node 1 wins, and cannot commit its first entry yet.
        cluster.Network.Rule = m =>
            m.Api == NodeApi.AppendEntries ? Fate.Hold : DropIf(m is { Api: NodeApi.PreVote, From: 2 });
        var read = ReadAsync();
        await UntilAsync(() => cluster.EngineOf(1).Leader is { IsRemote: false });
        await HarmAsync(isOn, read);
        cluster.Network.Rule = _ => Fate.Deliver;

        Assert.Equal(isOn ? Ten : [], await read);

        async Task<string[]> ReadAsync()
        {
            await cluster.BarrierAsync(1);
            return cluster.KeysOf(1);
        }
    }

    // A leader that is refused sends the same again for ever, and this follower never counts.
    [Theory, InlineData(true), InlineData(false)]
    public async Task A_follower_takes_what_begins_inside_its_snapshot(bool isOn)
    {
        await using var cluster = With(Guards.Behind, isOn);
        await cluster.StartAsVotersAsync(1);
        var image = Some.Apply(ClusterImage.Empty, Set("early"));
        Assert.True(await cluster.InstallAsync(1, new LogPosition(10, 2), image));

        // The answer was lost.
        Assert.Equal(isOn, await cluster.InstallAsync(1, new LogPosition(10, 2), image));
        Assert.Equal(
            isOn,
            await cluster.AppendAsync(
                1,
                term: 2,
                new LogPosition(9, 1),
                commitIndex: 11,
                Entry(2, "early"),
                Entry(2, "late")
            )
        );

        await UntilAsync(() => cluster[1].Progress.Applied == (isOn ? 11 : 10));
        Assert.Equal(isOn ? ["early", "late"] : ["early"], cluster.KeysOf(1));
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task A_deposed_leader_sends_nothing_that_it_read_from_its_successors_log(bool isOn)
    {
        await using var cluster = With(Guards.Send, isOn);
        cluster.Network.Rule = m => DropIf(m.Api == NodeApi.PreVote);
        await cluster.StartAsVotersAsync(1, 2);
        var (old, successors) = (Entry(1, "old"), new[] { Entry(2, "first"), Entry(2, "second") });
        Assert.True(await cluster.AppendAsync(1, term: 1, default, commitIndex: 0, old));
        Assert.True(await cluster.AppendAsync(2, term: 1, default, commitIndex: 0, old));

        // The test plays node 1's replication in term 1, which reads a request in two steps.
        var previousTerm = cluster[1].Log.TermAt(1);
        Assert.True(await cluster.AppendAsync(1, term: 2, default, commitIndex: 0, successors));
        var entries = cluster[1].Log.Read(2, 2, int.MaxValue)!;
        var refusal = await Record.ExceptionAsync(() =>
            cluster
                .EngineOf(1)
                .Peers[2]
                .AppendEntriesAsync<LogEntry, List<LogEntry>>(1, entries, 1, previousTerm, 0, default)
        );
        Assert.True(refusal is null or MemberUnavailableException);
        await UntilAsync(() => isOn || cluster[2].Log.LastIndex == 2);

        Assert.True(
            await cluster.AppendAsync(2, term: 2, new LogPosition(2, 2), commitIndex: 2)
                || await cluster.AppendAsync(2, term: 2, default, commitIndex: 2, successors)
        );
        await UntilAsync(() => cluster[2].Progress.Applied == 2);
        Assert.Equal([isOn ? "first" : "old", "second"], cluster.KeysOf(2));
    }

    // The library's own log has a race there, which ends its process.
    [Fact]
    public async Task A_snapshot_may_arrive_right_behind_entries()
    {
        await using var cluster = new TestCluster();
        await cluster.StartAsVotersAsync(1);
        var (last, image) = (default(LogPosition), ClusterImage.Empty);
        for (var round = 0; round < 5; round++)
        {
            Assert.True(
                await cluster.AppendAsync(1, term: 1, last, last.Index + 10, [.. Ten.Select(key => Entry(1, key))])
            );
            (last, image) = (new LogPosition(last.Index + 100, 1), Some.Apply(image, Set($"round-{round}")));
            Assert.True(await cluster.InstallAsync(1, last, image));
        }

        await UntilAsync(() => cluster[1].Progress.Applied == last.Index);
        Assert.Equal(KeysOf(image), cluster.KeysOf(1));
        await cluster.LosePowerAsync(1);
        await cluster.StartAsync(1);
        Assert.Equal(KeysOf(image), cluster.KeysOf(1));
        Assert.Empty(cluster.Failures);
    }

    private static TestCluster With(Guards guard, bool isOn) =>
        new(options => options with { Guards = isOn ? options.Guards : options.Guards & ~guard });

    /// <summary>
    /// Waits for what a guard prevents: for a moment if it is there, and for as long as it takes if not.
    /// </summary>
    private static async Task<bool> HarmAsync(bool isGuarded, Task harm) =>
        await Task.WhenAny(harm, Task.Delay(isGuarded ? TimeSpan.FromMilliseconds(300) : Patience)) == harm;
}
