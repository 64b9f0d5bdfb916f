using System.Collections.Concurrent;
using System.Diagnostics;
using FlyMQ.Metadata.Commands;
using FlyMQ.Protocol;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Quorum.Raft.Log;
using FlyMQ.Quorum.Raft.Voting;
using static FlyMQ.Metadata.Tests.Raft.MemoryNetwork;
using static FlyMQ.Metadata.Tests.Raft.TestCluster;

namespace FlyMQ.Metadata.Tests.Raft;

public sealed class ClusterTests
{
    private readonly Some _some = new();

    [Fact]
    public async Task Every_node_answers_with_the_whole_result_once_its_own_image_shows_it()
    {
        await using var cluster = new TestCluster();
        await cluster.FormAsync();
        Assert.True((await cluster[1].ProposeAsync(_some.Broker(1))).IsOk);

        foreach (var id in Ids)
        {
            var topics = new CreateTopics(_some.Id(), [_some.NewTopic($"of-{id}", [1]), _some.NewTopic("of-1", [1])]);
            var result = await cluster[id].ProposeAsync(topics);
            Assert.Equal($"of-{id}", cluster[id].Image.TopicOrNull(result.Items[0].TopicId)!.Name);
            Assert.NotEqual(ErrorCode.None, result.Items[1].Error);
            Assert.Equal(cluster[id].Image.Recent.Find(topics.Id)!.Items.AsEnumerable(), result.Items);
        }
    }

    [Fact]
    public async Task A_command_whose_answer_is_lost_is_sent_again_and_counts_once()
    {
        await using var cluster = new TestCluster();
        await cluster.FormAsync();
        var epoch = (await cluster[1].ProposeAsync(_some.Broker(1))).Value;
        var proposals = 0;
        cluster.Network.Rule = m =>
            m.Api == NodeApi.Propose && Interlocked.Increment(ref proposals) % 2 == 1
                ? Fate.LoseAnswer
                : Fate.Duplicate;

        foreach (var id in Ids)
        {
            Assert.Equal(
                (id - 1) * 1000,
                (await cluster[id].ProposeAsync(new AllocateProducerIds(_some.Id(), 1, epoch))).Value
            );
        }

        await cluster.AgreedKeysAsync();
        Assert.Equal(3000, cluster[1].Image.NextProducerId);
    }

    [Fact]
    public async Task All_nodes_tell_of_the_same_leader_before_and_after_it_is_cut_off()
    {
        await using var cluster = new TestCluster();
        await cluster.FormAsync();
        var first = await cluster.LeaderAsync();
        var others = Ids.Where(id => id != first).ToArray();
        var (term, elections) = (cluster[others[0]].Term, cluster[others[0]].ElectionsTotal);

        cluster.Network.Rule = m => DropIf(m.Touches(first));
        await cluster.SetAsync(others[0], "meanwhile");
        var read = cluster.BarrierAsync(first);
        await UntilAsync(() => cluster[first].LeaderId is null);
        Assert.False(read.IsCompleted);
        Assert.True(cluster[others[0]].Term > term && cluster[others[0]].ElectionsTotal > elections);

        cluster.Network.Rule = _ => Fate.Deliver;
        await read;
        Assert.Equal(["meanwhile"], cluster.KeysOf(first));
        await UntilAsync(() =>
            Ids.Select(id => (cluster[id].LeaderId, cluster[id].Term, cluster[id].CommitIndex)).Distinct().ToList()
                is [({ } leader, _, var commit)]
            && cluster[leader]
                .Voters.Select(voter => (voter.NodeId, voter.LogEndOffset))
                .SequenceEqual(Ids.Select(id => (id, commit)))
        );
    }

    [Fact]
    public async Task A_proposal_without_a_majority_times_out_and_stays_pending_until_its_fate_is_known()
    {
        var timeoutMs = (int)Patience.TotalMilliseconds;
        await using var cluster = new TestCluster(options =>
            options with
            {
                ProposalTimeoutMs = options.NodeId == 1 ? 300 : timeoutMs,
            }
        );
        cluster.Network.Rule = m => DropIf(m.Api == NodeApi.PreVote);
        await cluster.StartAsVotersAsync(1, 2);
        Assert.Contains(
            "has no leader. Nothing was changed",
            (await cluster[1].ProposeAsync(Set("never"))).Message,
            StringComparison.Ordinal
        );
        Assert.False(cluster[1].HasPendingCommands);

        // Node 2 leads, and node 1's proposals do not reach it.
        cluster.Network.Rule = m => DropIf(m is { Api: NodeApi.PreVote or NodeApi.Propose, From: 1 });
        while (
            (await cluster[1].ProposeAsync(Set("lost"))).Message?.Contains(
                "may still take effect",
                StringComparison.Ordinal
            ) != true
        )
        {
            Assert.False(cluster[1].HasPendingCommands);
        }

        Assert.True(cluster[1].HasPendingCommands);
        cluster.Network.Rule = _ => Fate.Deliver;
        await UntilAsync(() => !cluster[1].HasPendingCommands);
        Assert.Empty(cluster.KeysOf(1));
    }

    [Fact]
    [Trait("long", "quorum")]
    public async Task A_snapshot_of_megabytes_travels_in_chunks_and_begins_again_when_one_is_lost()
    {
        await using var cluster = new TestCluster(options => options with { SnapshotEveryBytes = 1 << 20 });
        await cluster.FormAsync();
        await cluster.StopAsync(3);
        var keys = Enumerable.Range(100, 130).Select(i => $"k{i}").ToArray();
        var all = new AlterConfigs(_some.Id(), [.. keys.Select(key => Set(key, new string('v', 30_000)).Changes[0])]);
        Assert.True((await cluster[1].ProposeAsync(all)).IsOk);
        await UntilAsync(() => cluster.LogOf(1).Has("snapshot written") && cluster.LogOf(2).Has("snapshot written"));

        var sizes = new ConcurrentQueue<int>();
        cluster.Network.Rule = m =>
        {
            if (m.Api != NodeApi.SnapshotChunk || m.Bytes.Length < 1000)
            {
                return Fate.Deliver;
            }

            sizes.Enqueue(m.Bytes.Length);
            return DropIf(sizes.Count == 2);
        };
        await cluster.StartAsync(3);

        Assert.Equal(keys, await cluster.AgreedKeysAsync());
        Assert.InRange(sizes.Count, 6, int.MaxValue);
        Assert.InRange(sizes.Max(), 1 << 20, (1 << 20) + 100);
    }

    // KAFKA-12619.
    [Fact]
    public async Task A_leader_that_replicates_only_older_entries_commits_none_of_them()
    {
        await using var cluster = new TestCluster();
        cluster.Network.Rule = m => DropIf(m.Api == NodeApi.PreVote);
        await cluster.StartAsVotersAsync(1, 2, 3);
        // The entry is so large that it travels alone.
        Assert.True(
            await cluster.AppendAsync(
                1,
                term: 1,
                default,
                commitIndex: 0,
                Entry(1, "older", new string('v', EngineLog.BatchBytes))
            )
        );
        Assert.True(await cluster.AppendAsync(1, term: 2, default, commitIndex: 0));
        Assert.True(await cluster.AppendAsync(3, term: 2, default, commitIndex: 0, Entry(2, "newer")));

        var withheld = 0;
        cluster.Network.Rule = m =>
        {
            var hasOwnEntry =
                m is { Api: NodeApi.AppendEntries, To: 2 }
                && QuorumWire.ReadRequest<AppendRequest>(m.Bytes.Span).Request.Entries.Any(entry => entry.Term > 2);
            Interlocked.Add(ref withheld, hasOwnEntry && cluster[2].Log.LastIndex == 1 ? 1 : 0);
            return DropIf(hasOwnEntry || m.Touches(3) || m is { Api: NodeApi.PreVote, From: 2 });
        };
        await UntilAsync(() => withheld > 0);
        Assert.Equal((0, 0), (cluster[1].CommitIndex, cluster[2].CommitIndex));

        // Two of three nodes had the older entry, and it is replaced all the same.
        await cluster.StopAsync(1);
        cluster.Network.Rule = _ => Fate.Deliver;
        await cluster.BarrierAsync(2, 3);
        await cluster.StartAsync(1);
        Assert.Equal(["newer"], await cluster.AgreedKeysAsync());
    }

    // The engine's pre-vote refuses the first for its term, and the second for its log.
    [Fact]
    public async Task Two_nodes_elect_a_leader_when_one_has_the_longer_log_and_the_other_the_higher_term()
    {
        await using var cluster = new TestCluster();
        cluster.Network.Rule = m => DropIf(m.Api == NodeApi.PreVote);
        await cluster.StartAsVotersAsync(1, 2);
        Assert.True(await cluster.AppendAsync(1, term: 1, default, commitIndex: 0, Entry(1, "k")));
        Assert.True(await cluster.AppendAsync(2, term: 5, default, commitIndex: 0));

        cluster.Network.Rule = _ => Fate.Deliver;
        await cluster.BarrierAsync(2);

        Assert.Equal(["k"], cluster.KeysOf(2));
    }

    [Fact, Trait("long", "quorum")]
    public async Task A_node_with_a_full_disk_gives_up_the_lead_and_catches_up_when_there_is_room()
    {
        await using var cluster = new TestCluster();
        await cluster.FormAsync();
        var full = await cluster.LeaderAsync();
        cluster.FilesOf(full).Fill();

        var keys = Enumerable.Range(100, 60).Select(i => $"k{i}").ToArray();
        foreach (var key in keys)
        {
            Assert.True((await cluster[(full % 3) + 1].ProposeAsync(Set(key, new string('v', 30_000)))).IsOk);
        }

        Assert.InRange(cluster.KeysOf(full).Length, 0, keys.Length - 1);
        cluster.FilesOf(full).Fill(false);
        Assert.Equal(keys, await cluster.AgreedKeysAsync());
    }

    [Fact]
    public async Task A_node_without_room_for_a_snapshot_says_so_once_and_catches_up_when_there_is_room()
    {
        await using var cluster = new TestCluster(options => options with { SnapshotEveryCommands = 5 });
        await cluster.FormAsync();
        cluster.Network.Rule = m => DropIf(m.Touches(3));
        List<string> keys = [];
        while (HasNextEntry(1) || HasNextEntry(2))
        {
            keys.Add($"k{1000 + keys.Count}");
            await cluster.SetAsync(1, keys[^1]);
        }

        cluster.FilesOf(3).Fill();
        var offers = 0;
        cluster.Network.Rule = m =>
        {
            Interlocked.Add(ref offers, m is { Api: NodeApi.SnapshotChunk, To: 3 } ? 1 : 0);
            return Fate.Deliver;
        };
        await UntilAsync(() => offers >= 5 && cluster.LogOf(3).Has("no room for the leader's snapshot"));

        Assert.Empty(cluster.KeysOf(3));
        cluster.FilesOf(3).Fill(false);
        Assert.Equal(keys, await cluster.AgreedKeysAsync());
        Assert.Single(cluster.LogOf(3).Lines, line => line.Contains("no room for the leader's snapshot"));

        bool HasNextEntry(int id) => cluster[id].Log.Read(cluster[3].Log.LastIndex + 1, 0, 0) is not null;
    }

    [Fact]
    public async Task A_node_whose_image_differs_from_both_others_stops_and_says_so()
    {
        await using var cluster = new TestCluster(options =>
            options with
            {
                CompareImagesEvery = TimeSpan.FromMilliseconds(50),
            }
        );
        cluster.Network.Rule = m => DropIf(m.Api == NodeApi.PreVote);
        await cluster.StartAsVotersAsync(1, 2, 3);
        var (right, wrong) = (
            Some.Apply(ClusterImage.Empty, Set("right")),
            Some.Apply(ClusterImage.Empty, Set("wrong"))
        );
        foreach (var id in Ids)
        {
            Assert.True(await cluster.InstallAsync(id, new LogPosition(1, 1), id == 2 ? wrong : right));
        }

        cluster.Network.Rule = _ => Fate.Deliver;
        await UntilAsync(() => !cluster.Failures.IsEmpty);
        await cluster.SetAsync(1, "later");

        Assert.StartsWith(
            "node 2: this node's metadata differs from that of both other nodes",
            Assert.Single(cluster.Failures),
            StringComparison.Ordinal
        );
        Assert.Equal(ErrorCode.KafkaStorageError, (await cluster[2].ProposeAsync(Set("refused"))).Error);
    }

    [Fact]
    public async Task The_other_nodes_append_a_traced_command_in_the_trace_of_its_proposer()
    {
        await using var cluster = new TestCluster();
        await cluster.FormAsync();
        using var request = new Activity("request").Start();
        var spans = new ConcurrentQueue<Activity>();
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == MetadataSpans.SourceName,
            Sample = (ref options) =>
                options.Parent.TraceId == request.TraceId
                    ? ActivitySamplingResult.AllDataAndRecorded
                    : ActivitySamplingResult.None,
            ActivityStopped = spans.Enqueue,
        };
        ActivitySource.AddActivityListener(listener);

        await cluster.SetAsync(1, "traced");

        var own = Assert.Single(spans, span => span.ParentSpanId == request.SpanId);
        await UntilAsync(() => spans.Count(span => span.ParentSpanId == own.SpanId) >= 2);
        Assert.All(spans, span =>
            Assert.Equal(
                (MetadataSpans.AppendEntries, "AlterConfigs"),
                (span.OperationName, span.GetTagItem(MetadataSpans.Command))
            )
        );
    }
}
