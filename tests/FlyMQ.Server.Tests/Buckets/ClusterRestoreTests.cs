using System.Collections.Immutable;
using FlyMQ.Admin.Contracts;
using FlyMQ.Base.Files;
using FlyMQ.Hosting.Running;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.ShareGroups;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Server.Tests.Admin.Queues;
using FlyMQ.Server.Tests.Admin.Routes;
using FlyMQ.TestKit.Disks;
using FlyMQ.TestKit.Processes;
using FlyMQ.TestKit.Stores;
using FlyMQ.TestKit.Wire;
using FlyMQ.Tiering;
using FlyMQ.Tiering.Formats;
using FlyMQ.Tiering.Restoring;

namespace FlyMQ.Server.Tests.Buckets;

/// <summary><c>flymq restore</c>, with a bucket in memory.</summary>
public sealed class ClusterRestoreTests : IDisposable
{
    private const string Topic = "orders";

    private static readonly (string, string) Secret = ("tiering.catalog_secret", new string('s', 32));
    private static readonly string[] Values = ["a", "b", "c", "d", "e"];

    private readonly WatchedStore _store = new();

    public void Dispose() => _store.Dispose();

    [Fact]
    public async Task A_cluster_comes_back_from_the_bucket_alone_and_then_needs_its_source_no_more()
    {
        await using var lost = await new TieredNode(_store, Secret).StartAsync();
        await lost.Client.CreateAsync(Topic, 2, TieredNode.Tiered);
        await lost.Client.CreateAsync("plain", 1, ("retention.ms", "4711000"));
        await lost.WriteAsync("plain", "gone");
        var writer = await new WireProducer(lost.Client, "writer", version2: true).InitAsync();
        await writer.SendAsync(Topic, "aborted");
        await writer.FinishAsync(commits: false);
        await lost.WriteAsync(Topic, Values);
        await lost.Client.AppendAsync(Topic, Batches.At(1_700_000_000_123));
        await lost.Api.ChangeAsync("PUT users/anna", new SetPassword(Api.Password));
        await lost.Api.AskAsync<AclChange>("POST acls", new CreateAcls([new("User:anna", "Topic", Topic, "Read")]));
        await lost.Api.ChangeAsync("PATCH quotas", """{"entity":{"user":"anna"},"values":{"producer_byte_rate":9}}""");
        await lost.Api.AskAsync<RegisteredSchema>("POST subjects/orders-value/versions", new NewSchema("\"long\""));
        await lost.Client.CommitAsync("behind", Topic, 3);
        await lost.UntilSavedAsync(Topic, end: 8);
        var (root, written, before) = (lost.Root, lost.Read(Topic), lost.Image);
        _store.Refuse((_, key) => key.EndsWith(".data", StringComparison.Ordinal));
        await lost.WriteAsync(Topic, "never uploaded");
        await lost.Client.CommitAsync("ahead", Topic, 9);
        await lost.Client.CommitAsync("of plain", "plain", 1);
        await StartShareGroupAsync(lost, offset: 4);
        await UntilGroupsAreSavedAsync(TieredNode.Prefix, ["ahead", "behind", "of plain", "workers"]);
        await lost.EndAsync();
        _store.Changes.Clear();
        _store.Refuse((verb, _) => verb == "COPY");

        await using var node = new TieredNode(_store, Secret);
        var (code, text) = await node.RestoreAsync(new() { TakesAllRecords = true });
        await node.StartAsync();

        Assert.Equal(0, code);
        Assert.Matches(@"\norders +0 +0 +8  2023-11-14T22:13:20.123Z\norders +1 +0 +0  -\n", text);
        Assert.Contains("they come back empty: plain", text, StringComparison.Ordinal);
        Assert.DoesNotContain("aborted", written);
        Assert.Equal(written, node.Read(Topic));
        Assert.Empty(node.Read("plain"));
        Assert.Equal("4711000", node.Image.Topics["plain"].Configs["retention.ms"]);
        Assert.Equal([3], await node.Kafka.CommittedAsync("behind"));
        Assert.Equal([8], await node.Kafka.CommittedAsync("ahead"));
        Assert.Equal([0], await node.Kafka.CommittedAsync("of plain"));
        var share = new DescribeShareGroupOffsetsRequest { Groups = [new() { GroupId = "workers", Topics = null }] };
        Assert.Equal(4, (await node.Client.AskAsync(share)).Groups[0].Topics[0].Partitions[0].StartOffset);
        using var anna = new Api(node.AdminPort, "anna");
        Assert.Equal(Topic, Assert.Single(await anna.ListAsync<TopicInfo>("topics")).Name);
        Assert.Equal(9, Assert.Single(await node.Api.ListAsync<QuotaInfo>("quotas")).Values["producer_byte_rate"]);
        Assert.Equal("orders-value", Assert.Single(node.Image.Schemas.Subjects).Key);
        Assert.True(node.Image.Topics[Topic].Partitions[0].LeaderEpoch.Value > 10_000);
        Assert.True(
            (await new WireProducer(node.Client, "writer", true).InitAsync()).Identity.Id > before.NextProducerId
        );

        await node.WriteAsync(Topic, "new");
        await node.UntilSavedAsync(Topic, end: 9);
        await node.SweepAsync();
        Assert.True(node.Image.Topics[Topic].IsRestoring);
        _store.Mend();
        await TieredNode.UntilAsync(() => !node.Image.Topics[Topic].IsRestoring, "the copies");
        await node.SweepAsync();
        await node.UntilSavedAsync(Topic, end: 9);
        Assert.All(_store.Changes, change => Assert.StartsWith(node.Root, change.Key, StringComparison.Ordinal));
        Array.ForEach(_store.KeysWith(root), key => _store.Objects.TryRemove(key, out _));
        await node.EndAsync();
        await node.StartAsync();
        Assert.Equal([.. written, "new"], node.Read(Topic));
    }

    [Fact]
    public async Task Offsets_are_saved_only_after_a_change_and_the_sweep_keeps_the_newest_of_each_shard_whose_loss_a_restore_names()
    {
        await using var node = await new TieredNode(_store).StartAsync();
        await node.Client.CreateAsync(Topic, 1, TieredNode.Tiered);
        foreach (var offset in (long[])[1, 2, 3])
        {
            await node.Client.CommitAsync("readers", Topic, offset);
            await node.UntilSavedAsync(Topic, end: 0);
            await Until.TrueAsync(async () => await SavedAsync() == offset, $"the offset {offset}");
        }

        await TieredNode.UntilAsync(
            () => _store.KeysWith("/groups/").DistinctBy(Path.GetDirectoryName).Count() == 3,
            "all shards"
        );
        // On a slow machine, a savepoint and the coordinator's own upload may both save a change.
        string[] objects = [];
        await Until.TrueAsync(
            async () =>
            {
                objects = _store.KeysWith("/groups/");
                await node.Client.CommitAsync("readers", Topic, 3);
                await node.MomentAsync();
                return objects.SequenceEqual(_store.KeysWith("/groups/"));
            },
            "a commit of the same offset that uploads nothing"
        );
        await node.SweepAsync();
        Assert.Equal(objects.GroupBy(Path.GetDirectoryName).Select(shard => shard.Last()), _store.KeysWith("/groups/"));

        await node.EndAsync();
        await using var whole = new TieredNode(_store);
        await using var lacking = new TieredNode(_store);
        Assert.DoesNotContain("warning", (await whole.RestoreAsync()).Text, StringComparison.Ordinal);
        Array.ForEach(_store.KeysWith("/groups/1/"), key => _store.Objects.TryRemove(key, out _));
        Assert.Contains("of __consumer_offsets: 1.", (await lacking.RestoreAsync()).Text, StringComparison.Ordinal);

        async Task<long?> SavedAsync() =>
            (await GroupsAsync(TieredNode.Prefix))
                .Values.SelectMany(groups => groups)
                .SingleOrDefault()
                ?.Offsets.Single()
                .Offset;
    }

    [Fact]
    public async Task A_read_without_an_answer_is_repeated_a_few_times_and_a_missing_object_is_not()
    {
        using var memory = new MemoryStore { IsAway = true, Objects = { ["key"] = [7] } };
        var (pauses, buffer) = (0, new byte[1]);
        using var store = new PatientStore(memory, attempts: 4, (_, _) =>
        {
            memory.IsAway = ++pauses < 5;
            return Task.CompletedTask;
        });

        await Assert.ThrowsAsync<ObjectStoreException>(() => store.ListAsync("", null, default));
        await store.GetAsync("key", 0, buffer, default);
        await Assert.ThrowsAsync<ObjectStoreException>(() => store.GetAsync("other", 0, buffer, default));

        Assert.Equal((5, 7), (pauses, buffer[0]));
    }

    [Fact]
    public async Task A_restore_that_cannot_be_done_says_why_and_changes_nothing()
    {
        var root = await LoseClusterAsync(Secret);
        await using var node = new TieredNode(_store, (Secret.Item1, new string('t', 32)));
        await RefusesAsync(TieredNode.Prefix, "encrypted with another tiering.catalog_secret");
        await RefusesAsync("records/flymq", "Accepted: s3://records/PREFIX");
        await RefusesAsync("s3://records/flymq/../other", "Accepted: s3://records/PREFIX");
        await RefusesAsync("s3://other/flymq", "stays within the configured bucket");
        await RefusesAsync("s3://records/elsewhere/", "has no catalog");
        var second = await LoseClusterAsync();
        await RefusesAsync(TieredNode.Prefix, $"s3://records/{root}  (last catalog");
        var catalog = _store.KeysWith($"{root}catalog/")[^1];
        Array.ForEach(_store.KeysWith($"{root}catalog/"), key => _store.Objects[key][^9] ^= 1);
        await RefusesAsync($"s3://records/{root}", $"No catalog can be read. The object {catalog} is damaged");
        Assert.EndsWith(
            "Nothing was changed.\n",
            (await node.RestoreAsync($"s3://records/{second}", isDryRun: true)).Text,
            StringComparison.Ordinal
        );
        Assert.Empty(Directory.GetFileSystemEntries(node.Options.DataDir));

        var manifest = _store.KeysWith(second).Last(key => key.EndsWith(".manifest", StringComparison.Ordinal));
        Array.ForEach(_store.KeysWith(".manifest"), key => _store.Objects.TryRemove(key, out _));
        var (code, text) = await node.RestoreAsync($"s3://records/{second}");
        Assert.Equal(0, code);
        Assert.Contains($"Records of orders-0 cannot be read. {manifest} is missing.", text, StringComparison.Ordinal);
        Assert.Contains("The catalog has no users", text, StringComparison.Ordinal);
        Assert.Contains(
            "The data folder is in use",
            (await node.RestoreAsync($"s3://records/{second}")).Text,
            StringComparison.Ordinal
        );

        async Task RefusesAsync(string from, string reason)
        {
            var refusal = await node.RestoreAsync(from);
            Assert.Contains(reason, refusal.Text, StringComparison.Ordinal);
            Assert.Equal(1, refusal.Code);
            Assert.Empty(Directory.GetFileSystemEntries(node.Options.DataDir));
        }
    }

    [Fact]
    [Trait("long", "tiering")]
    public async Task A_restore_that_ends_at_any_step_lets_no_broker_start_and_can_be_repeated()
    {
        var from = $"s3://records/{await LoseClusterAsync()}";
        var refused = 0;
        for (var (step, isWhole) = (0, false); !isWhole; step++)
        {
            await using var node = new TieredNode(_store);
            var restore = await ClusterRestore.PlanAsync(
                node.Options,
                _store,
                from,
                new(),
                new EndingFiles(step),
                default
            );
            isWhole = await Record.ExceptionAsync(() => restore.WriteAsync(TimeProvider.System)) is null;
            if (File.Exists(Path.Combine(node.Options.DataDir, ClusterRestore.UnfinishedFile)))
            {
                refused++;
                var refusal = await Assert.ThrowsAsync<StartException>(node.StartAsync);
                Assert.Contains("was interrupted", refusal.Message, StringComparison.Ordinal);
            }

            // It is refused only if it was whole.
            _ = await node.RestoreAsync(from);
            await node.StartAsync();
            Assert.Equal(Values, node.Read(Topic));
            Assert.Equal([3], await node.Kafka.CommittedAsync("readers"));
        }

        Assert.True(refused > 10, $"{refused} steps");
    }

    [Fact]
    [Trait("long", "tiering")]
    public async Task A_single_node_comes_back_as_three_and_those_as_one_while_they_still_read_its_objects()
    {
        await LoseClusterAsync();
        _store.Refuse((verb, _) => verb == "COPY");
        var voters = string.Join(',', Enumerable.Range(1, 3).Select(id => $"{id}=127.0.0.1:{FreePorts.Take(1)}"));
        var secret = ClusterSecret.New();
        TieredNode NodeOf(int id) =>
            new(_store, ("node.id", $"{id}"), ("cluster.nodes", voters), ("cluster.secret", secret));
        await using TieredNode first = NodeOf(1),
            second = NodeOf(2),
            third = NodeOf(3);

        Assert.Contains(
            "Start node 2, and the nodes 1 and 3 with empty",
            (await second.RestoreAsync()).Text,
            StringComparison.Ordinal
        );
        await Task.WhenAll(first.StartAsync(), second.StartAsync(), third.StartAsync());

        Assert.Equal(Values, third.Read(Topic));
        await TieredNode.UntilAsync(
            () => first.Image.Topics["__consumer_offsets"].Partitions.All(p => p.Isr.Length == 3),
            "the followers"
        );
        Assert.Equal([3], await first.Kafka.CommittedAsync("readers"));
        await first.Kafka.ProduceAsync(Topic, [(0, Batches.NowMs(), null, "f")]);
        await first.UntilSavedAsync(Topic, end: 6);
        var from = $"s3://records/{first.Root}";
        await first.MomentAsync();
        await Task.WhenAll(first.EndAsync(), second.EndAsync(), third.EndAsync());

        _store.Mend();
        await using var single = new TieredNode(_store);
        Assert.Equal(0, (await single.RestoreAsync(from)).Code);
        await single.StartAsync();
        await TieredNode.UntilAsync(() => !single.Image.Topics[Topic].IsRestoring, "the copies");
        Assert.Equal([.. Values, "f"], single.Read(Topic));
        Assert.Equal([3], await single.Kafka.CommittedAsync("readers"));
    }

    [Fact]
    [Trait("long", "queues")]
    public async Task The_dead_jobs_of_a_queue_come_back()
    {
        await using var lost = await new TieredNode(_store).StartAsync();
        await lost.Client.CreateAsync(Topic, 1, TieredNode.Tiered);
        await using (var queue = new QueueScene(lost.Api, lost.Port, Topic))
        {
            await queue.ProduceAsync(0, ("bad", 0), ("good", 0));
            await DeadJobRouteTests.RejectAsync(queue, 1);
            await DeadJobRouteTests.AcceptAsync(queue, "good");
        }

        await lost.UntilSavedAsync(Topic, end: 2);
        await Until.TrueAsync(
            async () =>
                (await GroupsAsync(TieredNode.Prefix))
                    .Values.SelectMany(ofShard => ofShard)
                    .Any(group => group is { IsShareGroup: true, Offsets: [{ Offset: 2 }] }),
            "the group's position"
        );
        await lost.MomentAsync();
        await lost.EndAsync();

        await using var node = new TieredNode(_store);
        await node.RestoreAsync();
        await node.StartAsync();

        Assert.Equal(["0@0 rejected#1"], await DeadJobRouteTests.ListAsync(node.Api, Topic));
        await node.Api.AskAsync<DeadJobsResult>($"POST groups/{Topic}/dead/redrive", new ChooseDeadJobs());
        await using var restored = new QueueScene(node.Api, node.Port, Topic);
        await DeadJobRouteTests.AcceptAsync(restored, "bad");

        // The list is known to be whole, so a client's letter does not run the accepted job again.
        await node.Client.CreateAsync("dlq.jobs", 1, ("errors.deadletterqueue.group.enable", "true"));
        await restored.ConfigureAsync(("errors.deadletterqueue.topic.name", "dlq.jobs"));
        (string Name, string Value)[] headers =
        [
            ("group", Topic),
            ("topic", Topic),
            ("partition", "0"),
            ("offset", "1"),
        ];
        await node.Api.AskAsync<ProduceResult>(
            "POST topics/dlq.jobs/records",
            new ProduceRecords([
                new(Headers: [.. headers.Select(h => new HeaderInfo($"__dlq.errors.{h.Name}", h.Value))]),
            ])
        );
        var redrive = await node.Api.AskAsync<RedriveResult>($"POST groups/{Topic}/redrive", new RedriveLetters());
        Assert.Equal((0, 1), (redrive.Redriven, redrive.RedrivenBefore));
    }

    private static Task StartShareGroupAsync(TieredNode node, long offset)
    {
        var request = new AlterShareGroupOffsetsRequest
        {
            GroupId = "workers",
            Topics = [new() { TopicName = Topic, Partitions = [new() { StartOffset = offset }] }],
        };
        return Until.TrueAsync(
            async () => (await node.Client.AskAsync(request)).ErrorCode == ErrorCode.None,
            "the group"
        );
    }

    private async Task<Dictionary<int, ImmutableArray<SavedGroup>>> GroupsAsync(string from) =>
        await SavedOffsets.ReadAsync(
            (await RestoreSource.OpenAsync(_store, TieredNode.Address, from, default)).History,
            at: null
        );

    private Task UntilGroupsAreSavedAsync(string from, string[] groups) =>
        Until.TrueAsync(
            async () =>
            {
                var saved = (await GroupsAsync(from)).Values.SelectMany(ofShard => ofShard);
                return saved.Select(group => group.Id).Order(StringComparer.Ordinal).SequenceEqual(groups);
            },
            "the groups' offsets"
        );

    /// <returns>The beginning of its keys.</returns>
    private async Task<string> LoseClusterAsync(params (string, string)[] settings)
    {
        await using var lost = await new TieredNode(_store, settings).StartAsync();
        await lost.Client.CreateAsync(Topic, 1, TieredNode.Tiered);
        await lost.WriteAsync(Topic, Values);
        await lost.Client.CommitAsync("readers", Topic, 3);
        await lost.UntilSavedAsync(Topic, Values.Length);
        await lost.MomentAsync();
        return lost.Root;
    }

    /// <summary>Changes nothing more after some steps, as if the process had ended.</summary>
    private sealed class EndingFiles(int steps) : ForwardedFiles
    {
        private int _left = steps;

        public override IFile Open(string path, FileOpenMode mode, FileAccessHint hint = FileAccessHint.Buffered)
        {
            Step();
            return base.Open(path, mode, hint);
        }

        public override void Rename(string from, string to)
        {
            Step();
            base.Rename(from, to);
        }

        public override void Delete(string path)
        {
            Step(isCounted: File.Exists(path));
            base.Delete(path);
        }

        private void Step(bool isCounted = true)
        {
            if (Interlocked.Add(ref _left, isCounted ? -1 : 0) < 0)
            {
                throw new IOException("The process has ended.");
            }
        }
    }
}
