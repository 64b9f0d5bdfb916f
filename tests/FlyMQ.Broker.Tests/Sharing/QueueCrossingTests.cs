using FlyMQ.Broker.Tests.Running;
using FlyMQ.Broker.Tests.Tiering;
using FlyMQ.Records;
using FlyMQ.ShareGroups.Leaders;
using FlyMQ.ShareGroups.Windows;
using FlyMQ.TestKit.Wire;
using static FlyMQ.Broker.Tests.Sharing.QueueSteps;
using static FlyMQ.ShareGroups.Windows.AcknowledgeType;

namespace FlyMQ.Broker.Tests.Sharing;

/// <summary>Back-off, order, letters and redrives, when a job's record goes, a group is reset, or its keys change.</summary>
public sealed class QueueCrossingTests(ShareBroker broker) : IClassFixture<ShareBroker>
{
    private const string LongBackoff = "share.retry.backoff.ms=300000";
    private const string Rejected = "Offset rejected by client.";

    [Theory]
    [InlineData("Compacted", "none"), InlineData("Compacted", "key")]
    [InlineData("Deleted", "none"), InlineData("Deleted", "key")]
    public async Task A_job_that_loses_its_record_during_its_back_off_is_dead_and_frees_its_key(
        string loss,
        string order
    )
    {
        await using var own = await TieredBroker.StartAsync();
        await using var scene = await ShareScene.OpenAsync(own, LongBackoff, $"share.order={order}");
        var worker = await TakeFirstAsync(scene);
        await worker.AcknowledgeAsync(Release, 0);

        await LoseFirstAsync(own, scene, loss);
        await scene.SetAsync("share.retry.backoff.ms=0");
        await scene.SetAsync("share.retry.backoff.max.ms=1");

        Assert.Equal(["k=2", "x=1"], (await FetchAsync(worker, jobs: 2)).Split(' ').Order());
        await worker.GetsNothingAsync();
        Assert.Equal([$"0 {loss}"], DeadOf(own, scene));
    }

    [Theory, InlineData("Compacted"), InlineData("Deleted")]
    public async Task A_dying_job_that_loses_its_record_gets_a_letter_without_a_copy_and_frees_its_key(string loss)
    {
        await using var own = await TieredBroker.StartAsync();
        await using var scene = await ShareScene.OpenAsync(
            own,
            "share.order=key",
            "errors.deadletterqueue.topic.name=dlq.missing",
            "errors.deadletterqueue.copy.record.enable=true"
        );
        var worker = await TakeFirstAsync(scene);
        await worker.AcknowledgeAsync(Reject, 0);

        await LoseFirstAsync(own, scene, loss);
        Assert.Equal("x=1", await worker.FetchAsync());
        await scene.UseDeadLettersAsync(copies: true);

        Assert.Equal("k=2", await worker.FetchAsync());
        Assert.Equal([scene.Letter(0, 1, Rejected)], await scene.LettersAsync());
        Assert.Equal(["0 Rejected"], DeadOf(own, scene));
    }

    [Theory, InlineData("Compacted", "0 Compacted"), InlineData("Deleted", "0 Rejected")]
    public async Task A_redrive_leaves_a_job_without_a_record_dead(string loss, string dead)
    {
        await using var own = await TieredBroker.StartAsync();
        await using var scene = await ShareScene.OpenAsync(own);
        var worker = await TakeFirstAsync(scene);
        await worker.AcknowledgeAsync(Reject, 0);
        await LoseFirstAsync(own, scene, loss);

        await RedriveAsync(own, scene);

        Assert.Equal("k=2 x=1", await FetchAsync(worker, jobs: 2));
        await worker.GetsNothingAsync();
        Assert.Equal([dead], DeadOf(own, scene));
    }

    [Theory, InlineData("none"), InlineData("key")]
    public async Task A_lower_maximum_shortens_a_back_off_and_a_lower_limit_ends_one(string order)
    {
        await using var scene = await ShareScene.OpenAsync(broker, LongBackoff, $"share.order={order}");
        var worker = await TakeFirstAsync(scene);
        await worker.AcknowledgeAsync(Release, 0);

        await scene.SetAsync("share.retry.backoff.max.ms=1");
        Assert.Equal("k=1#2", await worker.FetchAsync());
        await scene.SetAsync("share.retry.backoff.max.ms=300000");
        await worker.AcknowledgeAsync(Release, 0);
        await scene.SetAsync("share.delivery.count.limit=2");
        await scene.SetAsync("share.retry.backoff.max.ms=1");

        await Until.TrueAsync(
            async () => await worker.FetchAsync(waitMs: 10) == "" && DeadOf(broker, scene) is ["0 DeliveryLimit"],
            "the job's death"
        );
    }

    [Fact]
    public async Task A_dying_job_is_listed_when_letters_are_turned_off_and_runs_after_a_redrive_whatever_its_age()
    {
        await using var scene = await ShareScene.OpenAsync(broker, "errors.deadletterqueue.topic.name=dlq.missing");
        var worker = await TakeFirstAsync(scene);
        await worker.AcknowledgeAsync(Reject, 0);

        await scene.SetAsync("errors.deadletterqueue.topic.name=");
        await scene.UntilProgressAsync(1, 0);
        await scene.SetAsync("share.dead.jobs.keep=false");
        await scene.SetAsync("share.record.ttl.ms=1");
        Assert.Equal(["0 Rejected"], DeadOf(broker, scene));
        await RedriveAsync(broker, scene);

        Assert.Equal("k=1", await worker.FetchAsync());
    }

    [Fact]
    public async Task A_reset_ends_a_back_off_and_keeps_the_order()
    {
        await using var scene = await ShareScene.OpenAsync(broker, LongBackoff, "share.order=key");
        var before = await TakeFirstAsync(scene);
        await before.AcknowledgeAsync(Release, 0);
        await scene.ProduceAsync("k=2");
        await before.CloseAsync();

        await AlterAsync(scene, offset: 0);

        var worker = await scene.JoinAsync();
        Assert.Equal("k=1", await worker.FetchAsync());
        await worker.AcknowledgeAsync(Accept, 0);
        Assert.Equal("k=2", await worker.FetchAsync());
    }

    [Fact]
    public async Task No_redrive_repeats_a_dead_job_that_has_run_after_a_reset()
    {
        await using var scene = await ShareScene.OpenAsync(broker);
        await scene.UseDeadLettersAsync(copies: false);
        var before = await scene.JoinAsync();
        await scene.ProduceAsync("below", "above");
        await before.FetchAsync();
        await before.AcknowledgeAsync(Reject, 0, 1);
        await scene.UntilProgressAsync(2, 0);
        await before.CloseAsync();
        await AlterAsync(scene, offset: 1);
        var worker = await scene.JoinAsync();
        Assert.Equal("above", await worker.FetchAsync());
        await worker.AcknowledgeAsync(Accept, 1);

        var letters = new LetterList(default, 0, 2, [(0, 0), (1, 1)]) { Listed = [0, 1] };
        var redrive = new RedriveShare(ShareOf(broker, scene).Key, letters);
        var answer = await broker.Sharing.Leaders.RedriveAsync(redrive, default);
        await RedriveAsync(broker, scene);

        Assert.Equal([RedriveOutcome.Redriven, RedriveOutcome.Earlier], answer.Outcomes);
        Assert.Equal("below", await worker.FetchAsync());
        await worker.GetsNothingAsync();
    }

    /// <summary>A new worker holds the topic's first job, <c>k=1</c>.</summary>
    private static async Task<Worker> TakeFirstAsync(ShareScene scene)
    {
        var worker = await scene.JoinAsync();
        await scene.ProduceAsync("k=1");
        Assert.Equal("k=1", await worker.FetchAsync());
        return worker;
    }

    /// <summary>Writes <c>k=2</c> and <c>x=1</c>, and has the first record removed.</summary>
    private static async Task LoseFirstAsync(TestBroker at, ShareScene scene, string loss)
    {
        var partition = PartitionOf(at, scene);
        await scene.ProduceAsync("k=2");
        partition.Log.EndSegment();
        await scene.ProduceAsync("x=1");
        if (loss == "Deleted")
        {
            await partition.DeleteRecordsAsync(new Offset(1));
            return;
        }

        await TieredBroker.SetAsync(scene.Admin, scene.Topic, Compacted);
        await TieredBroker.UntilAsync(() => partition.Log.EstimateRemoved(default, new(2)) == 1, "the cleaner");
    }
}
