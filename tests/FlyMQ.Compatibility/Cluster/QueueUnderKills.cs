using System.Globalization;
using System.Text;
using Confluent.Kafka.Admin;
using FlyMQ.Compatibility.Clients;
using FlyMQ.Compatibility.Processes;
using FlyMQ.Compatibility.Results;
using FlyMQ.Compatibility.Scenarios;

namespace FlyMQ.Compatibility.Cluster;

/// <summary>Eight Java workers of a share group finish their jobs on three nodes, while nodes and workers are killed.</summary>
[Trait("long", "cluster")]
public sealed class QueueUnderKills
{
    private const string Topic = "jobs",
        DeadLetters = "dlq.jobs",
        Group = "workers";
    private const int Jobs = 200_000,
        Rounds = 8,
        Partitions = 6,
        Keys = 5000;
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(5);

    [Theory]
    [InlineData("none")]
    [InlineData("key")]
    public async Task No_job_is_accepted_twice_none_is_missing_and_each_poison_job_is_a_dead_letter(string order)
    {
        JavaHelper.Require();
        await using var cluster = await ClusterProcesses.StartAsync();
        await cluster.CreateTopicAsync(Topic, Partitions);
        await cluster.CreateTopicAsync(DeadLetters, 2, new() { ["errors.deadletterqueue.group.enable"] = "true" });
        await ConfigureAsync(cluster, order);
        await using var client = ClientFactory.Open(ClientColumns.Confluent, cluster.Bootstrap);
        await using var producer = await client.OpenProducerAsync(new ProducerSettings { Idempotent = true });
        var diary = new Diary(Path.Combine(cluster[1].Folder, "diary"));
        HelperProcess StartTwo() =>
            JavaHelper.Start("flymq.queue.Workers", cluster.Bootstrap, Group, Topic, "2", diary.Path);
        HelperProcess[] workers = [StartTwo(), StartTwo(), StartTwo(), StartTwo()];
        try
        {
            for (var round = 0; round < Rounds; round++)
            {
                var first = round * (Jobs / Rounds);
                var sending = producer.SendAsync(Topic, [.. Enumerable.Range(first, Jobs / Rounds).Select(JobOf)]);
                await Until.TrueAsync(
                    "the workers are busy",
                    () => diary.Read().Got.Count > first + 2000,
                    Limit,
                    () => cluster.LogTails
                );
                var node = cluster[1 + (round % 3)];
                await (round < 6 ? node.KillAsync() : node.StopAsync());
                await workers[round % workers.Length].DisposeAsync();
                workers[round % workers.Length] = StartTwo();
                await sending;
                await Until.TrueAsync(
                    "two nodes serve",
                    () => diary.Read().Got.Count > first + 15_000,
                    Limit,
                    () => cluster.LogTails
                );
                await node.StartAgainAsync();
                foreach (var topic in (string[])[Topic, DeadLetters, "__consumer_offsets"])
                {
                    await cluster.UntilInSyncAsync(topic);
                }
            }

            await UntilNoLagAsync(cluster);
        }
        finally
        {
            await Task.WhenAll(workers.Select(worker => worker.DisposeAsync().AsTask()));
        }

        diary.Read();
        var all = Enumerable.Range(0, Jobs).Select(n => JobOf(n).ValueText!).ToList();
        Assert.Empty(diary.Failures);
        Assert.Empty(all.Except(diary.Got.Keys));
        // A job that is in the topic twice would be accepted twice, by no fault of the queue.
        var ends = await Task.WhenAll(Enumerable.Range(0, Partitions).Select(p => client.LatestOffsetAsync(Topic, p)));
        Assert.Equal(Jobs, ends.Sum());
        // A worker may still see a job that another has finished: its client had fetched that from the leader before.
        // Its acknowledgement fails then. That of a job whose end the brokers had forgotten would succeed.
        Assert.Empty(diary.AcceptedAgain);
        TestContext.Current.TestOutputHelper!.WriteLine($"{diary.Accepted.Count} acknowledgements were answered");
        // Each kill may swallow the answers for whole batches, of thousands of jobs. The checks above need most answers.
        Assert.InRange(diary.Accepted.Count, Jobs / 2, Jobs);
        var count = await client.LatestOffsetAsync(DeadLetters, 0) + await client.LatestOffsetAsync(DeadLetters, 1);
        var letters = await client.ReadAsync(DeadLetters, (int)count, Limit);
        Assert.Equal(all.Where(IsPoison).Order(), letters.Select(letter => letter.ValueText!).Distinct().Order());
        Assert.All(letters, letter =>
            Assert.Equal(letter.ValueText, Encoding.UTF8.GetString(letter.Headers.Single(h => h.Name == "job").Value!))
        );
        Assert.DoesNotContain(Enumerable.Range(Keys, order == "key" ? Jobs - Keys : 0), n =>
            diary.Got[all[n]] < diary.Got[all[n - Keys]]
        );
    }

    private static bool IsPoison(string value) => value.StartsWith("poison", StringComparison.Ordinal);

    private static TestRecord JobOf(int number)
    {
        var value = number % 997 == 0 ? $"poison-{number}" : $"{number}";
        return TestRecord.Of($"k{number % Keys}", value) with
        {
            Partition = number % Keys % Partitions,
            Headers = [("job", Encoding.UTF8.GetBytes(value))],
        };
    }

    private static Task ConfigureAsync(ClusterProcesses cluster, string order)
    {
        (string Name, string Value)[] settings =
        [
            ("share.auto.offset.reset", "earliest"),
            ("share.record.lock.duration.ms", "15000"),
            ("share.retry.backoff.ms", "20"),
            ("share.order", order),
            ("errors.deadletterqueue.topic.name", DeadLetters),
            ("errors.deadletterqueue.copy.record.enable", "true"),
        ];
        return cluster.Admin.IncrementalAlterConfigsAsync(
            new()
            {
                [new ConfigResource { Type = ResourceType.Group, Name = Group }] =
                [
                    .. settings.Select(s => new ConfigEntry
                    {
                        Name = s.Name,
                        Value = s.Value,
                        IncrementalOperation = AlterConfigOpType.Set,
                    }),
                ],
            }
        );
    }

    private static async Task UntilNoLagAsync(ClusterProcesses cluster)
    {
        await using var tools = new ApacheTools.ToolProcess();
        var described = "";
        await Until.TrueAsync(
            "all jobs are finished",
            async () =>
            {
                var run = await tools.RunAsync(
                    cluster[1],
                    ApacheTools.Tool.ShareGroups,
                    "--describe",
                    "--group",
                    Group
                );
                described = run.Output;
                return run.Lines.Count(line =>
                        line.StartsWith(Group, StringComparison.Ordinal)
                        && line.TrimEnd().EndsWith(" 0", StringComparison.Ordinal)
                    ) == Partitions;
            },
            Limit,
            () => described
        );
    }

    /// <summary>The lines that all workers append. Times are microseconds of one machine's clock.</summary>
    private sealed class Diary(string path)
    {
        private long _read;

        public string Path => path;

        /// <summary>When a worker first had each job.</summary>
        public Dictionary<string, long> Got { get; } = [];

        /// <summary>When the broker had first answered that a job is accepted.</summary>
        public Dictionary<string, long> Accepted { get; } = [];

        public List<string> AcceptedAgain { get; } = [];

        public List<string> Failures { get; } = [];

        public Diary Read()
        {
            using var file = new FileStream(path, FileMode.OpenOrCreate, FileAccess.Read, FileShare.ReadWrite)
            {
                Position = _read,
            };
            var text = new StreamReader(file).ReadToEnd();
            text = text[..(text.LastIndexOf('\n') + 1)];
            _read += Encoding.UTF8.GetByteCount(text);
            foreach (
                var words in text.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => line.Split(' ', 3))
            )
            {
                var (time, job) = (long.Parse(words[1], CultureInfo.InvariantCulture), words[2]);
                switch (words[0])
                {
                    case "got":
                        Got[job] = Math.Min(time, Got.GetValueOrDefault(job, time));
                        break;
                    case "accepted":
                        AcceptedAgain.AddRange(Accepted.TryAdd(job, time) ? [] : [$"{job}: {Accepted[job]}, {time}"]);
                        break;
                    default:
                        Failures.Add(job);
                        break;
                }
            }

            return this;
        }
    }
}
