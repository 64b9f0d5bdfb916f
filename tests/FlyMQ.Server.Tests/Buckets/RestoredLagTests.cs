using FlyMQ.Admin.Contracts;
using FlyMQ.TestKit.Wire;

namespace FlyMQ.Server.Tests.Buckets;

/// <summary>Markers and aborted records are no lag after a restore either.</summary>
[Trait("long", "tiering")]
public sealed class RestoredLagTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(100_000)]
    public async Task The_lag_at_each_offset_is_the_number_of_committed_records_from_there_on(int rangeBytes)
    {
        using var store = new WatchedStore();
        await using var node = new TieredNode(store);
        node.Change(options => options with { RangeBytes = rangeBytes });
        await node.StartAsync();
        await node.Client.CreateAsync("orders", 1, TieredNode.Tiered);
        var writer = await new WireProducer(node.Client, "bank", version2: true).InitAsync();
        await writer.SendAsync("orders", "a");
        await writer.FinishAsync(commits: true);
        await writer.SendAsync("orders", "aborted");
        await node.WriteAsync("orders", "b");
        await writer.SendAsync("orders", "aborted");
        await writer.FinishAsync(commits: false);
        await writer.SendAsync("orders", "open");
        var whileOpen = await node.MomentAsync();
        await writer.FinishAsync(commits: true);
        await node.UntilSavedAsync("orders", end: 8);
        await node.MomentAsync();

        await AssertLagsAsync("whole", at: null, [3, 2, 2, 2, 1, 1, 1, 0, 0]);
        await AssertLagsAsync("cut", whileOpen, [2, 1, 1, 1, 0, 0, 0, 0]);

        async Task AssertLagsAsync(string topic, string? at, long[] expected)
        {
            var request = new RestoreRequest(As: topic) { At = at };
            await node.Api.AskAsync<RestoreResult>("POST topics/orders/restore", request);
            await node.UntilLedAsync(topic);
            Assert.Equal(expected[0], node.Read(topic).Count);
            var offsets = Enumerable.Range(0, expected.Length).ToList();
            await Task.WhenAll(offsets.Select(offset => node.Kafka.CommitAsync($"{topic}-{offset}", topic, offset)));

            var groups = await node.Api.UntilAsync<Page<GroupInfo>>($"groups?q={topic}-", page =>
                page.Items.Count(group => group.Lag.UnknownPartitions == 0) == expected.Length
            );

            Assert.Equal(expected, groups.Items.OrderBy(g => g.Id, StringComparer.Ordinal).Select(g => g.Lag.Records));
        }
    }
}
