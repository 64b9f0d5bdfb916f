using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Commands;
using FlyMQ.Metadata;

namespace FlyMQ.Cli.Tests;

/// <summary>The commands that change a cluster, at a single node.</summary>
[Collection(nameof(SharedBroker))]
public sealed class MoveTests(SharedBroker broker)
{
    [Fact]
    public async Task A_single_node_is_balanced_and_can_be_neither_drained_nor_stopped_nor_removed()
    {
        await broker.CreateAsync("staying", 1, "a");
        await broker.RunAsync("cluster finalize --yes");
        var status = (await broker.RunAsync("cluster status")).Rows;
        Assert.Contains($"metadata.version {MetadataVersions.Latest}", status);
        Assert.Contains("Voters 1", status);

        Assert.Contains(
            "There is nothing to move.",
            (await broker.RunAsync("cluster balance --throttle 1MiB/s")).Lines
        );
        Assert.Equal(["No move is under way."], (await broker.RunAsync("cluster moves --wait")).Lines);
        (await broker.TryAsync("cluster drain 1 --yes")).FailedWith("would have 0 of 1 replicas");
        (await broker.TryAsync("cluster remove 1 --yes")).FailedWith("is a voter");
        var verdict = await broker.TryAsync("cluster can-stop 1 -o csv");
        Assert.Equal(["reason", "quorum", "last_copy"], verdict.Lines.Select(line => line.Split(',')[0]));
        Assert.Equal(1, verdict.Code);
    }

    [Theory]
    [InlineData("drain 7", "There is no node 7. There is: 1")]
    [InlineData("cordon 7", "There is no node 7. There is: 1")]
    [InlineData("drain ''", "There is no node")]
    [InlineData("can-stop one --wait", "There is no node one.")]
    [InlineData("balance --throttle 50", "1KiB or more")]
    [InlineData("balance --throttle fast", "--throttle does not accept fast")]
    [InlineData("moves --cancel --throttle none", "either")]
    public async Task A_mistake_is_named(string line, string advice) =>
        (await broker.TryAsync($"cluster {line}")).FailedWith(advice);

    [Fact]
    public void The_bar_counts_moves_that_are_complete() =>
        Assert.Equal(
            "[###############-----] 75% 1 KiB left in 2 partitions, throttle 2 KiB/s",
            MoveAnswers.Bar(new MoveProgress(2, 2048, 1024, 2048, [], []), totalBytes: 4096)
        );
}
