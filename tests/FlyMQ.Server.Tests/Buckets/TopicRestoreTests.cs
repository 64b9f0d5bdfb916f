using System.Text;
using FlyMQ.Admin.Contracts;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Server.Tests.Admin.Routes;
using FlyMQ.TestKit.Wire;
using FlyMQ.Tiering;

namespace FlyMQ.Server.Tests.Buckets;

/// <summary><c>flymq-cli topics restore</c> and its route, with a bucket in memory.</summary>
public sealed class TopicRestoreTests : IDisposable
{
    private const string Topic = "orders",
        Route = "POST topics/orders/restore";

    private static readonly string[] Values = ["a", "b", "c", "d", "e"];

    private readonly WatchedStore _store = new();

    public void Dispose() => _store.Dispose();

    [Fact]
    public async Task A_deleted_topic_comes_back_and_no_sweep_takes_its_objects_or_their_copies()
    {
        await using var node = await StartAsync();
        var deleted = node.Image.Topics[Topic].Id;
        await node.Client.DeleteAsync(Topic);
        var beforeRestore = await node.FenceAsync();
        _store.Refuse((verb, _) => verb == "COPY");

        var run = (await node.CliAsync("topics restore orders")).Succeeded();

        Assert.StartsWith(
            $"Restored the deleted topic orders of s3://records/{node.Root} as orders,",
            run.Output,
            StringComparison.Ordinal
        );
        Assert.Matches(@"\n *0 +0 +5 +20\d\d-", run.Output);
        Assert.Contains(
            "\"Restore\"",
            await node.Api.Http.GetStringAsync("audit/events?resource=Topic:orders"),
            StringComparison.Ordinal
        );
        await node.Tiers.Parts.ProposeAsync(new EmptyTrash(Guid.NewGuid(), [deleted]));
        await node.SweepAsync();
        var random = new Random(1);
        _store.Refuse(
            (verb, _) =>
            {
                lock (random)
                {
                    return verb == "COPY" && random.Next(3) == 0;
                }
            }
        );
        await TieredNode.UntilAsync(() => !node.Image.Topics[Topic].IsRestoring, "the copies");
        await node.SweepAsync(beforeRestore);
        await node.SweepAsync();

        Assert.Empty(_store.KeysWith(KafkaUuid.ToText(deleted)));
        await node.UntilLedAsync(Topic);
        await node.WriteAsync(Topic, "f");
        Assert.Equal([.. Values, "f"], node.Read(Topic));
    }

    [Fact]
    public async Task A_compacted_topic_comes_back_and_is_cleaned_further_while_it_reads_its_source()
    {
        await using var node = await new TieredNode(_store, ("storage.cleaner_backoff_ms", "10")).StartAsync();
        await node.Client.CreateAsync(
            Topic,
            1,
            [.. TieredNode.Tiered, ("cleanup.policy", "compact"), ("max.compaction.lag.ms", "1")]
        );
        await WriteAsync("a=1", "b=1", "a=2", "c=1");
        await node.UntilSavedAsync(Topic, end: 4);
        await node.Client.DeleteAsync(Topic);
        _store.Refuse((verb, _) => verb == "COPY");

        await node.Api.AskAsync<RestoreResult>(Route, new RestoreRequest());
        await node.UntilLedAsync(Topic);
        Assert.Equal(["1", "2", "1"], node.Read(Topic));
        await WriteAsync("b=3");
        _store.Mend();
        await TieredNode.UntilAsync(() => !node.Image.Topics[Topic].IsRestoring, "the copies");
        await node.SweepAsync();

        Assert.Equal(["2", "1", "3"], node.Read(Topic));

        async Task WriteAsync(params string[] records)
        {
            using var batch = new RecordBatchBuilder();
            foreach (var record in records.Select(Encoding.UTF8.GetBytes))
            {
                batch.Append(Batches.NowMs(), record[..1], record[2..]);
            }

            var last = await node.Client.AppendAsync(Topic, batch.Build()) + records.Length - 1;
            await TieredNode.UntilAsync(
                () => node.Tiers.Logs().Any(log => log.Partition.View.Tier?.Bounds.CleanedBelow.Value > last),
                "a pass"
            );
        }
    }

    [Fact]
    public async Task No_aborted_record_shows_and_no_committed_one_hides_when_a_restore_has_cut_off_the_marker()
    {
        await using var node = await StartAsync(options => options with { DeletionWaitMs = 50 });
        var writer = await new WireProducer(node.Client, "writer", version2: false).InitAsync();
        await writer.SendAsync(Topic, "aborted and uploaded");
        await writer.SendAsync(Topic, "aborted and lost");
        var manifests = 0;
        _store.Refuse(
            (_, key) => key.EndsWith(".manifest", StringComparison.Ordinal) && Interlocked.Increment(ref manifests) > 1
        );
        await writer.FinishAsync(commits: false);
        await node.UntilSavedAsync(Topic, end: 6);

        var restored = await node.Api.AskAsync<RestoreResult>(Route, new RestoreRequest(As: "again", AllRecords: true));
        _store.Mend();
        await node.UntilLedAsync("again");
        // The same producer begins with the same sequence number, at the offsets that its aborted transaction had.
        await writer.SendAsync("again", "committed");
        await writer.FinishAsync(commits: true);

        Assert.Equal(6, Assert.Single(restored.Partitions).EndOffset);
        Assert.Equal([.. Values, "committed"], node.Read("again"));
        await node.UntilSavedAsync("again", end: 8);
    }

    [Fact]
    [Trait("long", "tiering")]
    public async Task A_topic_of_another_cluster_is_only_read_and_its_copies_go_when_they_are_deleted()
    {
        await using var other = await StartAsync();
        for (var i = 0; i < 100; i++)
        {
            // Its objects get versions that the other cluster is far from.
            await other.FenceAsync();
        }

        await other.Client.AppendAsync(Topic, Batches.OfProducer(producerId: 0, sequence: 0, ["theirs"]));
        await other.UntilSavedAsync(Topic, end: 6);
        var from = $"s3://records/{other.Root}";
        await other.EndAsync();
        _store.Changes.Clear();
        await using var node = await new TieredNode(_store, ("tiering.trash_hours", "0")).StartAsync();

        await node.Api.AskAsync<RestoreResult>(Route, new RestoreRequest(from));
        await Until.TrueAsync(
            async () =>
                (await node.Client.ProduceAsync(Topic, Batches.OfProducer(0, 0, ["ours"]))).ErrorCode == ErrorCode.None,
            "the leader"
        );

        Assert.Equal([.. Values, "theirs", "ours"], node.Read(Topic));
        await node.UntilSavedAsync(Topic, end: 7);
        await TieredNode.UntilAsync(() => !node.Image.Topics[Topic].IsRestoring, "the copies");
        await node.Client.DeleteAsync(Topic);
        await node.SweepAsync();
        Assert.Empty(_store.KeysWith($"{node.Root}topics/"));
        Assert.All(_store.Changes, change => Assert.StartsWith(node.Root, change.Key, StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_restore_that_cannot_be_done_says_why_and_creates_nothing()
    {
        await using var node = await StartAsync();
        await node.Client.CreateAsync("plain");
        await node.Api.ChangeAsync("PUT users/anna", new SetPassword(Api.Password));
        using var anna = new Api(node.AdminPort, "anna");
        var copy = new RestoreRequest(As: "copy");

        await anna.RefusesAsync(Route, copy, 403, "the right to Alter the cluster");
        await node.Api.RefusesAsync(Route, """{"as":"copy","form":"s3://records/other"}""", 400, "form");
        await node.Api.RefusesAsync(Route, "{}", 409, "The topic orders exists");
        await node.Api.RefusesAsync(Route, copy with { As = "a b" }, 400, "Topic name is invalid");
        await node.Api.RefusesAsync(Route, copy with { As = "__consumer_offsets" }, 400, "brokers' own");
        await node.Api.RefusesAsync(Route, copy with { Deleted = true }, 404, "no deleted topic orders");
        await node.Api.RefusesAsync(
            Route,
            copy with
            {
                From = "http://127.0.0.1/records",
            },
            400,
            "Accepted: s3://records/"
        );
        await node.Api.RefusesAsync(
            Route,
            copy with
            {
                From = "s3://other/flymq",
            },
            400,
            "within the configured bucket"
        );
        await node.Api.RefusesAsync(Route, copy with { From = "s3://records/none" }, 404, "has no catalog");
        await node.Api.RefusesAsync("POST topics/plain/restore", copy, 400, "is not tiered");
        await node.Api.RefusesAsync("POST topics/none/restore", copy, 404, "no topic none");
        var planned = await node.Api.AskAsync<RestoreResult>(
            $"{Route}?dry_run=true",
            copy with
            {
                From = TieredNode.Prefix,
            }
        );

        Assert.Equal((true, 5), (planned.DryRun, Assert.Single(planned.Partitions).EndOffset));
        Assert.Equal([Topic, "plain"], node.Image.Topics.Keys.Order(StringComparer.Ordinal));
    }

    private async Task<TieredNode> StartAsync(Func<TieringOptions, TieringOptions>? change = null)
    {
        var node = new TieredNode(_store);
        node.Change(change ?? (options => options));
        await node.StartAsync();
        await node.Client.CreateAsync(Topic, 1, TieredNode.Tiered);
        await node.WriteAsync(Topic, Values);
        await node.UntilSavedAsync(Topic, Values.Length);
        return node;
    }
}
