using System.Buffers;
using System.Collections.Immutable;
using FlyMQ.Broker.Sharing;
using FlyMQ.Broker.Tests.Mirroring;
using FlyMQ.Broker.Tests.Running;
using FlyMQ.Broker.Tests.Tiering;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Partitions;
using FlyMQ.Partitions.Sharing;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Groups;
using FlyMQ.Protocol.Messages.ShareGroups;
using FlyMQ.Records;
using static FlyMQ.Partitions.Sharing.AcknowledgeType;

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
    public async Task A_job_that_compaction_takes_is_dead_only_for_a_group_that_had_begun()
    {
        await using var own = await TieredBroker.StartAsync();
        await using var scene = await ShareScene.OpenAsync(own);
        await TieredBroker.SetAsync(
            scene.Admin,
            scene.Topic,
            ("cleanup.policy", "compact"),
            ("min.cleanable.dirty.ratio", "0")
        );
        var (worker, log) = (await scene.JoinAsync(), PartitionOf(own, scene).Log);
        await worker.GetsNothingAsync();
        await scene.UntilProgressAsync(0, 0);
        foreach (var record in (string[])["a=1", "b=1", "a=2"])
        {
            await scene.ProduceAsync(record);
        }

        log.EndSegment();
        await scene.ProduceAsync("c=1");
        await TieredBroker.UntilAsync(() => log.EstimateRemoved(default, new(3)) == 1, "the cleaner");

        Assert.Equal("b=1 a=2 c=1", await FetchAsync(worker, jobs: 3));
        Assert.Equal(["0 Compacted"], DeadOf(own, scene));
        await using var later = await ShareScene.OpenAsync(own);
        var reading = later.Reading(scene.Topic, scene.TopicId);
        var newcomer = await reading.JoinAsync();
        Assert.Equal("b=1 a=2 c=1", await FetchAsync(newcomer, jobs: 3));
        Assert.Empty(DeadOf(own, reading));
        await newcomer.Connection.DisposeAsync();
    }

    [Fact]
    public async Task Jobs_that_a_second_pass_of_compaction_takes_are_dead()
    {
        await using var own = await TieredBroker.StartAsync();
        await using var scene = await ShareScene.OpenAsync(own);
        await TieredBroker.SetAsync(
            scene.Admin,
            scene.Topic,
            ("cleanup.policy", "compact"),
            ("min.cleanable.dirty.ratio", "0")
        );
        var log = PartitionOf(own, scene).Log;
        async Task CompactAsync(int removed, string last, params string[] records)
        {
            await scene.ProduceAsync(records);
            log.EndSegment();
            await scene.ProduceAsync(last);
            await TieredBroker.UntilAsync(() => log.EstimateRemoved(default, log.EndOffset) == removed, "the cleaner");
        }

        await CompactAsync(removed: 1, "x=1", "a=0", "a=1", "b=1", "c=1");
        await AlterAsync(scene, offset: 0);
        await TieredBroker.UntilAsync(() => ShareOf(own, scene) is not null, "the leader's load");
        await ShareOf(own, scene).UntilUsableAsync(default);
        await CompactAsync(removed: 3, "y=1", "a=2", "c=2");

        Assert.Equal("b=1 x=1 a=2 c=2 y=1", await FetchAsync(await scene.JoinAsync(), jobs: 5));
        ShareOf(own, scene)
            .Change(window => Assert.Equal([(5, 2)], window.Gone.Select(range => ((int)range.Death, range.Count))));
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task A_group_that_begins_within_a_segment_counts_just_its_jobs_that_compaction_takes(bool inOneBatch)
    {
        await using var own = await TieredBroker.StartAsync();
        await using var scene = await ShareScene.OpenAsync(own);
        var log = PartitionOf(own, scene).Log;
        async Task CompactAsync(int removed, string last, params string[] records)
        {
            foreach (var batch in records.Chunk(inOneBatch ? records.Length : 1))
            {
                await scene.ProduceAsync(batch);
            }

            log.EndSegment();
            await scene.ProduceAsync(last);
            await TieredBroker.UntilAsync(() => log.EstimateRemoved(default, log.EndOffset) == removed, "the cleaner");
        }

        await TieredBroker.SetAsync(
            scene.Admin,
            scene.Topic,
            ("cleanup.policy", "compact"),
            ("min.cleanable.dirty.ratio", "0")
        );
        await CompactAsync(removed: 3, "x=1", "z=0", "a=0", "b=0", "z=1", "a=1", "c=0", "b=1", "d=1");
        await AlterAsync(scene, offset: 4);
        await TieredBroker.UntilAsync(() => ShareOf(own, scene) is not null, "the leader's load");
        await ShareOf(own, scene).UntilUsableAsync(default);

        // The job of the key z lies before the group's start.
        await CompactAsync(removed: 6, "y=1", "z=2", "a=2", "c=2");

        Assert.Equal("b=1 d=1 x=1 z=2 a=2 c=2 y=1", await FetchAsync(await scene.JoinAsync(), jobs: 7));
        ShareOf(own, scene)
            .Change(window =>
                Assert.Equal([(Death.Compacted, 2)], window.Gone.Select(range => ((Death)range.Death, range.Count)))
            );
    }

    [Fact]
    public async Task A_mirrors_copy_counts_the_jobs_that_compaction_takes_but_not_the_earlier_gaps_of_its_source()
    {
        const string Topic = MirroringBroker.Topic;
        (string, string)[] compacted = [("cleanup.policy", "compact"), ("min.cleanable.dirty.ratio", "0")];
        await using var source = await MirroringBroker.StartAsync();
        await using var copy = await MirroringBroker.StartAsync();
        var there = await source.ConnectAsync();
        await using var writer = new ShareScene(source, there, Topic, await there.CreateAsync(Topic, 1, compacted));
        async Task CompactAsync(MirroringBroker at, int removed, string last)
        {
            var log = at.Partition.Log;
            log.EndSegment();
            await writer.ProduceAsync(last);
            await TieredBroker.UntilAsync(() => log.EstimateRemoved(default, log.EndOffset) == removed, "the cleaner");
        }

        await writer.ProduceAsync("a=0", "a=1");
        await CompactAsync(source, removed: 1, "x=1");
        await copy.MirrorAsync(source, compacted);
        await using var scene = new ShareScene(
            copy,
            await copy.ConnectAsync(),
            Topic,
            copy.Metadata.Image.Topics[Topic].Id
        );
        await scene.Admin.AskAsync(new FindCoordinatorRequest { CoordinatorKeys = [scene.Group] });
        await copy.ReachesAsync(3);
        await AlterAsync(scene, offset: 0);
        await TieredBroker.UntilAsync(() => ShareOf(copy, scene) is not null, "the leader's load");
        await ShareOf(copy, scene).UntilUsableAsync(default);
        await writer.ProduceAsync("b=1");
        await writer.ProduceAsync("b=2");
        await copy.ReachesAsync(5);
        await CompactAsync(copy, removed: 2, "y=1");

        Assert.Equal("a=1 x=1 b=2 y=1", await FetchAsync(await scene.JoinAsync(), jobs: 4));
        Assert.Equal(["3 Compacted"], DeadOf(copy, scene));
    }

    [Fact]
    [Trait("long", "queues")]
    public async Task A_group_that_begins_before_its_leader_has_the_manifest_counts_the_jobs_that_compaction_takes()
    {
        // The group is to begin before the next round of the upkeep reads the manifest.
        await using var own = await TieredBroker.StartAsync(options => options with { RoundMs = 400 });
        await using var scene = await ShareScene.OpenAsync(own);
        await TieredBroker.SetAsync(
            scene.Admin,
            scene.Topic,
            ("remote.storage.enable", "true"),
            ("cleanup.policy", "compact"),
            ("min.cleanable.dirty.ratio", "0")
        );
        var partition = PartitionOf(own, scene);
        async Task CompactAsync(string last, params string[] records)
        {
            await scene.ProduceAsync(records);
            partition.Log.EndSegment();
            var end = partition.Log.EndOffset;
            await scene.ProduceAsync(last);
            await TieredBroker.UntilAsync(() => partition.View.LocalStartOffset >= end, "the cleaner");
        }

        await CompactAsync("x=1", "a=0", "a=1", "b=1", "c=1");
        ((FlyMQ.Tiering.TieredLog)partition.Remote!).ForgetLeadership();
        await AlterAsync(scene, offset: 0);
        await TieredBroker.UntilAsync(() => ShareOf(own, scene) is not null, "the leader's load");
        await ShareOf(own, scene).UntilUsableAsync(default);
        await CompactAsync("y=1", "a=2", "c=2");

        Assert.Equal("b=1 x=1 a=2 c=2 y=1", await FetchAsync(await scene.JoinAsync(), jobs: 5));
        ShareOf(own, scene)
            .Change(window =>
                Assert.Equal([(Death.Compacted, 2)], window.Gone.Select(range => ((Death)range.Death, range.Count)))
            );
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
        Assert.Equal(
            (0, 0),
            (read.Inspect(0, 0, ShareRead.UnclaimedBytes, facts), LettersWith(ShareRead.UnclaimedBytes))
        );
        Assert.Equal(
            (2, 1),
            (read.Inspect(0, 0, ShareRead.UnclaimedBytes + 1, facts), LettersWith(ShareRead.UnclaimedBytes + 1))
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
        var (stopped, worker, memory) = (
            await greedy.JoinAsync(),
            await modest.JoinAsync(),
            own.Broker.Sharing.Parts.Memory
        );
        memory.Change(memory.Limit, greedy.Group);
        string[] jobs = [.. Enumerable.Range(0, 1000).Select(n => $"{n}=later{Tomorrow}"), "due=now"];

        await greedy.ProduceAsync(jobs);
        await modest.ProduceAsync(jobs);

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

    private static Task AlterAsync(ShareScene scene, long offset)
    {
        var request = new AlterShareGroupOffsetsRequest
        {
            GroupId = scene.Group,
            Topics = [new() { TopicName = scene.Topic, Partitions = [new() { StartOffset = offset }] }],
        };
        return Until.TrueAsync(
            async () => (await scene.Admin.AskAsync(request)).ErrorCode == ErrorCode.None,
            "the reset"
        );
    }

    private static Partition PartitionOf(TestBroker at, ShareScene scene) => at.Broker.Partitions.Find(scene.Topic, 0)!;

    private static LedShare ShareOf(TestBroker at, ShareScene scene) =>
        at.Broker.Sharing.Shares.Find(new(scene.Group, new(scene.TopicId, 0)))!;

    private static List<string> DeadOf(TestBroker at, ShareScene scene)
    {
        DeadContent? dead = null;
        ShareOf(at, scene)
            .Change(window => dead = DeadTally.Of(window.ColdPages, window.Gone, new("", 0, 0, 0), Death.None, 100));
        return [.. dead?.Listed.Select(one => $"{one.First} {one.Reason}") ?? []];
    }

    private static async Task RedriveAsync(TestBroker at, ShareScene scene) =>
        await at.Broker.Sharing.Leaders.ChangeDeadAsync(new(ShareOf(at, scene).Key, new(Discards: false)), default);

    private static async Task<string> FetchAsync(Worker worker, int jobs)
    {
        List<string> got = [];
        while (got.Count < jobs)
        {
            var some = await worker.FetchAsync();
            Assert.NotEmpty(some);
            got.AddRange(some.Split(' '));
        }

        return string.Join(' ', got);
    }

    private sealed class UnfinalisedBroker : ShareBroker
    {
        protected override ImmutableSortedDictionary<string, short> Features =>
            base.Features.SetItem(MetadataVersions.Feature, MetadataVersions.ShareGroups);
    }
}
