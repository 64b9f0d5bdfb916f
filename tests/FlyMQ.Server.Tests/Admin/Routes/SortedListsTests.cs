using FlyMQ.Admin.Contracts;
using static FlyMQ.Server.Tests.Admin.Routes.SharedBroker;

namespace FlyMQ.Server.Tests.Admin.Routes;

[Collection(nameof(SharedBroker))]
public sealed class SortedListsTests(SharedBroker shared)
{
    private readonly Api _api = shared.Api;

    [Fact]
    public async Task Topics_partitions_groups_and_offsets_are_sorted_by_any_figure_across_pages()
    {
        await shared.CreateAsync("sorted-a", 1);
        await shared.CreateAsync("sorted-b", 3);
        Dictionary<string, string> compact = new() { ["cleanup.policy"] = "compact" };
        await _api.AskAsync<CreatedTopic>("POST topics", new CreateTopic("sorted-c", 2, Configs: compact));
        await ProduceAsync("sorted-a", 0, 0, 0, 0, 0, 0, 0);
        await ProduceAsync("sorted-b", 0, 0, 1, 1, 1, 2);
        await shared.Kafka.CommitAsync("sorted-x", "sorted-b", 2, 2, 1);
        await shared.Kafka.CommitAsync("sorted-y", "sorted-b", 0, 3, 0);

        Assert.Equal("b c a", await NamesAsync<TopicInfo>("topics?q=sorted-&sort=partitions", t => t.Name[7..]));
        Assert.Equal("c b a", await NamesAsync<TopicInfo>("topics?q=sorted-&sort=records&order=asc", t => t.Name[7..]));
        Assert.Equal("True False False", await NamesAsync<TopicInfo>("topics?q=sorted-&order=desc", t => t.Compacted));
        Assert.Equal(
            "1 0 2",
            await NamesAsync<PartitionInfo>("topics/sorted-b/partitions?sort=records", p => p.Partition)
        );
        Assert.Equal("x y", await NamesAsync<GroupInfo>("groups?q=sorted-&sort=lag&order=asc", g => g.Id[7..]));
        Assert.Equal("0 2 1", await NamesAsync<GroupOffset>("groups/sorted-y/offsets?sort=lag", o => o.Partition));
        await _api.RefusesAsync("GET topics?sort=colour", null, 400, "Accepted: name, partitions");
        await _api.RefusesAsync("GET groups?order=up", null, 400, "Accepted: asc, desc");
    }

    [Fact]
    [Trait("long", "console")]
    public async Task A_topic_has_a_history_of_its_own_traffic()
    {
        await shared.CreateAsync("charted", 1);
        await shared.CreateAsync("uncharted", 1);
        await ProduceAsync("charted", new int[50]);
        shared.Kafka.Read("charted", 0, 50);

        var busy = await _api.UntilAsync<Overview>("topics/charted/history", o => o.History.Any(p => p.RecordsOut > 0));
        var idle = await _api.GetAsync<Overview>("topics/uncharted/history");

        Assert.InRange(busy.History.Sum(p => p.RecordsIn) * busy.StepSeconds, 25, double.MaxValue);
        Assert.All(busy.History, p => Assert.Equal((p.RecordsIn > 0, false), (p.BytesIn > 0, p.Incomplete)));
        Assert.Equal([(0, 0)], idle.History.Select(p => (p.RecordsIn, p.BytesOut)).Distinct());
        // A rate lasts only until the next sample, so the records keep coming.
        await _api.UntilAsync<Page<TopicInfo>>("topics?q=charted&sort=records_per_second&order=asc", page =>
        {
            ProduceAsync("charted", 0).GetAwaiter().GetResult();
            return page.Items is [{ Name: "uncharted", RecordsPerSecond: 0 }, { RecordsPerSecond: > 0 }];
        });
    }

    private Task ProduceAsync(string topic, params int[] partitions) =>
        shared.Kafka.ProduceAsync(topic, partitions.Select(p => (p, Epoch, (string?)null, "x")));

    private async Task<string> NamesAsync<T>(string path, Func<T, object?> nameOf)
    {
        List<T> items = [];
        for (var cursor = ""; cursor is not null; )
        {
            var page = await _api.GetAsync<Page<T>>($"{path}&limit=2&cursor={cursor}");
            items.AddRange(page.Items);
            cursor = page.Next;
        }

        return string.Join(' ', items.Select(nameOf));
    }
}
