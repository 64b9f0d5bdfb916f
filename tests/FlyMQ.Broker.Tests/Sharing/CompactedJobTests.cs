using FlyMQ.Broker.Tests.Mirroring;
using FlyMQ.Broker.Tests.Running;
using FlyMQ.Broker.Tests.Tiering;
using FlyMQ.Protocol.Messages.Coordinator;
using FlyMQ.Protocol.Messages.Groups;
using FlyMQ.Records;
using FlyMQ.ShareGroups.Windows;
using FlyMQ.TestKit.Wire;
using static FlyMQ.Broker.Tests.Sharing.QueueSteps;

namespace FlyMQ.Broker.Tests.Sharing;

/// <summary>The count of the jobs that compaction takes before their group has read them.</summary>
public sealed class CompactedJobTests
{
    private const string Topic = MirroringBroker.Topic;

    [Fact]
    public async Task A_job_that_compaction_takes_is_dead_only_for_a_group_that_had_begun()
    {
        await using var own = await TieredBroker.StartAsync();
        await using var scene = await ShareScene.OpenAsync(own);
        await TieredBroker.SetAsync(scene.Admin, scene.Topic, Compacted);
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
        await TieredBroker.SetAsync(scene.Admin, scene.Topic, Compacted);
        var log = PartitionOf(own, scene).Log;
        async Task CompactAsync(int removed, string last, params string[] records)
        {
            await scene.ProduceAsync(records);
            log.EndSegment();
            await scene.ProduceAsync(last);
            await TieredBroker.UntilAsync(() => log.EstimateRemoved(default, log.EndOffset) == removed, "the cleaner");
        }

        await CompactAsync(removed: 1, "x=1", "a=0", "a=1", "b=1", "c=1");
        await BeginAsync(own, scene, offset: 0);
        await CompactAsync(removed: 3, "y=1", "a=2", "c=2");

        Assert.Equal("b=1 x=1 a=2 c=2 y=1", await FetchAsync(await scene.JoinAsync(), jobs: 5));
        Assert.Equal(2, CompactedOf(own, scene));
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

        await TieredBroker.SetAsync(scene.Admin, scene.Topic, Compacted);
        await CompactAsync(removed: 3, "x=1", "z=0", "a=0", "b=0", "z=1", "a=1", "c=0", "b=1", "d=1");
        await BeginAsync(own, scene, offset: 4);

        // The job of the key z lies before the group's start.
        await CompactAsync(removed: 6, "y=1", "z=2", "a=2", "c=2");

        Assert.Equal("b=1 d=1 x=1 z=2 a=2 c=2 y=1", await FetchAsync(await scene.JoinAsync(), jobs: 7));
        Assert.Equal(2, CompactedOf(own, scene));
    }

    [Fact]
    public async Task A_mirrors_copy_counts_the_jobs_that_compaction_takes_but_not_the_earlier_gaps_of_its_source()
    {
        await using var source = await MirroringBroker.StartAsync();
        await using var copy = await MirroringBroker.StartAsync();
        var there = await source.ConnectAsync();
        await using var writer = new ShareScene(source, there, Topic, await there.CreateAsync(Topic, 1, Compacted));
        await writer.ProduceAsync("a=0", "a=1");
        await CompactAsync(source, writer, removed: 1, "x=1");
        await copy.MirrorAsync(source, Compacted);
        await using var scene = await SceneOfAsync(copy);
        await copy.ReachesAsync(3);
        await BeginAsync(copy, scene, offset: 0);
        await writer.ProduceAsync("b=1");
        await writer.ProduceAsync("b=2");
        await copy.ReachesAsync(5);
        await CompactAsync(copy, writer, removed: 2, "y=1");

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
        await BeginAsync(own, scene, offset: 0);
        await CompactAsync("y=1", "a=2", "c=2");

        Assert.Equal("b=1 x=1 a=2 c=2 y=1", await FetchAsync(await scene.JoinAsync(), jobs: 5));
        Assert.Equal(2, CompactedOf(own, scene));
    }

    [Fact]
    public async Task A_group_that_begins_within_a_batch_too_large_to_open_counts_the_jobs_that_compaction_takes()
    {
        await using var own = await TieredBroker.StartAsync();
        await using var scene = await ShareScene.OpenAsync(own);
        await TieredBroker.SetAsync(scene.Admin, scene.Topic, Compacted);
        var (log, large) = (PartitionOf(own, scene).Log, new string('x', ShareRead.UnclaimedBytes));
        async Task CompactAsync(int removed, string last, params string[] records)
        {
            await scene.Admin.AppendAsync(scene.Topic, ShareScene.BatchOf(records, codec: CompressionType.Gzip));
            log.EndSegment();
            await scene.ProduceAsync(last);
            await TieredBroker.UntilAsync(() => log.EstimateRemoved(default, log.EndOffset) == removed, "the cleaner");
        }

        await CompactAsync(removed: 3, "x=1", "z=0", "a=0", "b=0", $"z={large}", "a=1", "c=0", "b=1", "d=1");
        await BeginAsync(own, scene, offset: 4);
        await CompactAsync(removed: 5, "y=1", "a=2", "c=2");

        Assert.Equal("b=1 d=1 x=1 a=2 c=2 y=1", await FetchAsync(await scene.JoinAsync(), jobs: 6));
        Assert.Equal(2, CompactedOf(own, scene));
    }

    [Theory]
    [InlineData(false, false), InlineData(false, true), InlineData(true, false), InlineData(true, true)]
    public async Task A_group_that_begins_within_a_range_of_the_bucket_counts_the_jobs_that_compaction_takes(
        bool isPurged,
        bool losesJobs
    )
    {
        await using var own = await TieredBroker.StartAsync();
        await using var scene = await ShareScene.OpenAsync(own);
        await TieredBroker.SetAsync(scene.Admin, scene.Topic, [("remote.storage.enable", "true"), .. Compacted]);
        var partition = PartitionOf(own, scene);
        async Task CompactAsync(string last, params string[] records)
        {
            await scene.ProduceAsync(records);
            partition.Log.EndSegment();
            var end = partition.Log.EndOffset;
            await scene.ProduceAsync(last);
            await TieredBroker.UntilAsync(() => partition.View.LocalStartOffset >= end, "the cleaner");
        }

        await CompactAsync("x=1", "p=1", "q=1", "r=1", "a=0", "a=1", "b=1", "c=1");
        if (isPurged)
        {
            await TieredBroker.SetAsync(scene.Admin, scene.Topic, ("cleanup.policy", "compact,delete"));
            await partition.DeleteRecordsAsync(new Offset(3));
            Assert.Equal(3, partition.View.LogStartOffset.Value);
        }

        await BeginAsync(own, scene, offset: 3);
        await (losesJobs ? CompactAsync("y=1", "a=2", "c=2") : Task.CompletedTask);

        var left = losesJobs ? "b=1 x=1 a=2 c=2 y=1" : "a=1 b=1 c=1 x=1";
        Assert.Equal(left, await FetchAsync(await scene.JoinAsync(), left.Split(' ').Length));
        Assert.Equal(losesJobs ? 2 : 0, CompactedOf(own, scene));
    }

    [Fact]
    public void A_leader_that_cannot_tell_what_was_removed_counts_all_jobs_that_it_has_not_met()
    {
        // The group has begun with four jobs among ten offsets, under a leader that had removed 7 records.
        long DeadWith(Removals? now)
        {
            var head = new ShareHeadValue
            {
                CompactedBelow = 10,
                CompactedJobsLeft = 4,
                RemovalEra = 1,
                RemovedAtFirst = 7,
            };
            var window = new ShareWindow(new(head, []), new ShareLog(0, 10) { Removed = () => now }, new(), new());
            window.Inspect(0, 10, [new(9, 9)], [new RecordFacts(9, 0, 0, null)], default);
            return window.Gone.Sum(range => range.Count);
        }

        Removals?[] readings = [new(1, 7), new(1, 9), new(1, 99), new(2, 7), new(1, 0), null];
        Assert.Equal([0, 2, 3, 3, 3, 3], readings.Select(DeadWith));
    }

    [Theory]
    [InlineData(0, 5)]
    [InlineData(1, 3)]
    public void A_leader_that_has_cleaned_less_counts_its_own_records(long localStart, long dead)
    {
        // The group has begun with four jobs. This leader has six records there, and then removes five.
        var head = new ShareHeadValue
        {
            CompactedBelow = 10,
            CompactedJobsLeft = 4,
            RemovalEra = 1,
        };
        var log = new ShareLog(0, 10)
        {
            Removed = () => new(2, 0),
            JobsBetween = (_, _) => 6,
            LocalStart = localStart,
        };
        var window = new ShareWindow(new(head, []), log, new(), new());

        window.Inspect(0, 10, [new(9, 9)], [new RecordFacts(9, 0, 0, null)], default);

        Assert.Equal(dead, window.Gone.Sum(range => range.Count));
    }

    [Fact]
    public async Task A_group_that_begins_during_the_first_copy_counts_the_jobs_that_compaction_takes_after_they_came()
    {
        await using var source = await MirroringBroker.StartAsync();
        await using var copy = await MirroringBroker.StartAsync();
        var there = await source.ConnectAsync();
        await using var writer = new ShareScene(source, there, Topic, await there.CreateAsync(Topic, 1, Compacted));
        await writer.ProduceAsync("a=1");
        await copy.MirrorAsync(source, Compacted);
        await copy.ReachesAsync(1);
        await copy.PauseAsync();
        await writer.ProduceAsync("g=0", "g=1", "g=2");
        await CompactAsync(source, writer, removed: 2, "x=1");
        await writer.ProduceAsync("b=1", "b=2");
        await using var scene = await SceneOfAsync(copy);

        copy.Partition.SourceEnd = 7;
        await BeginAsync(copy, scene, offset: 0);
        await copy.ResumeAsync();
        await copy.ReachesAsync(7);
        await CompactAsync(copy, writer, removed: 3, "y=1");

        Assert.Equal("a=1 g=2 x=1 b=2 y=1", await FetchAsync(await scene.JoinAsync(), jobs: 5));
        Assert.Equal(1, CompactedOf(copy, scene));
    }

    [Fact]
    public async Task A_promotion_during_the_first_copy_ends_the_count_with_the_copied_records()
    {
        await using var source = await MirroringBroker.StartAsync();
        await using var copy = await MirroringBroker.StartAsync();
        var there = await source.ConnectAsync();
        await using var writer = new ShareScene(source, there, Topic, await there.CreateAsync(Topic, 1, Compacted));
        await writer.ProduceAsync("a=1", "a=2");
        await copy.MirrorAsync(source, Compacted);
        await copy.ReachesAsync(2);
        await copy.PauseAsync();
        await using var scene = await SceneOfAsync(copy);

        copy.Partition.SourceEnd = 1000;
        await BeginAsync(copy, scene, offset: 0);
        await copy.PromoteAsync();
        await CompactAsync(copy, scene, removed: 1, "x=1");

        Assert.Equal("a=2 x=1", await FetchAsync(await scene.JoinAsync(), jobs: 2));
        Assert.Equal(1, CompactedOf(copy, scene));
    }

    private static async Task BeginAsync(TestBroker at, ShareScene scene, long offset)
    {
        await AlterAsync(scene, offset);
        await TieredBroker.UntilAsync(() => ShareOf(at, scene) is not null, "the leader's load");
        await ShareOf(at, scene).UntilUsableAsync(default);
    }

    private static async Task<ShareScene> SceneOfAsync(MirroringBroker copy)
    {
        var scene = new ShareScene(copy, await copy.ConnectAsync(), Topic, copy.Metadata.Image.Topics[Topic].Id);
        await scene.Admin.AskAsync(new FindCoordinatorRequest { CoordinatorKeys = [scene.Group] });
        return scene;
    }

    private static async Task CompactAsync(MirroringBroker at, ShareScene writer, int removed, string last)
    {
        var log = at.Partition.Log;
        log.EndSegment();
        await writer.ProduceAsync(last);
        await TieredBroker.UntilAsync(() => log.EstimateRemoved(default, log.EndOffset) == removed, "the cleaner");
    }

    /// <summary>The number of dead jobs without a record. Compaction must have taken all of them.</summary>
    private static long CompactedOf(TestBroker at, ShareScene scene)
    {
        List<(Death Death, long Count)> gone = [];
        ShareOf(at, scene).Change(window => gone.AddRange(window.Gone.Select(one => ((Death)one.Death, one.Count))));
        Assert.All(gone, range => Assert.Equal(Death.Compacted, range.Death));
        return gone.Sum(range => range.Count);
    }
}
