using FlyMQ.Compatibility.Processes;

namespace FlyMQ.Compatibility.Cluster;

/// <summary>Java's share consumer fetches from all its leaders at once, and finds its topics by name.</summary>
[Trait("long", "queues")]
public sealed class JavaQueueWorkers
{
    private const string Earliest = "share.auto.offset.reset=earliest";

    [Fact]
    public async Task Three_workers_run_each_job_once_that_takes_most_of_its_lock()
    {
        JavaHelper.Require();
        await using var queue = new ClusterQueue(await ClusterProcesses.StartAsync());
        await queue.CreateTopicAsync();
        await queue.ConfigureAsync(Earliest, "share.record.lock.duration.ms=15000");
        var jobs = Enumerable.Range(0, 9).Select(number => $"sleep-9000-{number}").ToList();

        // Each job gets a batch of its own, because a fetch takes whole batches.
        foreach (var three in jobs.Chunk(3))
        {
            await queue.ProduceAsync(three);
        }

        queue.StartJava(members: 3, "max.poll.records=1");

        await queue.UntilAsync("all jobs are finished", () => queue.IsDoneAsync());
        Assert.Equal(jobs, queue.Runs.Select(run => run.Job).Order());
    }

    [Fact]
    public async Task Jobs_that_crash_the_only_worker_take_no_other_along()
    {
        JavaHelper.Require();
        await using var queue = new ClusterQueue(await ClusterProcesses.StartAsync());
        await queue.CreateTopicAsync();
        await queue.ConfigureAsync(Earliest, "share.delivery.count.limit=2");
        string[] jobs = ["crash-0", "crash-1", "crash-2", "fine-0", "fine-1", "fine-2"];
        await queue.ProduceAsync(jobs);

        var worker = queue.StartJava(members: 1);
        await queue.UntilAsync("all jobs are finished", () =>
        {
            worker = worker.HasExited ? queue.StartJava(members: 1) : worker;
            return queue.IsDoneAsync();
        });

        Assert.Equal(jobs, queue.Runs.Select(run => run.Job).Distinct().Order());
    }

    [Fact]
    public async Task A_running_worker_gets_all_jobs_of_a_topic_that_is_created_again_and_of_added_partitions()
    {
        JavaHelper.Require();
        // Otherwise the worker may create the topic before the test does.
        Dictionary<string, string> flags = new() { ["topics.auto_create"] = "false" };
        await using var queue = new ClusterQueue(await ClusterProcesses.StartAsync(flags));
        await queue.CreateTopicAsync();

        // The worker then finds the new topic long before its next heartbeat.
        await queue.ConfigureAsync("share.auto.offset.reset=latest", "share.heartbeat.interval.ms=15000");
        queue.StartJava(members: 1);
        await queue.UntilAsync("the worker has fetched from all partitions", () => queue.IsDoneAsync());
        var jobs = Enumerable.Range(10, 21).Select(number => $"job-{number}").ToList();

        await queue.Cluster.Admin.DeleteTopicsAsync([ClusterQueue.Name]);
        await queue.Cluster.Admin.CreateTopicsAsync([new() { Name = ClusterQueue.Name, NumPartitions = 3 }]);
        await queue.ProduceAsync(jobs.Take(15));
        await queue.UntilAsync("the new topic is read", () => queue.IsDoneAsync());
        await queue.Cluster.Admin.CreatePartitionsAsync([new() { Topic = ClusterQueue.Name, IncreaseTo = 6 }]);
        await queue.Cluster.UntilAsync("the topic has grown", ClusterQueue.Name, partition => partition.Leader > 0);
        await queue.ProduceAsync(jobs.Skip(15), partitions: 6);

        await queue.UntilAsync("the new partitions are read", () => queue.IsDoneAsync(partitions: 6));
        Assert.Equal(jobs, queue.Runs.Select(run => run.Job).Distinct().Order());
    }
}
