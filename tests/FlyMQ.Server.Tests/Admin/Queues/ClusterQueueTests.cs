using FlyMQ.Admin.Contracts;
using FlyMQ.Server.Tests.Admin.Routes;

namespace FlyMQ.Server.Tests.Admin.Queues;

public sealed class ClusterQueueTests
{
    [Fact]
    [Trait("long", "cluster")]
    public async Task Any_node_pages_through_the_records_of_all_leaders_also_of_one_that_is_down_or_new()
    {
        await using var cluster = await ThreeNodes.StartAsync();
        using (var kafka = new Kafka(cluster.PortOf(1)))
        {
            await ThreeNodes.CreateAsync(kafka, "jobs", 1, 2, 3);
        }

        await using var queue = new QueueScene(cluster[1], cluster.PortOf(1), "jobs");
        await queue.ConfigureAsync(("share.delay.max.ms", "3600000"));
        for (var partition = 0; partition < 3; partition++)
        {
            await queue.ProduceAsync(partition, ("a", 1800), ("b", 1800), ("c", 0));
        }

        for (var jobs = 0; jobs < 3; jobs++)
        {
            await queue.TakeAsync();
        }

        string[] Expected(string last) =>
            [
                .. Enumerable
                    .Range(0, 3)
                    .SelectMany(p => new[] { $"{p}@0 delayed#0", $"{p}@1 delayed#0", $"{p}@2 {last}" }),
            ];
        Assert.Equal(Expected("in_flight#1 anna"), await ListAsync(cluster[2], "limit=2", total: 9));
        Assert.Equal(
            ["1@0 delayed#0", "1@1 delayed#0"],
            await ListAsync(cluster[3], "limit=1&state=delayed&partition=1", total: 2)
        );
        Assert.Equal(3, Assert.Single((await cluster[3].GetAsync<QueueInfo>("groups/jobs/queue")).Workers).InFlight);

        await queue.LeaveAsync();
        await queue.FindingAsync("no_members");
        var coordinator = (await cluster[1].GetAsync<GroupDetail>("groups/jobs")).Group.Coordinator;
        var stopped = coordinator == 3 ? 2 : 3;
        await cluster.StopAsync(stopped);
        var partial = await cluster[1].GetAsync<QueueInfo>("groups/jobs/queue");
        Assert.Equal([stopped], partial.MissingNodes);
        Assert.Equal([stopped - 1], partial.Partitions.Where(p => p.IsOffline).Select(p => p.Partition));
        await queue.FindingAsync("offline_partition");

        // The new process has no window, so the coordinator answers for its partition.
        await cluster.StartAsync(stopped);
        await cluster[1].UntilAsync<QueueInfo>("groups/jobs/queue", now => !now.Partitions.Any(p => p.IsOffline));
        Assert.Equal(Expected("waiting#1"), await ListAsync(cluster[stopped], "limit=4", total: 9));
    }

    [Fact]
    [Trait("long", "queues")]
    public async Task Dead_jobs_outlast_a_restart_of_all_nodes_and_any_node_redrives_them()
    {
        await using var cluster = await ThreeNodes.StartAsync();
        using (var kafka = new Kafka(cluster.PortOf(1)))
        {
            await ThreeNodes.CreateAsync(kafka, "jobs", 1, 2, 3);
        }

        await using (var before = new QueueScene(cluster[1], cluster.PortOf(1), "jobs"))
        {
            for (var partition = 0; partition < 3; partition++)
            {
                await before.ProduceAsync(partition, ("later", 1800), ($"{partition}", 0));
            }

            await DeadJobRouteTests.RejectAsync(before, 3);
        }

        await Task.WhenAll(cluster.StopAsync(1), cluster.StopAsync(2), cluster.StopAsync(3));
        await cluster.StartAsync(1, 2, 3);

        Assert.Equal(
            ["0@1 rejected#1", "1@1 rejected#1", "2@1 rejected#1"],
            await DeadJobRouteTests.ListAsync(cluster[2], "jobs")
        );
        Assert.Equal(
            1,
            (
                await cluster[1]
                    .AskAsync<DeadJobsResult>("POST groups/jobs/dead/discard", new ChooseDeadJobs(Partition: 1))
            ).Jobs
        );
        Assert.Equal(
            2,
            (await cluster[2].AskAsync<DeadJobsResult>("POST groups/jobs/dead/redrive", new ChooseDeadJobs())).Jobs
        );
        await using var queue = new QueueScene(cluster[1], cluster.PortOf(1), "jobs");
        await DeadJobRouteTests.AcceptAsync(queue, "0", "2");
        Assert.Equal(
            new QueueCounts(0, 0, 0, Delayed: 3, 0, 0, 0),
            (await cluster[3].GetAsync<QueueInfo>("groups/jobs/queue")).Records
        );
    }

    private static async Task<List<string>> ListAsync(Api api, string query, int total)
    {
        List<string> records = [];
        for (var cursor = ""; cursor is not null; )
        {
            var page = await api.GetAsync<Page<QueueRecord>>($"groups/jobs/records?{query}&cursor={cursor}");
            Assert.Equal(total, page.Total);
            records.AddRange(page.Items.Select(QueueScene.TextOf));
            cursor = page.Next;
        }

        return records;
    }
}
