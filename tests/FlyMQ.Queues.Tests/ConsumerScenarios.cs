using System.Collections.Concurrent;
using System.Text;
using FlyMQ.Queues.Tests.Brokers;
using FlyMQ.Records;
using FlyMQ.TestKit.Telemetry;

namespace FlyMQ.Queues.Tests;

/// <summary>What a consumer does with FlyMQ and with Apache Kafka alike.</summary>
public abstract class ConsumerScenarios(TestBroker broker)
{
    protected const string LockDuration = "share.record.lock.duration.ms";

    private protected Administrator Admin => broker.Admin;

    /// <summary>A lock that the broker allows, and that a test can wait out.</summary>
    protected abstract int ShortLockMs { get; }

    [Fact]
    public async Task A_job_has_its_whole_record_in_every_codec()
    {
        var options = await Admin.NewQueueAsync();
        var (codecs, now) = (Enum.GetValues<CompressionType>(), DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
        foreach (var codec in codecs)
        {
            using var batch = new RecordBatchBuilder { Compression = codec };
            RecordHeader[] headers = [new("é", "1"u8.ToArray()), new("é", null)];
            batch.Append(now, "key"u8.ToArray(), Encoding.UTF8.GetBytes($"{codec}"), headers);
            batch.Append(now + 1, null, (byte[]?)null);
            await Admin.ProduceAsync(options.Group, batch.Build());
        }

        await using var worker = await Worker.StartAsync(options);

        foreach (var (number, codec) in codecs.Index())
        {
            var (full, empty) = (await worker.NextAsync(), await worker.NextAsync());
            Assert.Equal($"{options.Group}-0@{2 * number}", $"{full}");
            Assert.Equal(
                ("key", $"{codec}", now, 1),
                (full.KeyText, full.ValueText, full.TimestampMs, full.DeliveryCount)
            );
            Assert.Equal(["é", "é"], full.Headers.Select(header => header.Key));
            Assert.Equal(["1"u8.ToArray(), null], full.Headers.Select(header => header.Value));
            Assert.Equal((null, null, now + 1, 0), (empty.Key, empty.Value, empty.TimestampMs, empty.Headers.Count));
        }
    }

    [Fact]
    public async Task Only_a_released_job_comes_again()
    {
        var options = await Admin.NewQueueAsync();
        await Admin.ProduceAsync(options.Group, ["accept", "release", "reject"]);
        await using (var first = await Worker.StartAsync(options))
        {
            var jobs = await first.NextAsync(3);
            Assert.DoesNotContain(
                false,
                await Task.WhenAll(jobs[0].AcceptAsync(), jobs[1].ReleaseAsync(), jobs[2].RejectAsync())
            );
            Assert.Throws<InvalidOperationException>(() =>
            {
                _ = jobs[0].ReleaseAsync();
            });
            Assert.False(jobs[0].LockLost.IsCancellationRequested);
        }

        await Admin.ProduceAsync(options.Group, ["last"]);
        await using var second = await Worker.StartAsync(options);

        Assert.Equal(
            [("release", 2), ("last", 1)],
            (await second.NextAsync(2)).Select(job => (job.ValueText, job.DeliveryCount))
        );
    }

    [Fact]
    public async Task Disposing_sends_the_answers_gives_back_the_rest_and_leaves()
    {
        var options = await Admin.NewQueueAsync(1, (LockDuration, "60000"));
        await Admin.ProduceAsync(options.Group, ["answered", "in hand", "prefetched"]);
        (options.Prefetch, options.ClientId) = (10, "first");
        await using var first = await Worker.StartAsync(options);
        var jobs = await first.NextAsync(2);
        Assert.Equal(["first"], await Admin.MembersAsync(options.Group));

        var accepted = jobs[0].AcceptAsync();
        await first.DisposeAsync();

        Assert.True(await accepted);
        Assert.True(jobs[1].LockLost.IsCancellationRequested);
        Assert.False(await jobs[1].AcceptAsync());
        Assert.Empty(await Admin.MembersAsync(options.Group));
        await using var second = await Worker.StartAsync(options);
        var again = await second.NextAsync(2).WaitAsync(TimeSpan.FromSeconds(45));
        Assert.Equal(["in hand", "prefetched"], again.Select(job => job.ValueText).Order());
    }

    [Theory]
    [InlineData(0, 1)]
    [InlineData(4, 4)]
    public async Task A_busy_worker_leaves_all_but_its_prefetch_to_others(int prefetch, int taken)
    {
        var options = await Admin.NewQueueAsync();
        await Admin.ProduceAsync(options.Group, Numbers(20));
        options.Prefetch = prefetch;
        await using var busy = await Worker.StartAsync(options);
        Assert.Equal("0", (await busy.NextAsync()).ValueText);

        await using var other = await Worker.StartAsync(options);

        Assert.Equal(Numbers(20).Skip(taken), (await other.NextAsync(20 - taken)).Select(job => job.ValueText));
    }

    [Fact]
    public async Task Workers_with_several_loops_finish_each_job_once()
    {
        var options = await Admin.NewQueueAsync(partitions: 3);
        var values = Numbers(600).ToList();
        foreach (var (number, batch) in values.Chunk(50).Index())
        {
            await Admin.ProduceAsync(options.Group, batch, partition: number % 3);
        }

        options.Prefetch = 40;
        await using var one = await QueueConsumer.ConnectAsync(options);
        await using var other = await QueueConsumer.ConnectAsync(options);
        ConcurrentQueue<(string? Value, Task<bool> Accepted)> done = [];
        var loops = Array.ConvertAll([one, one, other, other], async queue =>
        {
            await foreach (var job in queue.ReadAllAsync())
            {
                done.Enqueue((job.ValueText, job.AcceptAsync()));
            }
        });

        await Administrator.UntilAsync(() => Task.FromResult(done.Count >= values.Count));
        await Task.WhenAll([one.DisposeAsync().AsTask(), other.DisposeAsync().AsTask(), .. loops]);
        Assert.Equal(values.Order(), done.Select(job => job.Value).Order());
        Assert.DoesNotContain(false, await Task.WhenAll(done.Select(job => job.Accepted)));
    }

    // A machine that stalls for most of a lock loses it, so the test may try again. Without renewals no try succeeds.
    [Fact]
    public Task A_lock_renews_while_its_job_runs() =>
        Administrator.UntilAsync(async () =>
        {
            var options = await Admin.NewQueueAsync(1, (LockDuration, $"{ShortLockMs}"));
            await Admin.ProduceAsync(options.Group, ["slow"]);
            await using var worker = await Worker.StartAsync(options);
            var job = await worker.NextAsync();

            await Task.Delay(ShortLockMs * 3 / 2);

            return job.DeliveryCount == 1 && await job.AcceptAsync();
        });

    [Fact]
    public async Task A_job_that_takes_too_long_loses_its_lock_and_comes_again()
    {
        var options = await Admin.NewQueueAsync(1, (LockDuration, $"{ShortLockMs}"));
        await Admin.ProduceAsync(options.Group, ["forgotten"]);
        options.MaxProcessingTime = TimeSpan.FromMilliseconds(ShortLockMs / 2);
        await using var worker = await Worker.StartAsync(options);
        var job = await worker.NextAsync();

        await Worker.LostAsync(job);

        var again = await worker.NextAsync();
        Assert.False(await job.AcceptAsync());
        Assert.Equal("forgotten", again.ValueText);
        Assert.True(again.DeliveryCount > job.DeliveryCount);
    }

    [Fact]
    public async Task A_cancelled_loop_throws_and_its_job_can_still_be_accepted()
    {
        var options = await Admin.NewQueueAsync();
        await Admin.ProduceAsync(options.Group, ["only"]);
        await using var queue = await QueueConsumer.ConnectAsync(options);
        using var cancellation = new CancellationTokenSource();
        await using var jobs = queue.ReadAllAsync(cancellation.Token).GetAsyncEnumerator();
        Assert.True(await jobs.MoveNextAsync());
        var (job, next) = (jobs.Current, jobs.MoveNextAsync().AsTask());

        await cancellation.CancelAsync();

        var thrown = await Assert.ThrowsAsync<OperationCanceledException>(() => next);
        Assert.Equal(cancellation.Token, thrown.CancellationToken);
        Assert.True(await job.AcceptAsync());
    }

    [Fact]
    public async Task A_missing_topic_is_logged_and_read_when_it_exists()
    {
        var (name, log) = (await Admin.NewGroupAsync(), new LogLines());
        await using var worker = await Worker.StartAsync(
            new()
            {
                BootstrapServers = broker.Plain,
                Group = name,
                Topics = { name },
                LoggerFactory = log,
            }
        );
        Assert.Contains(log.All, line =>
            line.Text.StartsWith($"The topic {name} does not exist", StringComparison.Ordinal)
        );

        await Admin.CreateTopicAsync(name);
        await Admin.ProduceAsync(name, ["late"]);

        Assert.Equal("late", (await worker.NextAsync()).ValueText);
    }

    [Fact]
    public async Task A_consumer_outlasts_a_restart_and_accepted_jobs_stay_done()
    {
        var options = await Admin.NewQueueAsync();
        await Admin.ProduceAsync(options.Group, ["done", "in hand"]);
        await using var worker = await Worker.StartAsync(options);
        var jobs = await worker.NextAsync(2);
        Assert.True(await jobs[0].AcceptAsync());

        await broker.RestartAsync();

        Assert.False(await jobs[1].AcceptAsync());
        await Admin.ProduceAsync(options.Group, ["new"]);
        var later = await worker.NextAsync(2);
        Assert.Equal(["in hand", "new"], later.Select(job => job.ValueText));
        Assert.True(await later[0].AcceptAsync());
        Assert.Equal([options.ClientId], await Admin.MembersAsync(options.Group));
    }

    private static IEnumerable<string> Numbers(int count) => Enumerable.Range(0, count).Select(number => $"{number}");
}

public sealed class ConsumerTests(OwnBroker broker) : ConsumerScenarios(broker), IClassFixture<OwnBroker>
{
    protected override int ShortLockMs => 1000;

    // The broker may notice the end of the fetch only after the job has come, so the test may try again.
    [Fact]
    public Task A_cancelled_loop_takes_no_later_job() =>
        Administrator.UntilAsync(async () =>
        {
            var options = await Admin.NewQueueAsync(1, (LockDuration, $"{ShortLockMs}"));
            await using var queue = await QueueConsumer.ConnectAsync(options);
            using var cancellation = new CancellationTokenSource();
            await using var jobs = queue.ReadAllAsync(cancellation.Token).GetAsyncEnumerator();
            await Admin.ProduceAsync(options.Group, ["first"]);
            Assert.True(await jobs.MoveNextAsync() && await jobs.Current.AcceptAsync());
            var next = jobs.MoveNextAsync().AsTask();
            await Task.Delay(50);
            await cancellation.CancelAsync();
            await Assert.ThrowsAsync<OperationCanceledException>(() => next);

            await Admin.ProduceAsync(options.Group, ["later"]);

            await using var other = await Worker.StartAsync(options);
            return await other.NextAsync() is { ValueText: "later", DeliveryCount: 1 };
        });
}

[Trait("long", "queues")]
[Collection(nameof(KafkaBroker))]
public sealed class KafkaConsumerTests(KafkaBroker broker) : ConsumerScenarios(broker)
{
    protected override int ShortLockMs => 2000;
}

[CollectionDefinition(nameof(KafkaBroker))]
public sealed class KafkaTests : ICollectionFixture<KafkaBroker>;
