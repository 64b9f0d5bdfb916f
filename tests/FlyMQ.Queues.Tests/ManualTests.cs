using FlyMQ.Queues.Tests.Brokers;
using FlyMQ.Testing;

namespace FlyMQ.Queues.Tests;

public sealed class ManualTests
{
    [Fact]
    public async Task The_worker_of_the_manual_finishes_its_jobs()
    {
        var page = await File.ReadAllTextAsync(Path.Combine(Repository.Root, "docs/queues.md"));
        var source = await File.ReadAllTextAsync(
            Path.Combine(Repository.Root, "tests/FlyMQ.Queues.Tests/ManualTests.cs")
        );
        Assert.Contains(
            Compact(page.Split("using FlyMQ.Queues;")[1].Split("```")[0]),
            Compact(source),
            StringComparison.Ordinal
        );
        await using var broker = await FlyMQBroker.StartAsync(new() { Topics = { new("jobs") } });
        var admin = new Administrator(broker.BootstrapServers);
        await admin.ConfigureAsync("squares");
        await admin.ProduceAsync("jobs", ["3", "x", "4", "stop", "5", "stop"]);
        using var output = new StringWriter { NewLine = " " };

        await WorkAsync([broker.BootstrapServers], output).WaitAsync(Administrator.Patience);
        Assert.Equal("9 16 ", output.ToString());
        await WorkAsync([broker.BootstrapServers], output).WaitAsync(Administrator.Patience);
        Assert.Equal("9 16 25 ", output.ToString());
    }

    // The formatter adds line breaks, and commas before them.
    private static string Compact(string code) => string.Concat(code.Where(c => !char.IsWhiteSpace(c) && c != ','));

    private static async Task WorkAsync(string[] args, TextWriter Console)
    {
        var options = new QueueOptions
        {
            BootstrapServers = args[0],
            Group = "squares",
            Topics = { "jobs" },
        };
        await using var queue = await QueueConsumer.ConnectAsync(options);
        await foreach (var job in queue.ReadAllAsync())
        {
            if (job.ValueText == "stop")
            {
                await job.AcceptAsync();
                break;
            }

            if (int.TryParse(job.ValueText, out var number))
            {
                Console.WriteLine(Math.Pow(number, 2));
                await job.AcceptAsync();
            }
            else
            {
                await job.RejectAsync();
            }
        }
    }
}
