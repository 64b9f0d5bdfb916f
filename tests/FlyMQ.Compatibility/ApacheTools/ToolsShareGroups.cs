using FlyMQ.Compatibility.Processes;
using FlyMQ.Compatibility.Scenarios;

namespace FlyMQ.Compatibility.ApacheTools;

/// <summary>Java's share consumer (KIP-932), and Apache Kafka's tools on its group.</summary>
public sealed class ToolsShareGroups(ToolProcess tools) : ToolTest(tools)
{
    [Fact]
    public async Task The_worker_of_the_manual_finishes_its_jobs()
    {
        var page = await File.ReadAllTextAsync(Path.Combine(Repository.Root, "docs/queues.md"));
        var source = Path.Combine(Broker.Folder, "Worker.java");
        await File.WriteAllTextAsync(source, page.Split("```java\n")[1].Split("```")[0]);
        var configure = page.Split("kafka-configs.sh --bootstrap-server localhost:9092 ")[1].Split('\n')[0];
        (await RunAsync(Tool.Configs, configure.Split(' '))).Succeeded();
        (await RunAsync(Tool.Topics, "--create", "--topic", "jobs", "--partitions", "1")).Succeeded();
        await ProduceAsync("jobs", "3\nx\n4\nstop\n");

        var run = await JavaHelper.RunAsync(source, TimeSpan.FromMinutes(2), Broker.Address);

        Assert.Equal(["9.0", "16.0", "Stopped."], run.Succeeded().Lines);
        Assert.Equal(["4", "0"], await ProgressAsync("squares"));
    }

    [Fact]
    [Trait("long", "clients")]
    public async Task A_share_group_is_listed_described_reset_and_deleted()
    {
        var (topic, group) = (await NewTopicAsync(), Unique("shared"));
        async Task<ToolRun> ToolAsync(params string[] arguments) =>
            (await RunAsync(Tool.ShareGroups, [.. arguments, "--group", group])).Succeeded();
        async Task<IReadOnlyList<string>> ConsumeAsync(int count) =>
            (
                await RunAsync(
                    Tool.ConsoleShareConsumer,
                    "--topic",
                    topic,
                    "--group",
                    group,
                    "--max-messages",
                    $"{count}",
                    "--timeout-ms",
                    "30000"
                )
            )
                .Succeeded()
                .Lines;

        await ProduceAsync(topic, "a\nb\nc\n");
        await ToolAsync("--reset-offsets", "--topic", topic, "--to-earliest", "--execute");
        Assert.Equal(["0", "3"], await ProgressAsync(group));
        Assert.Equal(["a", "b", "c"], await ConsumeAsync(3));
        Assert.Equal(["3", "0"], await ProgressAsync(group));
        Assert.Equal([group, "Share", "share"], (await RunAsync(Tool.Groups, "--list")).Succeeded().Row(group));
        await Until.TrueAsync("the member has left", async () =>
            (await ToolAsync("--describe", "--state")).Row(group).TakeLast(2).SequenceEqual(["Empty", "0"])
        );

        await ToolAsync("--reset-offsets", "--topic", topic, "--to-earliest", "--execute");
        Assert.Equal(["a", "b", "c"], await ConsumeAsync(3));
        await Until.TrueAsync("the offsets are deleted", async () =>
            (await ToolAsync("--delete-offsets", "--topic", topic)).Output.Contains(
                "Successful",
                StringComparison.Ordinal
            )
        );
        await ToolAsync("--delete");
        Assert.DoesNotContain(group, (await RunAsync(Tool.ShareGroups, "--list")).Succeeded().Lines);
    }

    /// <summary>The start offset and the lag of the group's only partition.</summary>
    private async Task<IEnumerable<string>> ProgressAsync(string group) =>
        (await RunAsync(Tool.ShareGroups, "--describe", "--group", group)).Succeeded().Row(group).TakeLast(2);
}
