using FlyMQ.Queues;

namespace FlyMQ.Cli.Tests;

[Collection(nameof(SharedBroker))]
public sealed class QueuesCommandTests(SharedBroker broker)
{
    [Fact]
    public async Task A_queue_exists_at_once_and_creating_it_again_runs_no_job_again()
    {
        const string create = "queues create parts --partitions 2 -c share.order=key -c retention.ms=1d";
        Assert.Contains(
            "would be created",
            (await broker.RunAsync($"{create} --dry-run")).Output,
            StringComparison.Ordinal
        );
        (await broker.TryAsync($"{create} -c share.record.ttl.ms=-5")).FailedWith("share.record.ttl.ms");
        (await broker.TryAsync("topics describe parts")).FailedWith("does not exist");

        await broker.RunAsync(create);

        Assert.Equal("parts 0 0 0 0 0 0 0 0 parts", (await broker.RunAsync("queues list --filter parts")).Rows[1]);
        Assert.Equal(["parts 0 0", "parts 1 0"], await PositionsAsync("parts"));
        Assert.Superset(
            new HashSet<string>
            {
                "share.order dynamic_group_config key",
                "share.retry.backoff.ms dynamic_group_config 10000",
            },
            (await broker.RunAsync("groups configs parts")).Rows.ToHashSet()
        );
        Assert.Contains(
            "retention.ms dynamic_topic_config 86400000",
            (await broker.RunAsync("topics describe parts")).Rows
        );
        await broker.RunAsync("produce parts --partition 0", "bolt\nnut\n");
        Assert.Equal(["bolt"], (await broker.RunAsync("consume parts --share-group parts -n 1")).Lines);

        Assert.Contains("keeps its positions", (await broker.RunAsync(create)).Output, StringComparison.Ordinal);

        Assert.Equal(["nut"], (await broker.RunAsync("consume parts --share-group parts -n 1")).Lines);
        (await broker.TryAsync("queues create parts --partitions 3")).FailedWith("exists with 2 partitions");
        (await broker.TryAsync("queues create parts -c retention.ms=2d")).FailedWith("another retention.ms");
    }

    [Theory]
    [InlineData("half1", "share.retry.backoff.ms=0", "0", "0")]
    [InlineData("half2", "share.auto.offset.reset=latest", "2", "10000")]
    [InlineData("half3", "share.auto.offset.reset=by_duration:PT1H", "0", "10000")]
    public async Task A_queue_that_is_half_made_is_completed_as_its_keys_say(
        string name,
        string key,
        string position,
        string backoff
    )
    {
        await broker.CreateAsync(name, 1, "a", "b");
        await broker.RunAsync($"groups alter {name} -c {key}");

        await broker.RunAsync($"queues create {name}");

        Assert.Equal([$"{name} 0 {position}"], await PositionsAsync(name));
        Assert.Contains(
            $"share.retry.backoff.ms dynamic_group_config {backoff}",
            (await broker.RunAsync($"groups configs {name}")).Rows
        );
    }

    [Fact]
    public async Task The_name_of_a_consumer_group_is_refused_before_anything_is_made()
    {
        await broker.CreateAsync("ledger", 1, "a");
        await broker.RunAsync("groups reset auditors --topic ledger --to earliest --yes");

        (await broker.TryAsync("queues create auditors")).FailedWith("A classic group has the id auditors.");

        (await broker.TryAsync("topics describe auditors")).FailedWith("does not exist");
        Assert.Empty((await broker.RunAsync("queues list --filter auditors")).Lines);
    }

    [Fact]
    public async Task A_delay_that_is_no_time_is_refused_with_the_forms_of_one()
    {
        await broker.RunAsync("queues create alarms");

        (await broker.TryAsync("produce alarms --header flymq-deliver-at=tomorrow", "ring\n")).FailedWith("ISO 8601");

        Assert.Empty(broker.Values("alarms"));
    }

    [Fact]
    public async Task Dead_jobs_are_listed_with_their_records_and_redriven_or_discarded_as_chosen()
    {
        await broker.RunAsync("queues create cakes -c share.retry.backoff.ms=0 -c share.delivery.count.limit=2");
        var longValue = new string('x', 1000);
        await broker.RunAsync("produce cakes --key-separator =", $"a=burnt\nb=good\nc=flat\nd={longValue}\ne=raw\n");
        await using var worker = await ConnectAsync("cakes");
        await using var jobs = worker.ReadAllAsync().GetAsyncEnumerator();
        await AnswerAsync(jobs, "a reject", "b accept", "c release", "c release", "d reject", "e reject");

        var dead = await DeadAsync("cakes", 4);
        Assert.Matches(@"^cakes:0:0 rejected 1 20\S+Z a burnt$", dead[0]);
        Assert.Matches(@"^cakes:0:2 delivery_limit 2 20\S+Z c flat$", dead[1]);
        Assert.EndsWith($" d {longValue[..60]}…", dead[2], StringComparison.Ordinal);
        Assert.Contains("Dead 4", (await broker.RunAsync("groups describe cakes")).Rows);
        var json = (await broker.RunAsync("queues describe cakes --reason rejected -n 2 -o json")).Json;
        Assert.Equal(
            ["burnt", longValue],
            json.GetProperty("dead")
                .EnumerateArray()
                .Select(e => e.GetProperty("record").GetProperty("value").GetString())
        );

        Assert.Equal(["Would discard 4 dead jobs."], (await broker.RunAsync("queues discard cakes --dry-run")).Lines);
        (await broker.TryAsync("queues discard cakes")).FailedWith("Add --yes");
        (await broker.TryAsync("queues discard cakes --job 0:3")).FailedWith("like mails:0:17");
        (await broker.TryAsync("queues redrive cakes --since 3")).FailedWith("takes no offset");
        Assert.Equal(
            ["Discarded 0 dead jobs."],
            (await broker.RunAsync("queues discard cakes --reason expired")).Lines
        );
        var named = await broker.TryAsync("queues discard cakes --job cakes:0:3 --job cakes:0:1 --yes -o csv");
        Assert.Equal((1, "1,0,1"), (named.Code, named.Lines[1]));

        await broker.RunAsync("queues redrive cakes --reason delivery_limit --since 1h", "y\n", atTerminal: true);
        await AnswerAsync(jobs, "c accept");
        await broker.RunAsync("topics purge cakes --before 1 --yes");
        Assert.EndsWith("(the record is gone)", (await DeadAsync("cakes", 2))[0], StringComparison.Ordinal);
        var rest = await broker.TryAsync("queues redrive cakes --yes -o csv");
        Assert.Equal((1, "1,1,0"), (rest.Code, rest.Lines[1]));
        await AnswerAsync(jobs, "e accept");
        Assert.Equal(["Discarded 1 dead job."], (await broker.RunAsync("queues discard cakes --yes")).Lines);
        await DeadAsync("cakes", 0);
    }

    [Fact]
    public async Task A_user_who_may_not_read_the_topic_sees_its_dead_jobs_without_their_records()
    {
        await broker.RunAsync("queues create wages");
        await broker.RunAsync("produce wages --key-separator =", "anna=secret\n");
        await using var worker = await ConnectAsync("wages");
        await using var jobs = worker.ReadAllAsync().GetAsyncEnumerator();
        await AnswerAsync(jobs, "anna reject");
        await DeadAsync("wages", 1);
        await broker.RunAsync("users set watcher", "a watcher's password\n");
        await broker.RunAsync("acls add --principal User:watcher --operation Describe --group wages");
        await broker.RunAsync("acls add --principal User:watcher --operation Describe --topic wages");

        string[] login = ["--url", broker.Url, "--user", "watcher", "--password", "a watcher's password"];
        var seen = (await CliRun.OfAsync([.. login, "queues", "describe", "wages"], Stream.Null)).Succeeded();

        Assert.Matches(@"^wages:0:0 rejected 1 \S+ - \(no right to read it\)$", seen.Rows[^1]);
    }

    /// <param name="steps">Each is the key of the job that has to come, and its answer.</param>
    private static async Task AnswerAsync(IAsyncEnumerator<QueueJob> jobs, params string[] steps)
    {
        foreach (var step in steps.Select(step => step.Split(' ')))
        {
            Assert.True(await jobs.MoveNextAsync().AsTask().WaitAsync(SharedBroker.Patience));
            Assert.Equal(step[0], jobs.Current.KeyText);
            Assert.True(
                await (
                    step[1] switch
                    {
                        "accept" => jobs.Current.AcceptAsync(),
                        "release" => jobs.Current.ReleaseAsync(),
                        _ => jobs.Current.RejectAsync(),
                    }
                )
            );
        }
    }

    private Task<QueueConsumer> ConnectAsync(string queue) =>
        QueueConsumer.ConnectAsync(
            new()
            {
                BootstrapServers = broker.Address,
                Group = queue,
                Topics = { queue },
            }
        );

    /// <summary>Waits until so many rows of dead jobs are listed.</summary>
    private async Task<string[]> DeadAsync(string queue, int count)
    {
        // More attempts would run into the admin API's limit of requests, which would hide the list.
        for (var attempt = 0; ; attempt++)
        {
            var rows = (await broker.RunAsync($"queues describe {queue}")).Rows;
            var dead = Array.FindAll(rows, row => row.StartsWith($"{queue}:", StringComparison.Ordinal));
            if (dead.Length == count || attempt == 300)
            {
                Assert.Equal(count, dead.Length);
                return dead;
            }

            await Task.Delay(50);
        }
    }

    private async Task<IEnumerable<string>> PositionsAsync(string queue) =>
        (await broker.RunAsync($"queues describe {queue} -o json"))
            .Json.GetProperty("queue")
            .GetProperty("partitions")
            .EnumerateArray()
            .Select(p => $"{p.GetProperty("topic")} {p.GetProperty("partition")} {p.GetProperty("next_offset")}");
}
