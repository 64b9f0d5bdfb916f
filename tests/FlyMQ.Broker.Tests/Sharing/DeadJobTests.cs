using System.Buffers;
using System.Collections.Immutable;
using FlyMQ.Broker.Tests.Tiering;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Partitions;
using FlyMQ.Records;
using FlyMQ.ShareGroups.Windows;
using FlyMQ.TestKit.Wire;
using static FlyMQ.Broker.Tests.Sharing.QueueSteps;
using static FlyMQ.ShareGroups.Windows.AcknowledgeType;

namespace FlyMQ.Broker.Tests.Sharing;

/// <summary>What becomes of jobs that cannot run, and of delayed ones, over the wire. A group has no key unless it is named.</summary>
public sealed class DeadJobTests(ShareBroker broker) : IClassFixture<ShareBroker>
{
    private static readonly string Tomorrow = $"|flymq-deliver-at:{Batches.NowMs() + 86_400_000}";

    [Fact]
    public async Task A_delay_is_honoured_in_each_form()
    {
        await using var scene = await ShareScene.OpenAsync(broker);
        var (worker, inAnHour) = (await scene.JoinAsync(), DateTimeOffset.UtcNow.AddHours(1));
        var due = DateTimeOffset.UtcNow.AddMilliseconds(1200);
        await scene.ProduceAsync(
            $"ms|flymq-deliver-at:{inAnHour.ToUnixTimeMilliseconds()}",
            $"seconds|flymq-deliver-at:{inAnHour.ToUnixTimeSeconds()}",
            $"iso|flymq-deliver-at:{inAnHour:O}",
            $"soon|flymq-deliver-at:{due:O}"
        );

        Assert.Equal("soon", await worker.FetchAsync());
        Assert.InRange(DateTimeOffset.UtcNow, due, DateTimeOffset.MaxValue);
    }

    [Fact]
    public async Task A_job_whose_stored_header_is_no_time_is_dead_until_it_is_redriven()
    {
        await using var scene = await ShareScene.OpenAsync(broker);
        var worker = await scene.JoinAsync();
        var batch = ShareScene.BatchOf(["vague|flymq-deliver-at:tomorrow", "plain"]);
        PartitionOf(broker, scene).Append(new ReadOnlySequence<byte>(batch), new AppendOptions(RequiredAcks: -1));

        Assert.Equal("plain", await worker.FetchAsync());
        Assert.Equal(["0 UnreadableDelay"], DeadOf(broker, scene));
        await RedriveAsync(broker, scene);
        Assert.Equal("vague", await worker.FetchAsync());
    }

    [Fact]
    public async Task A_cut_delay_is_counted()
    {
        await using var scene = await ShareScene.OpenAsync(broker, "share.delay.max.ms=1");
        var worker = await scene.JoinAsync();
        await scene.ProduceAsync($"cut{Tomorrow}");

        Assert.Equal("cut", await worker.FetchAsync());
        Assert.Equal(1, ShareOf(broker, scene).Counters[ShareEvent.DelayCut]);
    }

    [Fact]
    public async Task A_reset_below_the_start_of_the_log_makes_no_job_dead()
    {
        await using var scene = await ShareScene.OpenAsync(broker);
        await scene.ProduceAsync("a", "b", "c");
        await PartitionOf(broker, scene).DeleteRecordsAsync(new Offset(2));

        await AlterAsync(scene, offset: 0);

        Assert.Equal("c", await (await scene.JoinAsync()).FetchAsync());
        Assert.Empty(DeadOf(broker, scene));
    }

    [Fact]
    public async Task Until_the_cluster_is_finalised_a_dead_job_holds_up_no_key()
    {
        await using var own = new UnfinalisedBroker();
        await own.InitializeAsync();
        await using var scene = await ShareScene.OpenAsync(own, "share.order=key");
        var worker = await scene.JoinAsync();
        await scene.ProduceAsync("k=bad", "k=next");
        Assert.Equal("k=bad", await worker.FetchAsync());

        await worker.AcknowledgeAsync(Reject, 0);

        Assert.Equal("k=next", await worker.FetchAsync());
    }

    [Fact]
    public async Task The_letters_of_more_jobs_than_the_buckets_cache_holds_are_written()
    {
        await using var own = await TieredBroker.StartAsync(options => options with { CacheBytes = 20_000 });
        await using var scene = await ShareScene.OpenAsync(own);
        await TieredBroker.SetAsync(scene.Admin, scene.Topic, TieredBroker.Tiered);
        await scene.UseDeadLettersAsync(copies: true);
        string[] jobs = [.. Enumerable.Range(0, 20).Select(n => $"{n}={new string('x', 3000)}")];
        var worker = await scene.JoinAsync();
        foreach (var job in jobs)
        {
            await scene.ProduceAsync(job);
        }

        await FetchAsync(worker, jobs.Length);
        await own.TierAsync(scene.Admin, scene.Topic);
        var partition = PartitionOf(own, scene);
        var letters = new DeadLetters(scene.Group, partition, "id", partition.View.LeaderEpoch);
        List<DyingRecord> dying = [.. jobs.Select((_, offset) => new DyingRecord(offset, 1, Death.Rejected))];
        var made = 0;
        void Make() => made = letters.Make(dying, new() { CopiesDeadRecords = true }, 1 << 20, 1 << 20, 0).Count;
        await TieredBroker.UntilAsync(
            () => Xunit.Record.Exception(Make) is null && made > 0 && made < jobs.Length,
            "a batch with the letters before the first miss"
        );

        await worker.AcknowledgeAsync(Reject, 0, jobs.Length - 1);

        await scene.UntilProgressAsync(jobs.Length, 1);
        Assert.Equal(jobs, (await scene.LettersAsync()).Select(letter => letter.Split('|')[0]));
    }

    [Fact]
    public async Task A_large_batch_is_opened_only_with_a_claim_and_a_too_large_one_stops_nothing()
    {
        await using var scene = await ShareScene.OpenAsync(broker, "share.order=key");
        var (worker, partition, large) = (
            await scene.JoinAsync(),
            PartitionOf(broker, scene),
            new string('x', 3 << 20)
        );
        await scene.Admin.AppendAsync(
            scene.Topic,
            ShareScene.BatchOf(["a=1", $"a={large}"], codec: CompressionType.Gzip)
        );
        var epoch = partition.View.LeaderEpoch;
        using var read = ShareRead.Of(partition, epoch, 0, 1, readsCommitted: false);
        var letters = new DeadLetters(scene.Group, partition, "id", epoch);
        int LettersWith(int bytes) =>
            letters.Make([new(0, 1, Death.Rejected)], new() { CopiesDeadRecords = true }, 1 << 20, bytes, 0).Count;

        List<RecordFacts> facts = [];
        Assert.Equal((0, 0), (read.Inspect(0, ShareRead.UnclaimedBytes, facts), LettersWith(ShareRead.UnclaimedBytes)));
        Assert.Equal(
            (2, 1),
            (read.Inspect(0, ShareRead.UnclaimedBytes + 1, facts), LettersWith(ShareRead.UnclaimedBytes + 1))
        );
        Assert.Equal([RecordFacts.Unopened, RecordFacts.Unopened], facts.Select(one => one.DeliverAtMs));
        Assert.Equal("a=1", await worker.FetchAsync());
    }

    [Fact]
    public async Task A_group_that_has_filled_the_memory_stops_no_other_and_is_noticed()
    {
        await using var own = new ShareBroker();
        await own.InitializeAsync();
        await using var greedy = await ShareScene.OpenAsync(own, "share.order=key");
        await using var modest = await ShareScene.OpenAsync(own, "share.order=key");
        var (stopped, worker, memory) = (await greedy.JoinAsync(), await modest.JoinAsync(), own.Sharing.Parts.Memory);
        memory.Change(memory.Limit, greedy.Group);
        string[] jobs = [.. Enumerable.Range(0, 5000).Select(n => $"{n}=later{Tomorrow}")];
        foreach (var scene in (ShareScene[])[greedy, modest])
        {
            await scene.ProduceAsync(jobs);
            await scene.ProduceAsync("due=now");
        }

        Assert.Equal("due=now", await worker.FetchAsync());
        await Until.TrueAsync(
            async () => await stopped.FetchAsync(waitMs: 10) == "" && ShareOf(own, greedy).IsStuck,
            "the full window"
        );
        Assert.False(ShareOf(own, modest).IsStuck);
    }

    [Fact]
    public async Task Until_the_cluster_is_finalised_a_dead_job_stays_dying()
    {
        await using var own = new UnfinalisedBroker();
        await own.InitializeAsync();
        await using var scene = await ShareScene.OpenAsync(own);
        var worker = await scene.JoinAsync();
        await scene.ProduceAsync($"later{Tomorrow}", "bad");
        Assert.Equal("bad", await worker.FetchAsync());
        await worker.AcknowledgeAsync(Reject, 1);
        Assert.Equal((0, 2), await scene.ProgressAsync());
        ShareOf(own, scene).Change(window => Assert.Empty(window.ColdPages));

        await own.Metadata.ProposeAsync(new FinalizeMetadataVersion(Guid.NewGuid(), MetadataVersions.Latest));

        await worker.GetsNothingAsync();
        await scene.UntilProgressAsync(0, 1);
        Assert.Equal(["1 Rejected"], DeadOf(own, scene));
    }

    [Fact]
    public async Task A_group_can_drop_its_dead_jobs_as_in_Kafka()
    {
        await using var scene = await ShareScene.OpenAsync(broker, "share.dead.jobs.keep=false");
        var worker = await scene.JoinAsync();
        await scene.ProduceAsync("bad");
        await worker.FetchAsync();

        await worker.AcknowledgeAsync(Reject, 0);

        Assert.Equal((1, 0), await scene.ProgressAsync());
        Assert.Empty(DeadOf(broker, scene));
    }

    private sealed class UnfinalisedBroker : ShareBroker
    {
        protected override ImmutableSortedDictionary<string, short> Features =>
            base.Features.SetItem(MetadataVersions.Feature, MetadataVersions.ComparedLogs);
    }
}
